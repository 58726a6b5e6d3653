//go:build bench

package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/bench/proc"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/s3test"
)

// quietQueries each give an ID and a number. The first is a join with a sum.
var quietQueries = []string{
	"SELECT s.buyer, SUM(p.cents) FROM sales s JOIN payments p ON s.id = p.id GROUP BY s.buyer",
	"SELECT item, AVG(cents) FROM payments GROUP BY item",
	"SELECT id, cents FROM sales WHERE cents > 900",
	"SELECT item, COUNT(DISTINCT buyer) FROM sales GROUP BY item",
	"SELECT buyer, MAX(cents) FROM sales GROUP BY buyer",
	windowed("TUMBLE(TABLE sales, DESCRIPTOR(ts), INTERVAL '1' MINUTE)"),
	windowed("HOP(TABLE sales, DESCRIPTOR(ts), INTERVAL '1' MINUTE, INTERVAL '5' MINUTE)"),
	windowed("SESSION(TABLE sales PARTITION BY item, DESCRIPTOR(ts), INTERVAL '5' MINUTE)"),
	"SELECT id, cents FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY item ORDER BY cents) r FROM sales) WHERE r <= 3",
	"SELECT id, SUM(cents) OVER (PARTITION BY buyer ORDER BY ts ROWS BETWEEN 5 PRECEDING AND CURRENT ROW) FROM sales",
}

func windowed(window string) string {
	return "SELECT item, COUNT(*) FROM TABLE(" + window + ") GROUP BY item, window_start, window_end"
}

// TestQuietInstances measures the mean cost of an instance, idle and at 50 records a second.
func TestQuietInstances(t *testing.T) {
	r := &rig{t: t, e: kafkatest.Start(t, kafkatest.Nodes(1)).Endpoint}
	r.buildWeir()
	for _, shape := range []quietShape{{1, 1, 2}, {1, 1, 64}, {10, 1, 2}, {10, 3, 2}} {
		j := r.startQuiet(shape, "WEIR__CHECKPOINT__STORE=file://"+t.TempDir())
		name := shape.String()
		j.feed(0, 5*time.Second)
		r.line(name+"-idle-millicores", j.millicores(0), 20)
		j.feed(50, 5*time.Second)
		r.line(name+"-millicores", j.millicores(50), 100)
		r.line(name+"-open-files", j.mean(j.openFiles), 100)
		j.stop()
	}
}

// TestQuietStores measures what a join with eight subtasks asks of the checkpoint store at ten
// records a second. It extrapolates a day from two minutes.
func TestQuietStores(t *testing.T) {
	const period = 2 * time.Minute
	const perDay = float64(24 * time.Hour / period)
	r := &rig{t: t, e: kafkatest.Start(t, kafkatest.Nodes(1)).Endpoint}
	r.buildWeir()
	bucket := countRequests(t, s3test.Start(t).URL)
	inS3 := r.startQuiet(quietShape{1, 1, 8}, "WEIR__CHECKPOINT__STORE=s3://"+s3test.Bucket+"/quiet",
		"WEIR__CHECKPOINT__S3__ENDPOINT="+bucket.url, "WEIR__CHECKPOINT__S3__ACCESS_KEY="+s3test.AccessKey,
		"WEIR__CHECKPOINT__S3__SECRET_KEY="+s3test.SecretKey)
	defer inS3.stop()
	inKafka := r.startQuiet(quietShape{1, 1, 8}, "WEIR__CHECKPOINT__STORE=kafka://quiet-checkpoints")
	defer inKafka.stop()

	first := inS3.status().Checkpoints.Committed.ID
	before := inKafka.status().Store.WrittenBytes
	batches := r.countBatches("quiet-checkpoints")
	bucket.take()
	var feeding sync.WaitGroup
	feeding.Go(func() { inS3.feed(10, period) })
	inKafka.feed(10, period)
	feeding.Wait()

	counts := bucket.take()
	for what, n := range counts {
		fmt.Printf("S3, %s a day: %.0f\n", what, n*perDay)
	}
	written := float64(inKafka.status().Store.WrittenBytes - before)
	fmt.Printf("Kafka, bytes a day: %.0f, for %.0f of input\n", written*perDay, inKafka.bytes*perDay)
	batches = r.countBatches("quiet-checkpoints") - batches
	fmt.Printf("Kafka, produce requests a day: at most %.0f\n", batches*perDay)
	checkpoints := float64(inS3.status().Checkpoints.Committed.ID - first)
	r.line("quiet-puts-per-checkpoint", counts[http.MethodPut]/checkpoints, 2)
	r.line("quiet-manifest-reads-per-checkpoint", counts["manifest reads"]/checkpoints, 0.1)
	r.line("quiet-topic-bytes-per-input-byte", written/inKafka.bytes, 20)
}

