package operators

import (
	"context"
	"fmt"
	"testing"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/tests/bench/synthetic"
	"github.com/weirstream/weir/tests/guard"
	"github.com/weirstream/weir/topology"
)

const (
	batchRecords = 512
	// perSecond is the number of records that a source has in one second of event time.
	perSecond = 1024
	// turnRecords is the number of records in a turn, and in a window. All turns thus do the same work.
	turnRecords = 8 * perSecond
	timed       = "time: {disorder: 1s, idle: never}, on_late: fail"
)

// input returns records that use each of n keys in turn. n must be a power of two.
func input(n int64) synthetic.Input {
	keys, payload := make([][]byte, n), make([]byte, len(value{}))
	for i := range keys {
		keys[i] = fmt.Appendf(nil, "key-%06d", i)
	}
	return func(r *record.Record) {
		r.Key, r.Value, r.Timestamp = keys[r.Offset*7919&(n-1)], payload, synthetic.Start+r.Offset*1000/perSecond
	}
}

// job is one subtask that the benchmark's goroutine drives.
type job struct {
	*synthetic.Subtask
	b *testing.B
	// triggered and completed are the last checkpoints that were started and acknowledged.
	triggered, completed record.CheckpointID
}

func start(b *testing.B, pipeline string, in synthetic.Input) *job {
	return startGraph(b, synthetic.Load(b, pipeline).Graph, in)
}

func startGraph(b *testing.B, graph *topology.Graph, in synthetic.Input) *job {
	plan, err := topology.NewPlan(graph, topology.Partitions{"left": 1, "right": 1, "out": 1}, 1)
	if err != nil {
		b.Fatal(err)
	}
	j := &job{b: b}
	j.Subtask = synthetic.New(b, synthetic.Options{
		Plan: plan, Input: in, Waker: task.NewWaker(),
		Mesh: exchange.NewMesh(exchange.MeshOptions{Edges: len(plan.Edges), Subtasks: 1, Limit: 1 << 20, Wake: func(int) {}}),
		Report: func(_ context.Context, r task.Report) error {
			if r.Acknowledges() {
				j.completed = r.Checkpoint
			}
			return nil
		},
	})
	return j
}

// turn processes turnRecords records and takes a checkpoint.
func (j *job) turn() {
	j.Offer(turnRecords/batchRecords, batchRecords)
	j.settle()
	j.triggered++
	j.Trigger(record.Barrier{Checkpoint: j.triggered, Attempt: 1})
	j.settle()
	if j.completed != j.triggered {
		j.b.Fatalf("checkpoint %d did not complete", j.triggered)
	}
}

func (j *job) settle() {
	for worked := true; worked; {
		var err error
		if worked, err = task.Drive(j.Subtask.Subtask).Turn(j.b.Context()); err != nil {
			j.b.Fatal(err)
		}
	}
}

// expect fails unless the job has written the results of the limit, except for at most pending
// results that wait for the watermark.
func (j *job) expect(want, pending int64) {
	if got := j.Results(); got == 0 || got > want || got < want-pending {
		j.b.Errorf("the job has %d results, and the limit %d", got, want)
	}
}

// BenchmarkGuardWindow counts 512 keys in tumbling windows, with 16 records per key and window.
func BenchmarkGuardWindow(b *testing.B) {
	const keys = 512
	in := input(keys)
	j := start(b, "sources: {in: {topic: left, "+timed+"}}\n"+
		"operators: {counts: {from: in, key: key, window: {size: 8s}, aggregate: {n: count()}}}\n"+
		"sinks: {out: {from: counts, topic: out}}", in)
	limit := &plainWindow{size: 8000, counts: map[key]int64{}}
	var r record.Record
	guard.CheckTurns(b, turnRecords, 18, func() {
		for range turnRecords {
			in(&r)
			limit.add(&r)
			r.Offset++
		}
	}, j.turn)
	j.expect(limit.results, keys)
}

// BenchmarkGuardJoin joins two streams within one second. Each record has one match.
func BenchmarkGuardJoin(b *testing.B) {
	in := input(4 * perSecond)
	j := start(b, "sources: {a: {topic: left, "+timed+"}, b: {topic: right, "+timed+"}}\n"+
		"operators: {pairs: {from: a, key: key, join: {with: b, key: key, between: [-1s, 1s], select: {id: left.key}}}}\n"+
		"sinks: {out: {from: pairs, topic: out}}", in)
	limit := &plainJoin{within: 1000, waiting: [2]map[key]value{{}, {}}}
	var r record.Record
	guard.CheckTurns(b, turnRecords, 48, func() {
		for range turnRecords / 2 {
			in(&r)
			limit.add(0, &r)
			limit.add(1, &r)
			r.Offset++
		}
	}, j.turn)
	j.expect(limit.results, 2*perSecond)
}
