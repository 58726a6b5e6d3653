package oracle

import (
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// lookupIn returns a pipeline that looks keys up in a table with the given settings and more sinks.
func lookupIn(table, sinks string) string {
	return fmt.Sprintf(`
sources: {a: {topic: a, format: json}, p: {format: json, table: true, %s}}
operators: {out: {from: a, key: key, join: {with: p, select: {v: right.v}}}}
sinks: {out: {from: out, topic: out}, %s}
`, table, sinks)
}

// topicPartition is a partition of a table.
type topicPartition struct {
	topic     string
	partition int32
}

// write appends the row v with a Kafka timestamp of second. It appends a tombstone if v is empty.
func (p topicPartition) write(t *testing.T, job *offline.Job, second int64, key, v string) {
	t.Helper()
	r := record.Record{
		Partition: p.partition, Key: []byte(key), Timestamp: wallClock.Add(-time.Hour).UnixMilli() + 1000*second,
	}
	if v != "" {
		r.Value = fmt.Appendf(nil, `{"v":%q}`, v)
	}
	_, err := job.Append(p.topic, r)
	must(t, err)
}

// expectNewRows looks up the key "deleted", which must have no row, and keys, which must have "new".
func expectNewRows(t *testing.T, job *offline.Job, keys ...string) {
	t.Helper()
	must(t, job.Commit(t.Context()))
	topicPartition{"a", 0}.write(t, job, 99, "deleted", "?")
	want := rows{}
	for _, key := range keys {
		topicPartition{"a", 0}.write(t, job, 99, key, "?")
		want[key] = []string{`{"v":"new"}`}
	}
	must(t, job.Commit(t.Context()))
	expect(t, "lookups", output(t, job, "out"), want)
}

func TestANewJobHasTheNewerRowOfAKeyInTwoPartitions(t *testing.T) {
	const untimed, timed = "topic_pattern: 'p|q'", "topic_pattern: 'p|q', time: {disorder: 5s}"
	p0, p1, q0 := topicPartition{"p", 0}, topicPartition{"p", 1}, topicPartition{"q", 0}
	for name, pipeline := range map[string]string{
		"without time": lookupIn(untimed, ""), "on arrival": lookupIn(timed, ""),
		"in order": lookupIn(timed, "all: {from: p, topic: all}"),
	} {
		for _, move := range [][2]topicPartition{{p0, p1}, {p1, p0}, {p0, q0}, {q0, p0}} {
			for _, slow := range move {
				t.Run(fmt.Sprint(name, move, slow), func(t *testing.T) {
					job, from, to := start(t, pipeline, 2, topology.Partitions{"p": 2, "q": 1}), move[0], move[1]
					from.write(t, job, 10, "changed", "old")
					from.write(t, job, 10, "deleted", "old")
					from.write(t, job, 10, "created", "")
					from.write(t, job, 10, "clock set back", "old")
					to.write(t, job, 20, "changed", "new")
					to.write(t, job, 20, "deleted", "")
					to.write(t, job, 20, "created", "new")
					to.write(t, job, 20, "clock set back", "replaced")
					to.write(t, job, 5, "clock set back", "new")
					must(t, job.Restart(job.Options()))
					job.Stall(slow.topic, slow.partition, true)
					must(t, job.Commit(t.Context()))
					must(t, job.Restart(job.Options()))
					job.Stall(slow.topic, slow.partition, false)
					expectNewRows(t, job, "changed", "created", "clock set back")
				})
			}
		}
	}
}

func TestTheBacklogOfAFormerPartitionReplacesNoRestoredRow(t *testing.T) {
	job := start(t, lookupIn("topic: p", ""), 1, topology.Partitions{"p": 2})
	topicPartition{"p", 1}.write(t, job, 20, "k", "new")
	topicPartition{"p", 1}.write(t, job, 20, "tie", "old")
	must(t, job.Commit(t.Context()))
	must(t, job.Restart(job.Options()))
	topicPartition{"p", 0}.write(t, job, 10, "k", "old")
	topicPartition{"p", 0}.write(t, job, 20, "tie", "new")
	expectNewRows(t, job, "k", "tie")
}

func TestATableThatGetsTimeIgnoresTheStoredKafkaTimestamps(t *testing.T) {
	job := start(t, lookupIn("topic: p", ""), 1, topology.Partitions{"p": 2})
	topicPartition{"p", 1}.write(t, job, 20, "k", "old")
	must(t, job.Commit(t.Context()))
	o := job.Options()
	o.Graph = compile(t, lookupIn("topic: p, time: {from: 'len(v)', disorder: 5s}", ""))
	must(t, job.Restart(o))
	topicPartition{"p", 0}.write(t, job, 30, "k", "new")
	expectNewRows(t, job, "k")
}