// countBatches returns the number of record batches in a topic. A produce request has at least one.
func (r *rig) countBatches(topic string) float64 {
	var unread int64
	for _, offsets := range r.e.Offsets(topic) {
		unread += offsets.High
	}

	var counter batchCounter
	client, err := kgo.NewClient(kgo.SeedBrokers(r.e.Brokers()...), kgo.ConsumeTopics(topic), kgo.WithHooks(&counter))
	if err != nil {
		r.t.Fatal(err)
	}
	defer client.Close()

	r.e.Until("the end of "+topic, func(ctx context.Context) error {
		unread -= int64(client.PollFetches(ctx).NumRecords())
		if unread > 0 {
			return fmt.Errorf("%d records are unread", unread)
		}
		return nil
	})
	return float64(counter.Load())
}

type batchCounter struct{ atomic.Int64 }

func (c *batchCounter) OnFetchBatchRead(kgo.BrokerMetadata, string, int32, kgo.FetchBatchMetrics) {
	c.Add(1)
}

// requestCounter is a proxy that counts the requests to an S3 server, and the bytes that they carry.
type requestCounter struct {
	url    string
	mu     sync.Mutex
	counts map[string]float64
}

func countRequests(t *testing.T, server string) *requestCounter {
	target, err := url.Parse(server)
	if err != nil {
		t.Fatal(err)
	}
	c := &requestCounter{counts: map[string]float64{}}
	proxy := httputil.NewSingleHostReverseProxy(target)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kind := r.Method
		if r.URL.Query().Has("prefix") {
			kind = "LIST"
		}
		c.mu.Lock()
		c.counts[kind]++
		if kind == http.MethodGet && strings.HasSuffix(r.URL.Path, "/manifest.json") {
			c.counts["manifest reads"]++
		}
		c.counts["bytes"] += float64(r.ContentLength)
		c.mu.Unlock()
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	c.url = front.URL
	return c
}

// take returns the counts since the last call.
func (c *requestCounter) take() map[string]float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := c.counts
	c.counts = map[string]float64{}
	return counts
}

type quietShape struct{ queries, instances, parallelism int }

func (s quietShape) String() string {
	return fmt.Sprintf("quiet-%dx%dx%d", s.queries, s.instances, s.parallelism)
}

// quietJob runs the first of quietQueries, with a checkpoint every second.
type quietJob struct {
	*rig
	name, http string
	processes  []*exec.Cmd
	// sent and bytes count the input.
	sent  int
	bytes float64
}

func (r *rig) startQuiet(shape quietShape, env ...string) *quietJob {
	j := &quietJob{rig: r, name: fmt.Sprint("quiet-", time.Now().UnixNano())}
	file := filepath.Join(r.t.TempDir(), "job.sql")
	if err := os.WriteFile(file, []byte(j.script(shape)), 0o600); err != nil {
		r.t.Fatal(err)
	}
	var peers []string
	for range shape.instances {
		peers = append(peers, fmt.Sprint("127.0.0.1:", freePort(r.t)))
	}
	for i, peer := range peers {
		j.http = fmt.Sprint("127.0.0.1:", freePort(r.t))
		cmd := exec.CommandContext(r.t.Context(), r.weir, "run", file, "--state-dir", r.t.TempDir(), "--http-listen", j.http)
		cmd.Env = append(os.Environ(), "WEIR__KAFKA__BROKERS="+r.e.Brokers()[0], "WEIR__LOG__LEVEL=error")
		cmd.Env = append(cmd.Env, env...)
		if len(peers) > 1 {
			cmd.Env = append(cmd.Env, "WEIR__CLUSTER__PEERS="+strings.Join(peers, ","))
			cmd.Args = append(cmd.Args, "--cluster-id", fmt.Sprint("n", i), "--cluster-listen", peer,
				"--cluster-advertise", peer, "--cluster-dir", r.t.TempDir())
		}
		cmd.Stderr = os.Stderr
		if err := cmd.Start(); err != nil {
			r.t.Fatal(err)
		}
		r.profile(fmt.Sprintf("%s-%d", shape, i), cmd.Process.Pid)
		j.processes = append(j.processes, cmd)
	}
	j.status()
	return j
}

