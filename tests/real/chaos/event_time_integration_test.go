//go:build integration

package chaos

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/programs"
	"github.com/weirstream/weir/topology"
)

const eventTimePipeline = "event_time.yaml"

var (
	eventTimeInputs  = map[string]int{"orders": 6, "payments": 4, "customers": 2}
	eventTimeOutputs = []string{"revenue", "best", "visits", "paid", "priced", "per_tier", "late"}
)

// shop feeds the same records to Kafka and to a run of the pipeline in this process, which has one
// subtask and never fails. That run tells which rows a job must have written so far.
type shop struct {
	*scenario
	reference *offline.Job
	// now is the event time of the next records.
	now    int64
	orders int
}

// TestEventTimeResultsDoNotDependOnTiming runs a job on three instances that are killed while its
// input flows. A second job then catches up from an early savepoint, with one instance, another
// parallelism and other key groups. Both must write the same rows for each key, in the same order.
func TestEventTimeResultsDoNotDependOnTiming(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	live := s.startJob("live", 3, 2, 6, "unaligned")
	for range 5 {
		s.feed()
	}
	s.await(live, nil)
	before := s.expected()
	savepoint := s.createSavepoint(live)
	const kills = 4
	for range kills {
		for range 3 + s.random.IntN(5) {
			s.feed()
			s.pause(300)
		}
		victim := live.victim()
		s.must(victim.Kill())
		s.feed()
		s.must(victim.Start())
		if s.random.IntN(2) == 0 { // otherwise the next kill may hit the recovery
			s.await(live, nil)
		}
	}
	s.await(live, nil)
	for _, in := range live.instances {
		s.must(in.Kill())
	}
	s.await(s.startJob("replay", 1, 5, 5, "aligned", "--from-savepoint", savepoint), before)
	for output, rows := range s.expected() {
		t.Logf("%s: %d keys at the savepoint, %d at the end", output, len(before[output]), len(rows))
		if len(before[output]) == 0 {
			t.Errorf("%s has no rows before the savepoint", output)
		}
	}
}

func newShop(t *testing.T) *shop {
	s := &shop{scenario: newScenario(t, "shop", 1), now: time.Now().Add(-time.Hour).UnixMilli()}
	partitions := topology.Partitions{}
	for source, n := range eventTimeInputs {
		s.createTopics(n, source)
		partitions["in-"+source] = n
	}
	text, err := os.ReadFile(eventTimePipeline)
	s.must(err)
	values := map[string]string{
		"JOB": "reference", "BROKER": "127.0.0.1:1", "DIR": s.dir, "ALIGN": "aligned", "IN": "in", "OUT": "out",
	}
	c, err := config.Parse(eventTimePipeline,
		[]byte(os.Expand(string(text), func(name string) string { return values[name] })), nil)
	s.must(err)
	s.reference, err = offline.Start(offline.Options{Graph: c.Graph, Partitions: partitions, Start: time.Now()})
	s.must(err)
	return s
}

// variables returns what the pipeline needs beyond the variables of each scenario.
func (s *shop) variables(job *scenario, alignment string) []string {
	return []string{"ALIGN=" + alignment, "IN=" + s.name, "OUT=" + job.name}
}

// createSavepoint returns the directory of a new savepoint.
func (s *shop) createSavepoint(job *scenario) string {
	s.t.Helper()
	cmd := exec.Command(buildWeir(s.t), "savepoint", "create", eventTimePipeline, "early")
	cmd.Env = slices.Concat(os.Environ(), job.env("WEIR__STATE__DIR="+s.t.TempDir()), s.variables(job, "aligned"))
	programs.Output(s.t, cmd)
	return filepath.Join(job.store(), job.name, "savepoints", "early")
}

// startJob creates the output topics of a job and starts its instances.
func (s *shop) startJob(
	name string, instances, parallelism, partitions int, alignment string, flags ...string,
) *scenario {
	job := s.reader(name)
	job.createTopics(partitions, eventTimeOutputs...)
	env := append(s.variables(job, alignment), fmt.Sprint("WEIR__PARALLELISM=", parallelism))
	job.start(instances, env, append([]string{eventTimePipeline}, flags...)...)
	return job
}

