package nexmark

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// TestQueries runs every pipeline without Kafka, with checkpoints, crashes and changes of the
// parallelism, and in each form of its state. SEED and EVENTS choose another input.
func TestQueries(t *testing.T) { checkQueries(t, Queries(), runWithCrashes) }

func checkQueries(t *testing.T, queries []Query, run func(*testing.T, Query, *Events, bool, *rand.Rand) *offline.Job) {
	seed, n := testrun.Number(t, "SEED", 1), int(testrun.Number(t, "EVENTS", 6000))
	events := Generate(Options{Seed: seed, Events: n, Rate: min(n/60, 10_000), Partitions: 3, Disorder: MaxDisorder})
	for i, q := range queries {
		t.Run(q.Name, func(t *testing.T) {
			t.Parallel()
			want := q.Expected(events)
			if len(want) == 0 {
				t.Fatal("the input gives no result to compare")
			}
			for _, firstForms := range []bool{false, true} {
				job, result := run(t, q, events, firstForms, rand.New(rand.NewPCG(seed, uint64(i)))), q.NewResult()
				for _, r := range job.Output(job.Options().Graph.Sinks[0].Topic) {
					result.Add(r.Key, r.Value)
				}
				got, err := result.Rows()
				must(t, err)
				must(t, want.Diff(got))
				if len(job.Shortcuts()) == 0 {
					break
				}
			}
		})
	}
}

func runWithCrashes(t *testing.T, q Query, events *Events, firstForms bool, random *rand.Rand) *offline.Job {
	c, err := config.Load(config.Options{File: "../../examples/nexmark/" + q.Name + ".yaml"})
	must(t, err)
	for _, w := range c.Warnings {
		t.Error(w)
	}
	return runGraph(t, c.Graph, q, events, firstForms, random)
}

func runGraph(
	t *testing.T, graph *topology.Graph, q Query, events *Events, firstForms bool, random *rand.Rand,
) *offline.Job {
	o := offline.Options{
		Graph: graph, Partitions: topology.Partitions{}, Start: time.UnixMilli(start).AddDate(0, 0, 1),
		Random: random, Groups: 6,
	}
	o.FirstForms = firstForms
	for _, topic := range q.Inputs {
		o.Partitions[topic] = events.Partitions
	}
	job, err := offline.Start(o)
	must(t, err)
	for _, topic := range q.Inputs {
		for r := range events.Records(topic) {
			_, err := job.Append(topic, record.Record{Partition: r.Partition, Key: r.Key, Value: r.Value, Timestamp: r.Time})
			must(t, err)
		}
	}
	for range 4 {
		o.Subtasks, o.Unaligned = 1+random.IntN(3), random.IntN(2) == 0
		must(t, job.Restart(o))
		must(t, job.Step(t.Context(), 100))
		must(t, job.Checkpoint(t.Context()))
		must(t, job.Step(t.Context(), 20))
	}
	must(t, job.Commit(t.Context()))
	return job
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestGeneratorRepeatsAndKeepsTheProportions(t *testing.T) {
	o := Options{Seed: 7, Events: 5000, Rate: 10_000, Partitions: 4}
	e := Generate(o)
	if got := []int{len(e.Persons), len(e.Auctions), len(e.Bids)}; !slices.Equal(got, []int{104, 304, 4604}) {
		t.Errorf("persons, auctions and bids: %v", got)
	}
	if !reflect.DeepEqual(e, Generate(o)) {
		t.Error("one seed gave two inputs")
	}
	o.Seed++
	if reflect.DeepEqual(e, Generate(o)) {
		t.Error("two seeds gave one input")
	}
	for _, topic := range []string{PersonsTopic, AuctionsTopic, BidsTopic} {
		last := make([]int64, o.Partitions)
		for r := range e.Records(topic) {
			last[r.Partition] = r.Time
		}
		if slices.Min(last) != e.watermark+disorder {
			t.Errorf("the partitions of %s end at %v, and some lack the closing event", topic, last)
		}
	}
}

func TestDisorderIsBoundedAndKeepsTheOrderOfEachKey(t *testing.T) {
	e := Generate(Options{Seed: 7, Events: 5000, Rate: 500, Partitions: 1, Disorder: 2000})
	var newest int64
	overtaken, last := 0, map[string]int64{}
	for r := range e.Records(BidsTopic) {
		if r.Time < newest-2000 || r.Time < last[string(r.Key)] {
			t.Fatalf("a bid at %d follows one at %d, and one of its key at %d", r.Time, newest, last[string(r.Key)])
		}
		if r.Time < newest {
			overtaken++
		}
		newest, last[string(r.Key)] = max(newest, r.Time), r.Time
	}
	if overtaken < len(e.Bids)/2 {
		t.Errorf("only %d of %d bids are out of order", overtaken, len(e.Bids))
	}
}

func TestDiffSeesLossAndRepetition(t *testing.T) {
	want := Rows{"a": 2, "b": 1}
	for _, got := range []Rows{{"a": 1, "b": 1}, {"a": 3, "b": 1}, {"a": 2}, {"a": 2, "b": 1, "c": 1}} {
		if want.Diff(got) == nil {
			t.Errorf("%v passed for %v", got, want)
		}
	}
}

func TestLongRowsDifferByTheirEnd(t *testing.T) {
	long := strings.Repeat("x", 1000)
	if a, b := rowOf([]any{long, 1}), rowOf([]any{long, 2}); a == b || len(a) > 2*shownBytes {
		t.Errorf("the rows are %q and %q, want them short and different", a, b)
	}
}
