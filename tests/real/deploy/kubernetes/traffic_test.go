//go:build deploy && linux

package kubernetes

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	customers = 12
	// slowRead is the time within which each read of a view must succeed.
	slowRead  = 2 * time.Second
	readToken = "0123456789abcdef0123456789abcdef"
)

// total is a row of the jobs' views. The orders of a customer have the amounts 1, 2, 3 and so on,
// so a lost or repeated order spoils the sum.
type total struct {
	Customer      string
	Orders, Total int
	// Least is 0 unless the script has that column.
	Least int
	// record is the value of the result in Kafka.
	record string
}

func (t total) isRight() bool { return t.Total == t.Orders*(t.Orders+1)/2 }

// traffic writes 20 orders a second, and checks the committed results without Weir's help.
type traffic struct {
	*namespace
	stopWriting func()

	mu struct {
		sync.Mutex
		sent   map[string]int
		latest map[string]total
		// lastResult is when a result has last arrived. pause is the longest time without one.
		lastResult time.Time
		pause      time.Duration
	}
}

// repeat calls step at an interval until the returned function is called, or the test ends.
func (n *namespace) repeat(interval time.Duration, step func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			step(ctx)
			select {
			case <-ctx.Done():
			case <-time.After(interval):
			}
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	n.t.Cleanup(stop)
	return stop
}

// startTraffic needs both topics to exist. It returns after the first results.
func (n *namespace) startTraffic(input, output string) *traffic {
	client := must(kgo.NewClient(kgo.SeedBrokers(broker), kgo.Dialer(n.dial), kgo.DefaultProduceTopic(input),
		kgo.ConsumeTopics(output), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(time.Second),
		kgo.MetadataMinAge(time.Second), kgo.UnknownTopicRetries(-1)))(n.t)
	n.t.Cleanup(client.Close)
	tr := &traffic{namespace: n}
	tr.mu.sent, tr.mu.latest = map[string]int{}, map[string]total{}

	orders := 0
	tr.stopWriting = n.repeat(50*time.Millisecond, func(context.Context) {
		tr.order(client, fmt.Sprint("c", orders%customers))
		orders++
	})
	n.repeat(0, func(ctx context.Context) { client.PollFetches(ctx).EachRecord(tr.note) })
	tr.awaitResults()
	return tr
}

func (tr *traffic) order(client *kgo.Client, customer string) {
	tr.mu.Lock()
	tr.mu.sent[customer]++
	value := fmt.Sprintf(`{"customer":%q,"amount":%d}`, customer, tr.mu.sent[customer])
	tr.mu.Unlock()
	// An order that is not written shows as lost.
	client.Produce(context.Background(), kgo.KeyStringRecord(customer, value), nil)
}

// note checks a result. It may have the count of the one before it only if another column differs,
// as after an edit or a rebuild.
func (tr *traffic) note(r *kgo.Record) {
	row := total{record: string(r.Value)}
	err := json.Unmarshal(r.Value, &row)
	tr.mu.Lock()
	defer tr.mu.Unlock()
	before := tr.mu.latest[row.Customer]
	if err != nil || !row.isRight() || row.Orders < before.Orders || row == before {
		tr.t.Errorf("the result %s follows %+v: %v", r.Value, before, err)
	}
	tr.mu.latest[row.Customer] = row

	if !tr.mu.lastResult.IsZero() {
		tr.mu.pause = max(tr.mu.pause, time.Since(tr.mu.lastResult))
	}
	tr.mu.lastResult = time.Now()
}

// awaitResults waits until the orders that have been sent so far are counted.
func (tr *traffic) awaitResults() {
	tr.t.Helper()
	wanted := map[string]int{}
	tr.mu.Lock()
	for i := range customers {
		customer := fmt.Sprint("c", i)
		wanted[customer] = max(1, tr.mu.sent[customer])
	}
	tr.mu.Unlock()
	tr.awaitRows("the results", func(customer string, row total) bool { return row.Orders >= wanted[customer] })
}

// awaitRows waits until the latest result of each customer is good. good runs under tr.mu.
func (tr *traffic) awaitRows(what string, good func(customer string, row total) bool) {
	tr.t.Helper()
	tr.until(what, func() error {
		tr.mu.Lock()
		defer tr.mu.Unlock()
		for i := range customers {
			customer := fmt.Sprint("c", i)
			if row := tr.mu.latest[customer]; !good(customer, row) {
				return fmt.Errorf("%s has %+v after %d orders", customer, row, tr.mu.sent[customer])
			}
		}
		return nil
	})
}

// longestPause returns the longest time between two results since the last call.
func (tr *traffic) longestPause() time.Duration {
	tr.awaitResults()
	tr.mu.Lock()
	defer tr.mu.Unlock()
	pause := tr.mu.pause
	tr.mu.pause = 0
	return pause.Round(100 * time.Millisecond)
}

// finish ends the input, and checks that each order counts once.
func (tr *traffic) finish() {
	tr.t.Helper()
	tr.stopWriting()
	tr.awaitRows("the final totals", func(customer string, row total) bool { return row.Orders == tr.mu.sent[customer] })
	tr.mu.Lock()
	defer tr.mu.Unlock()
	orders := 0
	for _, count := range tr.mu.sent {
		orders += count
	}
	tr.t.Logf("each of %d orders counts once", orders)
}

// readView reads a row ten times a second with each of two plain clients, of which one keeps its
// connection. Each read must succeed within slowRead, until stop is called.
func (n *namespace) readView(url string) (stop func()) {
	var stops []func()
	for _, keepAlive := range []bool{false, true} {
		client, reads, slowest := n.client(keepAlive), 0, time.Duration(0)
		stopClient := n.repeat(100*time.Millisecond, func(context.Context) {
			var reply struct{ Row total }
			began := time.Now()
			err := send(client, http.MethodGet, url, readToken, "", &reply)
			if err != nil || reply.Row.Orders == 0 || !reply.Row.isRight() {
				n.t.Errorf("the read at %s has returned %+v: %v", began.Format(time.StampMilli), reply.Row, err)
			}
			reads, slowest = reads+1, max(slowest, time.Since(began))
		})
		stops = append(stops, func() {
			stopClient()
			n.t.Logf("keep-alive %v: %d reads, the slowest in %v", keepAlive, reads, slowest.Round(time.Millisecond))
		})
	}
	return func() {
		for _, stop := range stops {
			stop()
		}
	}
}