// feed writes five seconds of event time. Some orders are repeated, late or never paid.
func (s *shop) feed() {
	batches := map[string][]kafkatest.Record{}
	add := func(source string, partition int, key, format string, args ...any) {
		r := kafkatest.Record{Partition: int32(partition % eventTimeInputs[source]), Key: []byte(key), Time: time.Now()}
		if format != "" {
			r.Value = fmt.Appendf(nil, format, args...)
		}
		batches[source] = append(batches[source], r)
		_, err := s.reference.Append("in-"+source, record.Record{
			Partition: r.Partition, Key: r.Key, Value: r.Value, Timestamp: r.Time.UnixMilli(),
		})
		s.must(err)
	}
	for range 250 {
		s.now += s.random.Int64N(40)
		s.orders++
		at, customer := s.now-[]int64{0, 0, 0, 500, 1500, 6000}[s.random.IntN(6)], s.random.IntN(50)
		id := fmt.Sprint("order-", s.orders-s.random.IntN(10)/9*s.random.IntN(50))
		add("orders", s.random.IntN(12), id, `{"id":%q,"shop":"s%d","customer":"c%d","total":%d.%02d,"at":%d}`,
			id, s.random.IntN(8), customer, s.random.IntN(90), s.random.IntN(100), at)
		if s.random.IntN(3) > 0 {
			add("payments", s.random.IntN(12), "", `{"order":"order-%d","at":%d}`, s.orders-s.random.IntN(300), s.now)
		}
		if n := s.random.IntN(40); n == 0 && s.orders > 100 {
			add("customers", customer, fmt.Sprint("c", customer), "")
		} else if n < 8 {
			add("customers", customer, fmt.Sprint("c", customer), `{"tier":"t%d","at":%d}`, s.random.IntN(4), at)
		}
	}
	for source, records := range batches {
		s.produce(source, records...)
	}
}

// keyRows holds the rows of each key of each output, with their timestamps.
type keyRows map[string]map[string][]string

func (k keyRows) add(output string, key, value []byte, timestamp int64) {
	if k[output] == nil {
		k[output] = map[string][]string{}
	}
	if output == "late" { // the reports of different operators have no order, so each gets a key of its own
		key = fmt.Appendf(nil, "%s %d %s", key, timestamp, value)
	}
	k[output][string(key)] = append(k[output][string(key)], fmt.Sprintf("%d %s", timestamp, value))
}

func (s *shop) expected() keyRows {
	s.must(s.reference.Commit(s.t.Context()))
	rows := keyRows{}
	for _, output := range eventTimeOutputs {
		for _, r := range s.reference.Output("out-" + output) {
			rows.add(output, r.Key, r.Value, r.Timestamp)
		}
	}
	return rows
}

// await waits until a job has written the expected rows, apart from those in before. A wrong row fails
// the test at once.
func (s *shop) await(job *scenario, before keyRows) {
	s.t.Helper()
	want, outputs := s.expected(), eventTimeOutputs
	job.until("the expected rows", func() error {
		for ; len(outputs) > 0; outputs = outputs[1:] {
			output, got := outputs[0], keyRows{}
			for _, r := range job.committed(output) {
				got.add(output, r.Key, r.Value, r.Time.UnixMilli())
			}
			if missing := s.compare(job.topic(output), got[output], want[output], before[output]); missing != 0 {
				return fmt.Errorf("%d rows of %s are missing", missing, output)
			}
		}
		return nil
	})
}

func (s *shop) compare(what string, got, want, before map[string][]string) (missing int) {
	s.t.Helper()
	for key, rows := range got {
		if rest := want[key][len(before[key]):]; len(rows) > len(rest) || !slices.Equal(rows, rest[:len(rows)]) {
			s.t.Fatalf("%s: key %q has the rows\n%s\nwant\n%s", what, key, strings.Join(rows, "\n"), strings.Join(rest, "\n"))
		}
	}
	for key, rows := range want {
		missing += len(rows) - len(before[key]) - len(got[key])
	}
	return missing
}
