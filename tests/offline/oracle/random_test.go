package oracle

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Operators that are right alone can be wrong together. WEIR_SEEDS=2000 runs the long form.
func TestRandomPipelinesAgreeWithTheReference(t *testing.T) {
	forSeeds(t, 60, func(t *testing.T, random *rand.Rand) {
		p := newRandomPipeline(random)
		run := randomRun{
			pipeline: p, events: randomEvents(random, p.sources()), schedule: random.Uint64(), crashes: random.IntN(3) == 0,
		}
		if run.difference(t) == "" {
			return
		}
		run.shrink(t)
		var input strings.Builder
		for _, e := range run.events {
			fmt.Fprintf(&input, "  %s, partition %d, key %s: %s\n", e.source, e.partition, e.key, e.value())
		}
		_, seed, _ := strings.Cut(t.Name(), "=")
		t.Fatalf("%s\n\n%s\ninput, with crashes: %t\n%s\nWEIR_SEED=%s repeats this",
			run.difference(t), p, run.crashes, &input, seed)
	})
}

// randomEvents returns the input of the sources. About a third of the records share their time with
// the one before. Some are late, have a null, lack their time, or are tombstones.
func randomEvents(random *rand.Rand, sources []*randomNode) (events []event) {
	for _, n := range sources {
		events = append(events, generate(random, stream{
			source: n.name, partitions: 1 + random.IntN(3), count: 24, start: 1e4, step: 2,
			disorder: randomDisorder / 100, keys: 4,
			table: n.table || random.IntN(3) == 0, // which gives a stream tombstones
			fields: func(random *rand.Rand, value map[string]any) {
				value["t"], value["v"], value["g"] = 100*value["t"].(int64), random.IntN(8), random.IntN(4)
				if i := random.IntN(30); i < 5 {
					value[[]string{"g", "g", "v", "v", "t"}[i]] = nil
				}
			},
		})...)
		dateDeletes(events, n.name, 100)
	}
	for i := range events { // the keys are the values of g, so that joins find matches
		events[i].key = strings.TrimPrefix(events[i].key, "k")
	}
	return withoutEarlyTombstones(events)
}

// withoutEarlyTombstones removes the tombstones before the first time of their partition, which would
// take the wall clock for their time.
func withoutEarlyTombstones(events []event) []event {
	timed := map[string]bool{}
	return slices.DeleteFunc(events, func(e event) bool {
		partition := fmt.Sprint(e.source, e.partition)
		timed[partition] = timed[partition] || e.fields["t"] != nil
		return e.fields == nil && !timed[partition]
	})
}

// randomRun is a pipeline with an input and a way to run it.
type randomRun struct {
	pipeline *randomPipeline
	events   []event
	// schedule seeds the parallelism, the order of the subtasks' turns, and the crashes.
	schedule uint64
	crashes  bool
}

// trial turns the failure of a helper into a panic, so that a run can be tried again with less input.
type trial struct{ testing.TB }

func (trial) Log(...any)                        {}
func (trial) Fatal(args ...any)                 { panic(fmt.Sprint(args...)) }
func (trial) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

// difference describes the first way in which the job departs from the reference, and is empty for none.
func (r *randomRun) difference(parent testing.TB) (found string) {
	defer func() {
		if failure := recover(); failure != nil {
			found = fmt.Sprint(failure)
		}
	}()
	t := trial{parent}
	job, want := r.run(t), r.pipeline.expected(r.events)
	r.pipeline.checkSinks(t, job, want)
	checkRejections(t, job, want)
	return ""
}

// normalized sorts the results whose order is not promised.
func (n *randomNode) normalized(results rows) rows {
	slices.Sort(results[""])
	if !n.ordered { // records without a key have no order
		return results.sorted()
	}
	return results
}

// written returns the results that the reference has for each node with a sink.
func (p *randomPipeline) written(m *reference) map[string]rows {
	sinks := map[string]rows{}
	for _, n := range p.nodes {
		if !n.sink {
			continue
		}
		results := rows{}
		for _, it := range m.streams[n.name] {
			results[it.key] = append(results[it.key], describeRecord(it.value, it.time))
		}
		sinks[n.name] = n.normalized(results)
	}
	return sinks
}

