//go:build bench

package views

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/proc"
)

const (
	// batchesPerSecond is how often the changes are sent.
	batchesPerSecond = 20
	// hotRows is the number of rows that the reads of cached rows choose from.
	hotRows         = 1000
	rowsPerCustomer = 20
	connections     = 4
)

// server has the rows with the numbers from 0.
type server interface {
	change(numbers []int) error
	connect(t *testing.T) reader
	pids(t *testing.T) []int
}

// reader is one connection. Its methods check the reply.
type reader interface {
	get(n int) error
	// list reads all rows of the customer of row n.
	list(n int) error
}

// table describes the rows. Its value is their number.
type table int

func idOf(n int) string { return fmt.Sprintf("o-%016x", uint64(n)*0x9e3779b97f4a7c15) }

func (rows table) customerOf(n int) string {
	return fmt.Sprintf("c-%07d", n%(int(rows)/rowsPerCustomer))
}

// appendRow formats a new version of a row, from its columns id, customer, placed and cents.
func (rows table) appendRow(text []byte, format string, n int) []byte {
	return fmt.Appendf(text, format, idOf(n), rows.customerOf(n), 1_700_000_000_000+n, rand.IntN(100_000))
}

func TestViews(t *testing.T) {
	rows := table(testrun.Number(t, "ROWS", 10_000_000))
	if rows < hotRows || rows%hotRows != 0 {
		t.Fatalf("ROWS: use a multiple of %d", hotRows)
	}
	equal, high := int(testrun.Number(t, "EQUAL_CHANGES", 1000)), int(testrun.Number(t, "CHANGES", 10_000))
	if min(equal, high) < batchesPerSecond {
		t.Fatalf("CHANGES and EQUAL_CHANGES: use at least %d", batchesPerSecond)
	}
	t.Log(proc.Machine())

	t.Run("weir", func(t *testing.T) {
		w := startWeir(t, rows)
		measure(t, w, rows, equal, high)
		w.check(t)
	})
	t.Run("postgresql", func(t *testing.T) { measure(t, startPostgres(t, rows), rows, equal) })
}

// measure gives the server one core, and the clients the other.
func measure(t *testing.T, s server, rows table, rates ...int) {
	r := run{t: t, span: time.Duration(testrun.Number(t, "READ_SECONDS", 10)) * time.Second}
	for range connections {
		r.readers = append(r.readers, s.connect(t))
	}
	r.pids = s.pids(t)
	for _, pid := range r.pids {
		must(t, proc.Pin(t.Context(), pid, proc.SystemCore))
	}
	must(t, proc.Pin(t.Context(), os.Getpid(), proc.BrokerCore))
	defer func() { must(t, proc.Pin(t.Context(), os.Getpid(), proc.AllCores)) }()

	getHot := func(c reader) error { return c.get(rand.IntN(hotRows)) }
	r.read("warm-up", getHot)
	r.read("cached rows, no changes", getHot)

	for _, rate := range rates {
		ctx, stop := context.WithCancel(t.Context())
		var changes sync.WaitGroup
		changes.Go(func() { keepChanging(ctx, t, s, rows, rate) })
		r.read("cached rows", getHot)
		r.read("any row", func(c reader) error { return c.get(rand.IntN(int(rows))) })
		r.read("20 rows by the index", func(c reader) error { return c.list(rand.IntN(int(rows))) })
		stop()
		changes.Wait()
	}
}

func keepChanging(ctx context.Context, t *testing.T, s server, rows table, rate int) {
	t.Logf("under %d changes a second:", rate)
	began, done, numbers := time.Now(), 0, make([]int, rate/batchesPerSecond)
	for ; ctx.Err() == nil; done += len(numbers) {
		time.Sleep(time.Until(began.Add(time.Duration(done) * time.Second / time.Duration(rate))))
		for i := range numbers {
			numbers[i] = rand.IntN(int(rows))
		}
		if err := s.change(numbers); err != nil {
			t.Error(err)
			return
		}
	}
	sent := float64(done) / time.Since(began).Seconds()
	t.Logf("%.0f changes a second were sent", sent)
	if sent < 0.95*float64(rate) {
		t.Errorf("the server did not take %d changes a second; lower CHANGES or EQUAL_CHANGES", rate)
	}
}

// run reads from one server.
type run struct {
	t       *testing.T
	span    time.Duration
	readers []reader
	pids    []int
}

// read lets each connection send one request after another.
func (r run) read(name string, request func(reader) error) {
	times, before, end := make([][]time.Duration, len(r.readers)), r.used(), time.Now().Add(r.span)
	var group sync.WaitGroup
	for i, c := range r.readers {
		group.Go(func() {
			for began := time.Now(); began.Before(end); began = time.Now() {
				if err := request(c); err != nil {
					r.t.Error(err)
					return
				}
				times[i] = append(times[i], time.Since(began))
			}
		})
	}
	group.Wait()

	all := slices.Concat(times...)
	if len(all) == 0 {
		return
	}
	slices.Sort(all)
	r.t.Logf("%-24s %6.0f reads/s, median %.2f ms, p99 %.2f ms, %.2f cores", name, float64(len(all))/r.span.Seconds(),
		1e3*all[len(all)/2].Seconds(), 1e3*all[len(all)*99/100].Seconds(), (r.used()-before)/r.span.Seconds())
}

func (r run) used() (total float64) {
	for _, pid := range r.pids {
		seconds, _ := proc.Used(pid)
		total += seconds
	}
	return total
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