// script creates the topics, and returns the SQL of the job.
func (j *quietJob) script(shape quietShape) string {
	var sql strings.Builder
	fmt.Fprintf(&sql, "SET 'pipeline.name' = '%s'; SET 'parallelism.default' = '%d';\n", j.name, shape.parallelism)
	table := func(name, columns, options string) {
		j.e.CreateExactTopic(j.name+name, 3)
		fmt.Fprintf(&sql, "CREATE TABLE %s (%s) WITH ('topic' = '%s', %s);\n", name, columns, j.name+name, options)
	}
	for _, name := range []string{"sales", "payments"} {
		table(name, "id BIGINT, buyer BIGINT, item BIGINT, cents BIGINT, ts TIMESTAMP(3), "+
			"WATERMARK FOR ts AS ts - INTERVAL '1' SECOND", "'connector' = 'kafka', 'format' = 'json'")
	}
	for i, query := range quietQueries[:shape.queries] {
		table(fmt.Sprint("out", i), "id BIGINT PRIMARY KEY NOT ENFORCED, n BIGINT",
			"'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json'")
		fmt.Fprintf(&sql, "INSERT INTO out%d %s;\n", i, query)
	}
	return sql.String()
}

// status waits for a status with a committed checkpoint.
func (j *quietJob) status() (s jobstatus.Status) {
	j.e.Until("a committed checkpoint", func(context.Context) error {
		response, err := http.Get("http://" + j.http + "/api/v1/job")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		err = json.NewDecoder(response.Body).Decode(&s)
		if err == nil && s.Checkpoints.Committed == nil {
			return errors.New("there is none")
		}
		return err
	})
	return s
}

// feed sends sales and their payments for a period, at rate records a second.
func (j *quietJob) feed(rate int, period time.Duration) {
	begin := time.Now()
	for i := range rate * int(period.Seconds()) {
		time.Sleep(time.Until(begin.Add(time.Duration(i) * time.Second / time.Duration(rate))))
		id := j.sent / 2
		value := fmt.Appendf(nil, `{"id":%d,"buyer":%d,"item":%d,"cents":%d,"ts":%d}`,
			id, id*37%1000, id%500, id*17%1000, time.Now().UnixMilli())
		topic := j.name + []string{"sales", "payments"}[j.sent%2]
		j.e.Produce(topic, kafkatest.Record{Partition: int32(id % 3), Value: value})
		j.sent++
		j.bytes += float64(len(value))
	}
	time.Sleep(time.Until(begin.Add(period)))
}

// millicores feeds the job for a while, and returns the mean CPU use of an instance.
func (j *quietJob) millicores(rate int) float64 {
	const period = 15 * time.Second
	before := j.mean(j.cpuSeconds)
	j.feed(rate, period)
	return 1000 * (j.mean(j.cpuSeconds) - before) / period.Seconds()
}

func (j *quietJob) mean(of func(pid int) float64) (mean float64) {
	for _, p := range j.processes {
		mean += of(p.Process.Pid) / float64(len(j.processes))
	}
	return mean
}

func (j *quietJob) cpuSeconds(pid int) float64 {
	seconds, running := proc.Used(pid)
	if !running {
		j.t.Fatal("an instance has ended")
	}
	return seconds
}

func (j *quietJob) openFiles(pid int) float64 {
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	if err != nil {
		j.t.Fatal(err)
	}
	return float64(len(files))
}

func (j *quietJob) stop() {
	for _, p := range j.processes {
		_ = p.Process.Kill() // it may have ended
		_ = p.Wait()
	}
}
