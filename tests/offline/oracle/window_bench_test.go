package oracle

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

const windowBenchGroups = 128

// windowBenchOperator returns a count with the given keys, on a real state store.
func windowBenchOperator(b *testing.B, keys string) (verb.Operator, *statestore.Store) {
	source := ", time: {disorder: 0s}, on_late: drop"
	if keys == "" {
		source = ""
	}
	plan := start(b, fmt.Sprintf(`
sources:
  a: {topic: a, format: raw%s}
operators:
  w: {from: a, key: key, aggregate: {n: count()}%s}
sinks:
  out: {from: w, topic: out}
`, source, keys), 1, nil).Plan()
	steps := plan.Steps
	store, err := statestore.Open(b.Context(), statestore.Options{
		Backend: statestore.Memory, Groups: windowBenchGroups, Operator: "w", Run: "bench",
	}, nil, nil, nil)
	must(b, err)
	b.Cleanup(func() { must(b, store.Close()) })
	refuse := func(_ *record.Record, cause error) error { return cause }
	operator, err := steps[slices.IndexFunc(steps, func(s topology.Step) bool { return s.Name == "w" })].New(
		topology.OperatorContext{
			Groups: windowBenchGroups, Owns: func(record.KeyGroup) bool { return true }, Now: time.Now, Reject: refuse,
			Late: refuse, Sources: []string{"a"},
			State: func(name string) (verb.Table, error) { return store.Table(name) },
		})
	must(b, err)
	return operator, store
}

// BenchmarkWindow compares the operators alone, without sources and sinks. One operation is one
// record. Each key has about 100 records in each second of event time.
func BenchmarkWindow(b *testing.B) {
	for _, keys := range []int{100, 10_000} {
		for _, c := range [][2]string{
			{"running", ""}, {"tumbling", ", window: {size: 1s}"}, {"hopping", ", window: {size: 60s, every: 1s}"},
		} {
			b.Run(fmt.Sprint(c[0], "/keys=", keys), func(b *testing.B) { windowBench(b, c[1], keys, 100) })
		}
	}
}

// BenchmarkSparseHopping has two records for each key and pane.
func BenchmarkSparseHopping(b *testing.B) {
	windowBench(b, ", window: {size: 60s, every: 1s}", 3000, 2)
}

func windowBench(b *testing.B, window string, keys, perSecond int) {
	const batchSize, checkpointEvery = 500, 500_000
	operator, store := windowBenchOperator(b, window)
	random, input := rand.New(rand.NewPCG(1, 2)), make([]record.Record, 100*batchSize)
	for i := range input {
		key := fmt.Append(nil, "user-", random.IntN(keys))
		input[i] = record.Record{Key: key, Value: key, Group: record.GroupOf(key, windowBenchGroups)}
	}
	timed, _ := operator.(verb.Timed)
	var batch record.Batch
	b.ReportAllocs()
	b.ResetTimer()
	for n := 0; n < b.N; n += batchSize {
		now := wallClock.UnixMilli() + int64(n*1000/perSecond/keys)
		batch.Reset()
		batch.Records = append(batch.Records, input[n%len(input):][:batchSize]...)
		for i := range batch.Records {
			batch.Records[i].Timestamp = now
		}
		err := operator.Process(&batch)
		for more := timed != nil; more && err == nil; {
			batch.Reset()
			var progress verb.Progress
			progress, err = timed.Advance(record.Watermark{Time: now}, &batch)
			more = progress.More
		}
		if err = cmp.Or(err, store.Tidy()); err != nil {
			b.Fatal(err)
		}
		if n%checkpointEvery == 0 {
			windowBenchCheckpoint(b, operator, store, record.CheckpointID(1+n/checkpointEvery))
		}
	}
}

func windowBenchCheckpoint(b *testing.B, operator verb.Operator, store *statestore.Store, n record.CheckpointID) {
	_, err := operator.Barrier(n, new(record.Batch))
	must(b, err)
	_, err = store.Freeze(n).Persist(b.Context(), nil)
	must(b, err)
}