func (p *randomPipeline) checkSinks(t testing.TB, job *offline.Job, want *reference) {
	wanted := p.written(want)
	for _, n := range p.nodes {
		if !n.sink {
			continue
		}
		got := rows{}
		for _, result := range job.Output(n.topic()) {
			got[string(result.Key)] = append(got[string(result.Key)], describeRecord(decodeValue(t, &result), result.Timestamp))
		}
		expect(t, n.name, n.normalized(got), wanted[n.name])
	}
}

func checkRejections(t testing.TB, job *offline.Job, want *reference) {
	dead := rejectedBy(t, job, "dead")
	for operator, retracted := range want.retracted {
		for _, row := range retracted {
			if occurrences(dead[operator], row) < occurrences(want.dead[operator], row) {
				dead[operator] = append(dead[operator], row)
			}
		}
	}
	expect(t, "dead letters", dead.sorted(), want.dead.sorted())
	expect(t, "late records", rejectedBy(t, job, "late"), want.late.sorted())
}

func (r *randomRun) run(t testing.TB) *offline.Job {
	random := rand.New(rand.NewPCG(r.schedule, 0))
	if r.crashes {
		isFixed := func(e event) bool { return e.source == "fixed" }
		first := slices.DeleteFunc(slices.Clone(r.events), func(e event) bool { return !isFixed(e) })
		return runWithFaults(t, random, r.pipeline.String(), first, slices.DeleteFunc(slices.Clone(r.events), isFixed))
	}
	o := offline.Options{
		Graph: compile(t, r.pipeline.String()), Partitions: topology.Partitions{}, Start: wallClock, Random: random,
		Subtasks: 1 + random.IntN(4),
	}
	for _, e := range r.events {
		o.Partitions[e.source] = max(o.Partitions[e.source], e.partition+1)
	}
	job, err := offline.Start(o)
	must(t, err)
	send(t, job, r.events...)
	job.End()
	must(t, job.Commit(t.Context()))
	return job
}

// shrink removes the crashes and as many events as it can, while the run still fails.
func (r *randomRun) shrink(t testing.TB) {
	try := func(smaller randomRun) bool {
		fails := smaller.difference(t) != ""
		if fails {
			*r = smaller
		}
		return fails
	}
	try(randomRun{r.pipeline, r.events, r.schedule, false})
	for size := len(r.events); size > 0; size /= 2 {
		for i := 0; i+size <= len(r.events); {
			fewer := withoutEarlyTombstones(slices.Delete(slices.Clone(r.events), i, i+size))
			if !try(randomRun{r.pipeline, fewer, r.schedule, r.crashes}) {
				i += size
			}
		}
	}
}

func decodeValue(t testing.TB, r *record.Record) (value object) {
	if r.Value != nil {
		d := json.NewDecoder(bytes.NewReader(r.Value))
		d.UseNumber()
		must(t, d.Decode(&value))
	}
	return value
}

func occurrences(list []string, row string) int {
	return len(slices.DeleteFunc(slices.Clone(list), func(other string) bool { return other != row }))
}

// isAmong reports whether rejections of the reference include a dead letter.
func isAmong(t testing.TB, letter *record.Record, rejections rows) bool {
	operator, _, _ := strings.Cut(headerOf(letter, "weir.operator"), ".")
	row, err := json.Marshal(identifying(decodeValue(t, letter)))
	must(t, err)
	return slices.Contains(rejections[operator], string(row))
}

// rejectedBy returns the records of a dead-letter topic by the source or operator that rejected them.
func rejectedBy(t testing.TB, job *offline.Job, topic string) rows {
	rejected := rows{}
	for _, r := range job.Output(topic) {
		operator, _, _ := strings.Cut(headerOf(&r, "weir.operator"), ".")
		rejected.add(operator, identifying(decodeValue(t, &r)))
	}
	return rejected.sorted()
}
