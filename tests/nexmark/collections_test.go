package nexmark

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/guard"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// BenchmarkCollections measures the CPU time per event of the queries with interval joins, distinct
// values, top and hopping windows. It runs their steps on state stores, without Kafka.
func BenchmarkCollections(b *testing.B) {
	const events = 300_000
	input := Generate(Options{Seed: 1, Events: events, Rate: 10_000, Partitions: 1, Disorder: MaxDisorder})
	topics := map[string][]record.Record{}
	for _, topic := range []string{PersonsTopic, AuctionsTopic, BidsTopic} {
		for r := range input.Records(topic) {
			topics[topic] = append(topics[topic], record.Record{
				Key: r.Key, Value: r.Value, Timestamp: r.Time, Group: record.NoGroup, Offset: int64(len(topics[topic])),
			})
		}
	}
	run := func(name string, load func() (*config.Config, error)) {
		b.Run(name, func(b *testing.B) {
			c, err := load()
			if err != nil {
				b.Fatal(err)
			}
			began := guard.Processor()
			for b.Loop() {
				newStepRunner(b, c.Graph).run(topics)
			}
			b.ReportMetric(float64(guard.Processor()-began)/float64(b.N*events), "cpu-ns/event")
		})
	}
	for _, name := range []string{"q5", "q6", "q7", "q8", "q9", "q15", "q16", "q19", "q20"} {
		run(name, func() (*config.Config, error) {
			return config.Load(config.Options{File: "../../examples/nexmark/" + name + ".yaml"})
		})
	}
	for _, c := range [][2]string{
		{"sparse", `key: price, window: {size: 10s, every: 2s}, aggregate: {n: count()}`},
		{"expiring", `key: auction, join: {with: auctions, key: id, between: [-2s, 2s], select: {n: left.price}}`},
		{"hot", `key: '"a"', join: {with: auctions, key: '"b"', between: [-8s, 8s], select: {n: left.price}}`},
	} {
		run(c[0], func() (*config.Config, error) {
			return config.Parse("pipeline.yaml", []byte(oneOperator+"operators: {o: {from: bids, "+c[1]+"}}"), nil)
		})
	}
}

const oneOperator = `
version: 1
job: one
checkpoint: {store: "file:///checkpoints"}
sources:
  bids: {topic: nexmark-bids, format: json, time: {disorder: 4s}, on_late: drop}
  auctions: {topic: nexmark-auctions, format: json, time: {disorder: 4s}, on_late: drop}
sinks: {out: {from: [o, auctions], topic: nexmark-results}}
`

// stepRunner runs a plan with one subtask, and discards the results.
type stepRunner struct {
	b         *testing.B
	plan      *topology.Plan
	operators []verb.Operator
	// batches has the batch of each step.
	batches []record.Batch
	stores  []*statestore.Store
}

func (s *stepRunner) must(err error) {
	if err != nil {
		s.b.Fatal(err)
	}
}

func newStepRunner(b *testing.B, g *topology.Graph) *stepRunner {
	partitions := topology.Partitions{PersonsTopic: 1, AuctionsTopic: 1, BidsTopic: 1, ResultsTopic: 1}
	plan, err := topology.NewPlan(g, partitions, 1)
	s := &stepRunner{b: b, plan: plan}
	s.must(err)
	refuse := func(_ *record.Record, cause error) error { return cause }
	ctx := topology.OperatorContext{
		Groups: plan.Groups, Owns: func(record.KeyGroup) bool { return true }, Reject: refuse, Late: refuse,
		Now: func() time.Time { return time.UnixMilli(start).AddDate(0, 0, 1) }, Stamp: func(*record.Record, bool) {},
	}
	for _, source := range plan.Sources {
		ctx.Sources = append(ctx.Sources, source.Name)
	}
	for _, step := range plan.Steps {
		o := statestore.Options{Dir: b.TempDir(), CacheBytes: 1 << 30, Groups: plan.Groups, Operator: step.Name, Run: "bench"}
		store, err := statestore.Open(b.Context(), o, nil, nil, nil)
		s.must(err)
		ctx.State = func(name string) (verb.Table, error) { return store.Table(name) }
		operator, err := step.New(ctx)
		s.must(err)
		s.operators, s.stores = append(s.operators, operator), append(s.stores, store)
	}
	s.batches = make([]record.Batch, len(plan.Steps))
	return s
}

// run passes the records of the topics through the plan, with three checkpoints.
func (s *stepRunner) run(topics map[string][]record.Record) {
	const rounds, checkpointEvery = 600, 200
	newest := make([]int64, len(s.plan.Sources))
	for round := 1; round <= rounds; round++ {
		for i, source := range s.plan.Sources {
			all := topics[source.Topic]
			records := all[len(all)*(round-1)/rounds : len(all)*round/rounds]
			for j := range records {
				records[j].Source, newest[i] = int32(i), max(newest[i], records[j].Timestamp)
			}
			s.send(source.Out, records)
		}
		for i := range s.operators {
			s.advance(i, slices.Min(newest)-disorder)
			s.must(s.stores[i].Tidy())
			if round%checkpointEvery == 0 {
				s.checkpoint(i, record.CheckpointID(round/checkpointEvery))
			}
		}
	}
	for _, store := range s.stores {
		s.must(store.Close())
	}
}

func (s *stepRunner) send(targets []topology.Target, records []record.Record) {
	for _, t := range targets {
		if t.Kind == topology.ToEdge {
			s.send(s.plan.Edges[t.Index].Out, records)
		} else if t.Kind == topology.ToStep && len(records) > 0 {
			s.drain(t.Index, func(b *record.Batch) (bool, error) {
				b.Records = append(b.Records, records...)
				return false, s.operators[t.Index].Process(b)
			})
		}
	}
}

// drain calls f until it has no more results, and passes the results on as those of step i.
func (s *stepRunner) drain(i int, f func(*record.Batch) (more bool, err error)) {
	for more := true; more; {
		var err error
		s.batches[i].Reset()
		more, err = f(&s.batches[i])
		s.must(err)
		s.send(s.plan.Steps[i].Out, s.batches[i].Records)
	}
}

func (s *stepRunner) advance(i int, watermark int64) {
	if timed, ok := s.operators[i].(verb.Timed); ok && s.plan.Steps[i].Timed {
		s.drain(i, func(b *record.Batch) (bool, error) {
			p, err := timed.Advance(record.Watermark{Time: watermark}, b)
			return p.More, err
		})
	}
}

func (s *stepRunner) checkpoint(i int, n record.CheckpointID) {
	s.drain(i, func(b *record.Batch) (bool, error) { return s.operators[i].Barrier(n, b) })
	_, err := s.stores[i].Freeze(n).Persist(s.b.Context(), noUploads{})
	s.must(err)
}

// noUploads is a checkpoint store that keeps nothing.
type noUploads struct{}

func (noUploads) Upload(_ context.Context, name, _ string) (record.Blob, error) {
	return record.Blob{Name: name}, nil
}
