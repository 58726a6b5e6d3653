package deliver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

const tablePartitions = 3

// memoryTable is a database that keeps its rows after each transaction. It refuses the value "bad".
type memoryTable struct {
	mu      sync.Mutex
	rows    map[string]string
	commits []map[string]string
	isDown  bool
}

func (*memoryTable) Writer(int32) destination.Writer       { return cursorAt(0) }
func (*memoryTable) Close()                                {}
func (*memoryTable) RereadsUntil(destination.Writer) int64 { return 0 }

func (m *memoryTable) WriteAll(_, _ context.Context, parts []destination.Part, _ bool) (destination.Result, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var result destination.Result
	if m.isDown {
		return result, errors.New("the database is down")
	}
	for _, p := range parts {
		outcome := destination.Outcome{Progress: &destination.Progress{Cursor: p.Next}}
		for _, r := range p.Records {
			if string(r.Value) == "bad" {
				outcome.Progress.Cursor.Offset = r.Offset
				outcome.Err = &destination.Error{Cause: errors.New("refused"), Refused: true}
				break
			}
			m.rows[string(r.Key)] = string(r.Value)
			outcome.Progress.Taken++
		}
		result.Outcomes = append(result.Outcomes, outcome)
	}
	m.commits = append(m.commits, maps.Clone(m.rows))
	return result, nil
}

func (*memoryTable) Net(_ context.Context, records []record.Record) (kept []record.Record, _ error) {
	last := map[string]int64{}
	for _, r := range records {
		last[string(r.Key)] = r.Offset
	}
	isReplaced := func(r record.Record) bool { return last[string(r.Key)] != r.Offset }
	return slices.DeleteFunc(slices.Clone(records), isReplaced), nil
}

func (m *memoryTable) setDown(isDown bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.isDown = isDown
}

func (m *memoryTable) now() (rows map[string]string, commits []map[string]string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.rows), slices.Clone(m.commits)
}

// tableJob plays the job and its coordinator for the reader of a memoryTable.
type tableJob struct {
	t        *testing.T
	kafka    *kafkatest.FakeCluster
	producer *kafkatest.Txn
	random   *rand.Rand
	group    *Group
	db       *memoryTable
	n        record.CheckpointID
	cuts     checkpoint.Cuts
	// rows is the result of all committed records, and settled has it for each settled checkpoint.
	rows    map[string]string
	settled []map[string]string
	// split has an element after a notice.
	split chan struct{}
}

func startTableJob(t *testing.T, maxBytes int) *tableJob {
	j := newTableJob(t, maxBytes)
	j.startReader()
	return j
}

