//go:build bench

package netting

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/tests/bench/proc"
	"github.com/weirstream/weir/tests/history"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/programs"
)

const script = `SET 'pipeline.name' = '%[1]s'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE carts (items ARRAY<BIGINT>) WITH ('connector' = 'kafka', 'topic' = '%[1]s', 'format' = 'json');
CREATE TABLE counts (item BIGINT PRIMARY KEY NOT ENFORCED, n BIGINT)
WITH ('connector' = 'upsert-kafka', 'topic' = '%[2]s', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO counts SELECT item, COUNT(*) FROM carts CROSS JOIN UNNEST(items) AS u(item) GROUP BY item;`

const (
	memoryMiB = 256
	// noise is the share by which two runs of one binary can differ.
	noise = 0.2
)

type job struct {
	t      *testing.T
	kafka  *kafkatest.Cluster
	input  string
	output *kgo.Client
	pid    int
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, kafka *kafkatest.Cluster, binary, interval string) *job {
	j := &job{t: t, kafka: kafka, input: kafka.CreateTopic("carts", 1)}
	output, file := kafka.CreateTopic("counts", 1), filepath.Join(t.TempDir(), "job.sql")
	must(t, os.WriteFile(file, fmt.Appendf(nil, script, j.input, output), 0o600))
	j.pid = programs.Start(t, "weir", []string{
		"WEIR__HTTP__LISTEN=off", "WEIR__STATE__DIR=" + t.TempDir(), "WEIR__CHECKPOINT__STORE=file://" + t.TempDir(),
		fmt.Sprintf("WEIR__MEMORY__LIMIT=%dMiB", memoryMiB), "GOGC=",
	}, binary, "run", file, "--brokers", kafka.Brokers()[0], "--checkpoint-interval", interval).Pid()

	var err error
	j.output, err = kgo.NewClient(kgo.SeedBrokers(kafka.Brokers()...), kgo.ConsumeTopics(output),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	must(t, err)
	t.Cleanup(j.output.Close)
	return j
}

// change sends carts with different items, and waits for the row of each item.
func (j *job) change(carts, size int) {
	records, items := make([]kafkatest.Record, carts), make([]int, size)
	for cart := range records {
		for i := range items {
			items[i] = cart*size + i
		}
		records[cart].Value, _ = json.Marshal(map[string][]int{"items": items})
	}
	j.kafka.Produce(j.input, records...)

	for rows := 0; rows < carts*size; {
		fetches := j.output.PollFetches(j.t.Context())
		must(j.t, fetches.Err())
		rows += fetches.NumRecords()
	}
}

// medianLatency sends each record right after a commit, so it waits for a whole interval.
func (j *job) medianLatency() time.Duration {
	var all []time.Duration
	for range 15 {
		began := time.Now()
		j.change(1, 10)
		all = append(all, time.Since(began))
	}
	slices.Sort(all)
	return all[len(all)/2]
}

func TestNetChanges(t *testing.T) {
	baseline, err := history.Build("fd4853a")
	must(t, err)
	current, kafka := programs.BuildWeir(t), kafkatest.Start(t)

	t.Run("latency", func(t *testing.T) {
		was := start(t, kafka, baseline, "1s").medianLatency()
		is := start(t, kafka, current, "1s").medianLatency()
		t.Logf("%v against %v", is, was)
		if is.Seconds() > (1+noise)*was.Seconds() {
			t.Error("net changes delay the results")
		}
	})

	// The job takes checkpoints early when its changed state reaches a limit.
	t.Run("a million keys in one interval", func(t *testing.T) {
		j := start(t, kafka, current, "20s")
		j.change(1000, 1000)
		peak := proc.PeakMB(j.pid) * 1e6 / (1 << 20)
		t.Logf("peak memory: %.0f MiB", peak)
		if peak == 0 || peak > memoryMiB {
			t.Errorf("want a running job within %d MiB", memoryMiB)
		}
	})
}
