package nexmark

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/guard"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// BenchmarkStatelessSteps measures the CPU time per bid of the steps before a query's first keyed
// operator, without Kafka. These steps read JSON, evaluate expressions and write JSON.
func BenchmarkStatelessSteps(b *testing.B) {
	var bids []record.Record
	for r := range Generate(Options{Seed: 1, Events: 5000, Rate: 10_000, Partitions: 1}).Records(BidsTopic) {
		bids = append(bids, record.Record{Key: r.Key, Value: r.Value, Timestamp: r.Time})
	}
	for _, name := range []string{"q0", "q1", "q2", "q14", "q17", "q21", "q22"} {
		b.Run(name, func(b *testing.B) {
			steps := statelessSteps(b, name)
			var batch record.Batch
			start := guard.Processor()
			for b.Loop() {
				for records := range slices.Chunk(bids, 512) {
					batch.Reset()
					batch.Records = append(batch.Records, records...)
					for _, step := range steps {
						if err := step.Process(&batch); err != nil {
							b.Fatal(err)
						}
					}
				}
			}
			b.ReportMetric(float64(guard.Processor()-start)/float64(b.N*len(bids)), "cpu-ns/bid")
		})
	}
}

func statelessSteps(b *testing.B, query string) (steps []verb.Operator) {
	c, err := config.Load(config.Options{File: "../../examples/nexmark/" + query + ".yaml"})
	if err != nil {
		b.Fatal(err)
	}
	plan, err := topology.NewPlan(c.Graph, topology.Partitions{BidsTopic: 1, ResultsTopic: 1}, 1)
	if err != nil {
		b.Fatal(err)
	}
	for _, s := range plan.Steps {
		if s.Keyed {
			break
		}
		step, err := s.New(topology.OperatorContext{
			Groups: plan.Groups, Reject: func(_ *record.Record, cause error) error { return cause },
		})
		if err != nil {
			b.Fatal(err)
		}
		steps = append(steps, step)
	}
	return steps
}