func newTableJob(t *testing.T, maxBytes int) *tableJob {
	f := kafkatest.Fake(t)
	f.CreateExactTopic("out", tablePartitions, "cleanup.policy=compact")
	j := &tableJob{
		t: t, kafka: f, producer: f.Transactional("job"), random: rand.New(rand.NewPCG(1, 2)),
		group: &Group{acknowledged: make(chan struct{}, 1)}, db: &memoryTable{rows: map[string]string{}},
		cuts: checkpoint.Cuts{Topic: "out"}, rows: map[string]string{}, split: make(chan struct{}, 1),
	}
	c, err := config.Parse("p.yaml", []byte(`{version: 1, job: j, sources: {in: {topic: in, format: json}},
  sinks: {s: {from: in, topic: out}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	s := &settings.Settings{Logger: slog.New(slog.DiscardHandler)}
	s.Kafka.Network = virtual.NetworkOf(t)
	s.Kafka.Brokers, s.Timeouts.Start = f.Brokers(), time.Minute

	to := upsertingAt(0)
	to.to, to.table = j.db, j.group.newTable(j.db)
	to.table.maxBytes = maxBytes
	r := newReader(s, &c.Graph.Sinks[0], to)
	r.width = tablePartitions
	for _, cursor := range unknownCursors(r.sink, tablePartitions) {
		r.add(cursor)
	}
	j.group.readers = []*reader{r}
	j.group.OnSplit(func(string, int64) { signal(j.split) })
	j.commit(true)
	return j
}

func (j *tableJob) startReader() {
	var running sync.WaitGroup
	j.t.Cleanup(running.Wait)
	running.Go(func() { j.group.readers[0].run(j.t.Context(), j.t.Context()) })
}

// updates returns n new values for some of the given number of keys.
func (j *tableJob) updates(n, keys int) (records []kafkatest.Record) {
	for range n {
		key := j.random.IntN(keys)
		records = append(records, update(int32(key%tablePartitions), fmt.Sprint(key), fmt.Sprint(j.random.Int64())))
	}
	return records
}

func update(partition int32, key, value string) kafkatest.Record {
	return kafkatest.Record{Partition: partition, Key: []byte(key), Value: []byte(value), Time: time.Now()}
}

// commit takes a checkpoint. The reader sees its records a moment before their announcement.
func (j *tableJob) commit(isSettled bool, records ...kafkatest.Record) {
	j.n++
	j.group.Snapshot(j.t.Context(), j.n, 0)
	ends := make([]int64, tablePartitions)
	if last := len(j.cuts.Ends) - 1; last >= 0 {
		copy(ends, j.cuts.Ends[last])
	}
	if len(records) > 0 {
		j.producer.Begin().Write("out", records...).Commit()
	}
	offsets := j.kafka.Offsets("out")
	for _, r := range records {
		ends[r.Partition] = offsets[r.Partition].High - 1 // the offset of the marker
		j.rows[string(r.Key)] = string(r.Value)
	}
	if isSettled {
		j.settled = append(j.settled, maps.Clone(j.rows))
	}
	time.Sleep(time.Duration(j.random.IntN(300)) * time.Millisecond)
	j.cuts = withCheckpoint(j.cuts, ends, !isSettled)
	j.group.SetCuts(j.n, []checkpoint.Cuts{j.cuts})
}

// wantRowsAfter lets some time pass, and compares the table.
func (j *tableJob) wantRowsAfter(d time.Duration, want map[string]string) {
	j.t.Helper()
	time.Sleep(d)
	if got, _ := j.db.now(); !maps.Equal(got, want) {
		j.t.Fatalf("the table has %d rows, want %d:\n%.300s\n%.300s", len(got), len(want), fmt.Sprint(got), fmt.Sprint(want))
	}
}

// wantWhole checks that each transaction has ended at a settled checkpoint.
func (j *tableJob) wantWhole() {
	j.t.Helper()
	_, commits := j.db.now()
	for i, rows := range commits {
		if !slices.ContainsFunc(j.settled, func(settled map[string]string) bool { return maps.Equal(rows, settled) }) {
			j.t.Fatalf("transaction %d of %d has left the rows of no settled checkpoint", i, len(commits))
		}
	}
	j.wantNotice(false)
}

func (j *tableJob) wantNotice(want bool) {
	j.t.Helper()
	if got := len(j.split) > 0; got != want {
		j.t.Errorf("the notice is %t, want %t", got, want)
	}
}

func TestTransactionsEndAtSettledCheckpoints(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := startTableJob(t, 64<<10)
		for n := range 100 {
			j.db.setDown(n >= 30 && n < 70) // the backlog exceeds the memory
			j.commit(j.random.IntN(3) > 0, j.updates(1+j.random.IntN(40), 1000)...)
		}
		j.commit(true, j.updates(1, 1000)...)
		j.wantRowsAfter(maxRetry+time.Second, j.rows)
		j.wantWhole()

		for _, p := range j.group.readers[0].partitions {
			if now := p.progress(); now.cursor.Offset != j.kafka.Offsets("out")[p.number].High || now.problem != nil {
				t.Errorf("partition %d has ended with %+v", p.number, now)
			}
		}
	})
}

func TestACheckpointThatExceedsTheMemory(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := startTableJob(t, 1<<20)
		j.commit(true, j.updates(20_000, 30)...)
		j.wantRowsAfter(10*time.Second, j.rows)
		j.wantWhole()

		j.commit(true, j.updates(20_000, 1<<30)...)
		j.wantRowsAfter(10*time.Second, j.rows)
		j.wantNotice(true)
	})
}

func TestUnsettledCheckpointsDoNotStarveATable(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := startTableJob(t, maxQueuedBytes)
		j.commit(false, j.updates(9, 9)...)
		j.wantRowsAfter(unsettledPatience-time.Second, nil)
		j.wantRowsAfter(2*time.Second, j.rows)
		j.wantNotice(true)
		j.commit(false, j.updates(9, 9)...)
		j.wantRowsAfter(time.Second, j.rows)

		j.commit(true, j.updates(9, 9)...)
		j.commit(false, j.updates(9, 9)...)
		j.wantRowsAfter(10*time.Second, j.settled[1])
	})
}

func TestARecordOfAnotherProducerWaitsForOneCheckpoint(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := startTableJob(t, maxQueuedBytes)
		j.kafka.Produce("out", update(1, "foreign", "1"))
		j.wantRowsAfter(time.Second, nil)
		if len(j.group.acknowledged) == 0 {
			t.Fatal("the reader has not asked for a checkpoint")
		}
		j.commit(true)
		j.wantRowsAfter(time.Second, map[string]string{"foreign": "1"})
		j.wantNotice(false)
	})
}

func TestAnOpenTransactionDelaysOnlyItsPartition(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := startTableJob(t, maxQueuedBytes)
		other := j.kafka.Transactional("other").Begin().Write("out", update(1, "foreign", "1"))
		j.commit(true, update(0, "a", "1"), update(1, "b", "1"))
		j.wantRowsAfter(blockedPatience+2*blockedPoll, map[string]string{"a": "1"})
		j.wantNotice(true)
		j.commit(true, update(0, "a", "2"))
		j.wantRowsAfter(time.Second, map[string]string{"a": "2"})
		other.Abort()
		j.wantRowsAfter(time.Second, j.rows)
	})
}

func TestARefusedRecordBlocksOnlyItsPartition(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := startTableJob(t, 4<<10)
		j.commit(true, update(0, "a", "0"), update(1, "b", "bad"), update(2, "c", "0"))
		for n := range 50 {
			value := fmt.Sprint(n)
			j.commit(true, update(0, "a", value), update(1, "b", value), update(2, "c", value))
			j.wantRowsAfter(time.Second, map[string]string{"a": value, "c": value})
		}
		_, commits := j.db.now()
		if i := slices.IndexFunc(commits, func(rows map[string]string) bool { return rows["a"] != rows["c"] }); i >= 0 {
			t.Errorf("a transaction has left %v", commits[i])
		}
		if p := j.group.readers[0].partition(1).progress().problem; p == nil || p.refused != "out/1/0" || !p.lasts() {
			t.Errorf("the problem of the partition is %+v", p)
		}
		j.wantNotice(false)
	})
}

func TestWhichTablesHaveOneWriter(t *testing.T) {
	const sumsOfLegs = `{version: 1, job: j, sources: {s: {topic: s, format: json}},
		operators: {legs: {from: s, flat_map: legs}, sums: {from: legs, key: k, aggregate: {n: sum(n)}, table: true}},
		sinks: {o: {from: sums, topic: o, postgres: {url: 'postgres://localhost/db', table: sums, key: [k]}}}}`
	for _, c := range []struct {
		name         string
		edit         []string
		transactions int
		// partitions is the number that the first of three subtasks delivers.
		partitions int
		nets       bool
	}{
		{"transient rows", nil, 2, 3, true},
		{"true rows", []string{"from: legs", "from: s", "legs: {from: s, flat_map: legs}, ", ""}, 2, 3, false},
		{"every update", []string{"topic: o", "topic: o, emit: every_update"}, 2, 1, false},
		{"appends", []string{", table: true", "", ", key: [k]", ""}, 2, 1, false},
		{"at least once", []string{"job: j", "job: j, checkpoint: {guarantee: at_least_once}"}, 0, 1, false},
	} {
		parsed, err := config.Parse("p.yaml", []byte(strings.NewReplacer(c.edit...).Replace(sumsOfLegs)), nil)
		if err != nil {
			t.Fatal(c.name, err)
		}
		s := &settings.Settings{Graph: parsed.Graph, Logger: slog.New(slog.DiscardHandler)}
		s.Checkpoint.Transactions = c.transactions

		r := NewGroup(s, nil, nil, topology.Partitions{"o": 3}, 3, []int{0}).readers[0]
		nets := r.table != nil && envOf(s, nil, r.sink).NetChanges
		if len(r.partitions) != c.partitions || nets != c.nets {
			t.Errorf("%s: the subtask has %d partitions, and netting is %t", c.name, len(r.partitions), nets)
		}
	}
}
