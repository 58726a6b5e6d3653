//go:build bench

package nexmark

import (
	"fmt"
	"iter"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/bench/driver"
	"github.com/weirstream/weir/tests/nexmark"
)

// rig is a broker that holds the events.
type rig struct {
	*driver.Rig
	setup  setup
	events *nexmark.Events
}

func TestNexmark(t *testing.T) {
	r := newRig(t, readSetup(t))
	names := driver.Chosen("SYSTEMS", "weir-sql,weir,flink-heap,flink-rocksdb")
	systems := r.Systems(t, names, "weir", sqlSystem)
	all := results{driver.LoadResults(t, r.setup.name())}

	for _, q := range queries() {
		isNeedless := func(name string) bool { return name == driver.FlinkRocksDB && stateless(q) }
		want := sync.OnceValue(func() nexmark.Rows { return q.Expected(r.events) })
		all.TakeTurns(t, q.Name, slices.DeleteFunc(slices.Clone(names), isNeedless),
			func(t *testing.T, name string) driver.Result {
				s := systems[name]
				if flink, ok := s.(*driver.Flink); ok && flink.Cold() {
					r.WarmUp(t, s, r.workload(t, s, name, nexmark.Queries()[17], nil), driver.Patience)
				}
				return r.Measure(t, s, r.workload(t, s, name, q, want()))
			})
		all.WriteFile(t, ".md", all.tables())
		all.WriteFile(t, ".svg", all.plot())
	}
	fmt.Print(all.tables())
}

func queries() []nexmark.Query {
	return slices.DeleteFunc(nexmark.Queries(), func(q nexmark.Query) bool {
		return os.Getenv("Q") != "" && !slices.Contains(driver.Chosen("Q", ""), q.Name[1:])
	})
}

func newRig(t *testing.T, s setup) *rig {
	r := &rig{
		Rig: driver.NewRig(t, s.Setup), setup: s,
		events: nexmark.Generate(nexmark.Options{
			Seed: 1, Events: s.Events, Rate: 10_000, Partitions: driver.Partitions, Disorder: int64(s.disorder),
		}),
	}
	for _, topic := range []string{nexmark.PersonsTopic, nexmark.AuctionsTopic, nexmark.BidsTopic, nexmark.LabelsTopic} {
		r.Write(t, topic, codecs[s.compression], func(yield func(record.Record) bool) {
			for e := range r.events.Records(topic) {
				if !yield(record.Record{Partition: e.Partition, Key: e.Key, Value: e.Value, Timestamp: e.Time}) {
					return
				}
			}
		})
	}
	return r
}

// workload returns q in the form for s, whose name is system.
func (r *rig) workload(
	t *testing.T, s driver.System, system string, q nexmark.Query, want nexmark.Rows,
) driver.Workload {
	w := driver.Workload{Name: q.Name, Events: r.eventsOf(q)}
	form := q.InSQL()
	switch driver.KindOf(system) {
	case "weir":
		form = q
		w.Program = func(name string) driver.Program { return pipeline(t, s.(*driver.Weir), form, name) }
	case sqlSystem:
		w.Program = func(name string) driver.Program { return r.weirScript(t, form, name).program() }
	default:
		w.Program = func(name string) driver.Program { return r.flinkScript(t, form, name).program() }
	}

	check := func(output iter.Seq2[[]byte, []byte]) error {
		result := form.NewResult()
		for key, value := range output {
			result.Add(key, value)
		}
		got, err := result.Rows()
		must(t, err)
		return want.Diff(got)
	}
	w.Outputs = []driver.Output{{Check: check}}
	return w
}

// eventsOf counts the persons, auctions and bids that a query reads.
func (r *rig) eventsOf(q nexmark.Query) (n int) {
	sizes := map[string]int{
		nexmark.PersonsTopic: len(r.events.Persons), nexmark.AuctionsTopic: len(r.events.Auctions),
		nexmark.BidsTopic: len(r.events.Bids),
	}
	for _, topic := range q.Inputs {
		n += sizes[topic]
	}
	return n
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
