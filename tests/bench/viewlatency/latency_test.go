//go:build bench

package viewlatency

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/remote/viewclient"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/proc"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/programs"
)

const script = `SET 'pipeline.name' = '%[1]s'; SET 'table.exec.state.ttl' = '0';
SET 'execution.checkpointing.interval' = '%[3]d ms';
CREATE TABLE orders (customer INT, n INT) WITH ('connector' = 'kafka', 'topic' = '%[1]s', 'format' = 'json');
CREATE MATERIALIZED VIEW latest WITH ('topic' = '%[2]s') AS SELECT customer, MAX(n) AS n FROM orders GROUP BY customer;`

// job is one instance with a producer and a client.
type job struct {
	t        *testing.T
	address  string
	pid      int
	producer *kgo.Client
	view     *viewclient.View[struct{ N int }]
	// last is the number of the latest order.
	last int
}

func startJob(t *testing.T, kafka *kafkatest.Endpoint, interval time.Duration) *job {
	input, output := kafka.CreateTopic("orders", 1), kafka.CreateTopic("latest", 1, "cleanup.policy=compact")
	producer, err := kgo.NewClient(kgo.SeedBrokers(kafka.Brokers()...), kgo.DefaultProduceTopic(input),
		kgo.ProducerLinger(0))
	must(t, err)
	t.Cleanup(producer.Close)

	j := &job{t: t, address: ports.Free(t), producer: producer}
	file := filepath.Join(t.TempDir(), "job.sql")
	must(t, os.WriteFile(file, fmt.Appendf(nil, script, input, output, interval.Milliseconds()), 0o600))
	j.pid = programs.Start(t, "weir", []string{"GOGC="}, programs.BuildWeir(t), "run", file,
		"--brokers", kafka.Brokers()[0], "--http-listen", j.address, "--state-dir", t.TempDir(),
		"--checkpoint-store", "file://"+t.TempDir()).Pid()
	j.view = viewclient.NewView[struct{ N int }]("latest", viewclient.Options{URL: "http://" + j.address})
	programs.Until(t, "the view", func() error {
		_, err := j.view.Get(t.Context(), 0)
		return err
	})
	return j
}

// order writes the next number for each of the first customers, and returns the last offset.
func (j *job) order(customers int) int64 {
	j.last++
	records := make([]*kgo.Record, customers)
	for i := range records {
		records[i] = &kgo.Record{Value: fmt.Appendf(nil, `{"customer":%d,"n":%d}`, i, j.last)}
	}
	must(j.t, j.producer.ProduceSync(j.t.Context(), records...).FirstErr())
	return records[customers-1].Offset
}

func TestLatency(t *testing.T) {
	t.Log(proc.Machine())
	kafka := kafkatest.Start(t, kafkatest.Nodes(1)).Endpoint
	for _, interval := range []time.Duration{20 * time.Millisecond, 100 * time.Millisecond, time.Second} {
		t.Run(interval.String(), func(t *testing.T) {
			j := startJob(t, kafka, interval)
			j.readWrites("warm-up", interval, 5*time.Second)
			j.readWrites("reads", interval, 15*time.Second)
		})
	}
	t.Run("followers", func(t *testing.T) {
		startJob(t, kafka, time.Second).feedFollowers(int(testrun.Number(t, "FOLLOWERS", 10_000)))
	})
}

// readWrites times reads from the acknowledgement of their writes, which have random places in the interval.
func (j *job) readWrites(name string, interval, span time.Duration) {
	var times []time.Duration
	var checkpoints []uint64
	began, before := time.Now(), j.cpu()
	for time.Since(began) < span {
		time.Sleep(rand.N(interval))
		offset := j.order(1)
		written := time.Now()
		got, err := j.view.Get(j.t.Context(), 0, viewclient.AfterOffset("orders", 0, offset))
		if err != nil || got.Row == nil || got.Row.N != j.last {
			j.t.Fatalf("order %d: %+v, error %v", j.last, got.Row, err)
		}
		times, checkpoints = append(times, time.Since(written)), append(checkpoints, got.Checkpoint)
	}

	slices.Sort(times)
	n, seconds := len(times), time.Since(began).Seconds()
	j.t.Logf("%s: %d, median %.1f ms, p90 %.1f ms, %.0f checkpoints/s, %.2f cores", name, n, 1e3*times[n/2].Seconds(),
		1e3*times[n*9/10].Seconds(), float64(checkpoints[n-1]-checkpoints[0])/seconds, (j.cpu()-before)/seconds)
}

// feedFollowers follows each customer with a stream of its own, and changes all rows a few times.
func (j *job) feedFollowers(count int) {
	const rounds = 5
	memory := proc.PeakMB(j.pid)
	var streams []*bufio.Scanner
	for customer := range count {
		conn, err := net.Dial("tcp", j.address)
		must(j.t, err)
		j.t.Cleanup(func() { conn.Close() })
		fmt.Fprintf(conn, "GET /api/v1/views/latest?customer=%d HTTP/1.1\r\nHost: %s\r\nAccept: text/event-stream\r\n\r\n",
			customer, j.address)
		streams = append(streams, bufio.NewScanner(conn))
	}
	j.awaitLine(streams, "event: checkpoint")

	began, before := time.Now(), j.cpu()
	for range rounds {
		j.order(count)
		j.awaitLine(streams, fmt.Sprintf(`"n":%d}`, j.last))
	}
	j.t.Logf("%d followers: %.0f kB each; a change of all rows takes %.2f s, with %.2f s of CPU", count,
		1e3*(proc.PeakMB(j.pid)-memory)/float64(count), time.Since(began).Seconds()/rounds, (j.cpu()-before)/rounds)
}

func (j *job) awaitLine(streams []*bufio.Scanner, part string) {
	for customer, lines := range streams {
		for !strings.Contains(lines.Text(), part) {
			if !lines.Scan() || strings.Contains(lines.Text(), `"error"`) {
				j.t.Fatalf("stream %d has ended: %s", customer, lines.Text())
			}
		}
	}
}

func (j *job) cpu() float64 {
	seconds, _ := proc.Used(j.pid)
	return seconds
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
