package main

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/tests/bench/proc"
)

const (
	// partitions are those of a topic, unless the workload has others.
	partitions = 8
	// A value has valueBytes, where state is large largeBytes.
	valueBytes, largeBytes = 100, 1024
)

// work is what a system does with each record. Programs know it by this name.
type work string

const (
	// copying writes the record.
	copying work = "copy"
	// counting writes the number of records of its key so far.
	counting work = "count"
	// keeping does that too, and keeps the last value of each key.
	keeping work = "keep"
	// rekeying does that twice: by one key that the value has, and then by another.
	rekeying work = "rekey"
	// lastOnly does as counting, but of the numbers of a key between two commits it writes the last one alone.
	lastOnly work = "last"
)

// workload is what all systems do with the same input.
type workload struct {
	work
	// id is how the command line and the results name it. What follows a dash is a variant.
	id, title string
	// records wait in the input topic before a system starts, with keys of 8 bytes below keys.
	records, keys int64
	// skewed keys follow Zipf's law, others are uniform.
	skewed bool
	// paced records do not wait: they come while a system runs, and latency is measured.
	paced bool
	// loading says how many come, where that is not the usual pace.
	loading
	// killed has a process killed while records come, and measures how long results fail to come.
	killed bool
	// full says that each key comes once before any comes again, and that costs count from then on. As many random records as keys bring only 63 % of them.
	full bool
	// grown state is full, and is changed at a pace then.
	grown bool
	// intervals are those between two commits.
	intervals []time.Duration
	// systems are none where the broker itself is measured, or steps of Weir.
	systems []system
	// once is for what takes the peers too long to be done again and again.
	once bool
	// steps are what becomes of the workload when one thing about it is changed, for Weir alone; step says what.
	steps []workload
	step  string
	// width is the number of partitions where it is not the usual one.
	width int
	// sinks are the topics that get all results, in sinks of their own.
	sinks int
	// shared cores are for everything at once, with two subtasks.
	shared bool
	// lz4 compresses input and output.
	lz4 bool
}

// workloads are all that there is.
func workloads() []workload {
	short, long := 100*time.Millisecond, time.Second
	paces := []time.Duration{20 * time.Millisecond, 50 * time.Millisecond, short, 300 * time.Millisecond, long}
	return append([]workload{
		{work: copying, id: "0", title: "the broker alone", records: 40_000_000, keys: 1_000_000},
		{work: copying, id: "1", title: "pass-through", records: 20_000_000, keys: 1_000_000, intervals: []time.Duration{long, short},
			systems: []system{weir, bare, franz, flink, streams, flink.within(256), streams.within(256)}},
		{work: counting, id: "2", title: "count by key, 1M keys", records: 5_000_000, keys: 1_000_000, intervals: []time.Duration{long, short},
			systems: []system{
				weir, bare, plain, flinkMemory, flinkRocks, streamsMemory, streamsRocks,
				flinkMemory.within(512), flinkMemory.within(256), flinkRocks.within(256), streamsMemory.within(256), streamsRocks.within(256), streamsRocks.within(96),
			}},
		{work: counting, id: "2-10m", title: "count by key, 10M keys", records: 10_000_000, keys: 10_000_000, intervals: []time.Duration{long}, once: true,
			systems: []system{weir, plain, flinkMemory.within(5120), flinkMemory.within(1792), flinkRocks, streamsRocks}},
		{work: counting, id: "2-full", title: "count by key, all of 10M keys in the state", records: 50_000_000, keys: 10_000_000, full: true, once: true,
			intervals: []time.Duration{long}, systems: []system{weir, weir.caching(512), flinkMemory.within(5120), flinkMemory.within(2560), flinkRocks, streamsRocks}},
		{work: counting, id: "2-100m", title: "count by key, 100M keys", records: 15_000_000, keys: 100_000_000, intervals: []time.Duration{long}, once: true,
			systems: []system{weir, flinkRocks, streamsRocks}},
		{work: counting, id: "2-zipf", title: "count by key, 1M keys by Zipf's law", records: 15_000_000, keys: 1_000_000, skewed: true,
			intervals: []time.Duration{long}, once: true, systems: []system{weir, flinkMemory, streamsMemory}},
		{work: copying, id: "1-rare", title: "pass-through, a commit in ten seconds", records: 70_000_000, keys: 1_000_000, once: true,
			intervals: []time.Duration{10 * long}, systems: []system{weir, franz, flink, streams}},
		{work: counting, id: "2-rare", title: "count by key, a commit in ten seconds", records: 60_000_000, keys: 1_000_000, once: true,
			intervals: []time.Duration{10 * long}, systems: []system{weir, flinkMemory, streamsMemory}},
		{work: lastOnly, id: "2-last", title: "count by key, the last of each second, 1M keys by Zipf's law", records: 25_000_000, keys: 1_000_000, skewed: true,
			intervals: []time.Duration{long}, once: true, systems: []system{weir, flinkMemory, flinkRocks, streamsMemory, streamsRocks}},
		{work: lastOnly, id: "2-last-uniform", title: "count by key, the last of each second, 1M keys", records: 15_000_000, keys: 1_000_000,
			intervals: []time.Duration{long}, once: true, systems: []system{weir, flinkMemory, streamsMemory}},
		{work: copying, id: "1-shared", title: "pass-through, compressed, on shared cores", records: 20_000_000, keys: 1_000_000, shared: true, lz4: true,
			intervals: []time.Duration{long}, systems: []system{weir, franz, flink, streams}},
		{work: counting, id: "2-shared", title: "count by key, compressed, on shared cores", records: 5_000_000, keys: 1_000_000, shared: true, lz4: true,
			intervals: []time.Duration{long}, systems: []system{weir, flinkMemory, streamsMemory}},
		{work: rekeying, id: "5", title: "two keys, one after the other", records: 1_000_000, keys: 100_000, skewed: true, intervals: []time.Duration{long},
			systems: []system{weir, flinkMemory, flinkRocks, streamsMemory, streamsRocks}},
		{work: keeping, id: "6", title: "a large state, 1 % changed in each second", records: 16_000_000, keys: 10_000_000, grown: true,
			intervals: []time.Duration{long, 10 * time.Second}, once: true, systems: []system{weir, flinkRocks, streamsRocks}},
		{work: keeping, id: "6-1m", title: "a state of 1M keys, 1 % changed in each second", records: 1_600_000, keys: 1_000_000, grown: true,
			intervals: []time.Duration{long}, once: true, systems: []system{weir, flinkRocks, streamsRocks}},
		{work: copying, id: "7", title: "a process is killed", records: 60 * pace, keys: 1_000_000, paced: true, killed: true,
			intervals: []time.Duration{short}, systems: []system{
				weir.of(3), weir.of(3).following(), streams.of(3), streams.of(3).tuned(streamsSession...), flink.of(3), flink.of(3).tuned(flinkRecovery...),
				franz.of(3), franz.of(3).tuned("-session=6s"), weir.restarted(), flink.restarted(),
			}},
		{work: counting, id: "7-count", title: "a process is killed that counts, 1M keys", records: 90 * slowPace, loading: loading{rate: slowPace}, keys: 1_000_000, paced: true, killed: true,
			intervals: []time.Duration{long}, systems: []system{
				weir.of(3), streamsRocks.of(3).tuned(streamsSession...), flinkRocks.of(3).tuned(flinkRecovery...), weir.restarted(), flinkRocks.restarted(),
			}},
		{work: copying, id: "9", title: "latency of the pass-through", records: 40 * pace, keys: 1_000_000, paced: true, intervals: paces, once: true,
			systems: []system{weir, franz, flink, streams}},
		{work: counting, id: "9-count", title: "latency of the count, 1M keys", records: 40 * pace, keys: 1_000_000, paced: true, intervals: paces, once: true,
			systems: []system{weir, flinkMemory, streamsRocks}},
		{work: counting, id: "9-full", title: "latency of the count, all of 1M keys in the state", records: 1_000_000 + 90*pace, keys: 1_000_000, full: true, paced: true,
			loading: loading{lead: 1_000_000}, intervals: paces, once: true, systems: []system{weir, flinkMemory, streamsRocks}},
		{work: copying, id: "9-half", title: "latency of the pass-through at half of the slowest one's rate", keys: 1_000_000, paced: true,
			loading: loading{loaded: "1", alike: true}, intervals: paces, once: true, systems: []system{weir, franz, flink, streams}},
		{work: counting, id: "9-load", title: "latency of the count under load", keys: 1_000_000, paced: true,
			loading: loading{loaded: "2"}, intervals: paces, once: true, systems: []system{weir, flinkMemory, flinkRocks, streamsMemory, streamsRocks, weir.eased()}},
	}, scaling()...)
}

// changed is the workload as a step, with a change.
func (w workload) changed(step string, change func(*workload)) workload {
	w.step = step
	change(&w)
	return w
}

// partitions is the number of partitions of its topics.
func (w workload) partitions() int { return cmp.Or(w.width, partitions) }

// scaling are the workloads that tell what a record costs when there is more of something.
func scaling() []workload {
	second := []time.Duration{time.Second}
	copies := workload{work: copying, id: "scale-partitions", title: "copying over partitions", records: 10_000_000, keys: 1_000_000, intervals: second}
	sinks := copies
	for _, n := range []int{1, 8, 64, 512} {
		copies.steps = append(copies.steps, copies.changed(fmt.Sprint(n, " partitions"), func(w *workload) { w.width = n }))
	}
	sinks.id, sinks.title = "scale-sinks", "copying into several topics"
	for _, n := range []int{1, 2, 4} {
		sinks.steps = append(sinks.steps, sinks.changed(fmt.Sprint(n, " sinks"), func(w *workload) { w.sinks = n }))
	}
	counts := workload{work: counting, id: "scale-keys", title: "counting over keys", records: 10_000_000, keys: 10_000_000, intervals: second}
	for _, n := range []int64{10_000, 100_000, 1_000_000, 10_000_000, 100_000_000} {
		counts.steps = append(counts.steps, counts.changed(fmt.Sprint(n, " keys"), func(w *workload) { w.keys, w.records = n, max(n, w.records) }))
	}
	counts.steps = append(counts.steps, counts.changed("10000000 keys by Zipf's law", func(w *workload) { w.skewed = true }))
	cores := workload{work: counting, id: "scale-cores", title: "counting over cores", records: 20_000_000, keys: 1_000_000, intervals: second}
	cores.steps = []workload{
		cores.changed("1 core", func(*workload) {}),
		cores.changed("2 shared cores", func(w *workload) { w.shared = true }),
		cores.changed("1 core, LZ4", func(w *workload) { w.lz4 = true }),
		cores.changed("2 shared cores, LZ4", func(w *workload) { w.shared, w.lz4 = true, true }),
	}
	return []workload{copies, sinks, counts, cores}
}

// counts says whether results are counts by key.
func (w workload) counts() bool { return w.work != copying }

// fills says whether each key comes once before any comes again.
func (w workload) fills() bool { return w.full || w.grown }

// large says whether values are large, and kept.
func (w workload) large() bool { return w.work == keeping || w.work == rekeying }

// parallelism is that of a process. Records that change their key also change their place where there are two.
func (w workload) parallelism() int {
	if w.work == rekeying || w.shared {
		return 2
	}
	return 1
}

// compression is that of what systems write, as Kafka calls it.
func (w workload) compression() string {
	if w.lz4 {
		return "lz4"
	}
	return "none"
}

// cores are those of the system under test.
func (w workload) cores() string {
	if w.shared {
		return proc.AllCores
	}
	return proc.SystemCore
}

// cache is the memory for the state of a system that has the rest on disk, in bytes.
func (w workload) cache() int64 {
	if w.work == keeping {
		return max(w.keys*largeBytes/20, 128<<20)
	}
	return 512 << 20
}

// start is the number of records after which costs count: a JVM has compiled what matters, and a state is as large as it gets.
func (w workload) start() int64 {
	switch {
	case w.grown:
		return w.keys
	case w.full:
		return w.keys + (w.records-w.keys)/100
	}
	return min(w.records/5, warm)
}

// warm is the number of records after which a JVM has compiled what matters.
const warm = 5_000_000

// changes is how long the records of a grown state come once it is built.
func (w workload) changes() time.Duration {
	return time.Duration(w.records-w.keys) * time.Second / time.Duration(max(1, w.keys/100))
}

// longest is how long a run may take. A system that is slower is not measured with this many records.
func (w workload) longest() time.Duration {
	if w.grown {
		return 4*time.Minute + time.Duration(w.records)*100*time.Microsecond
	}
	return 4*time.Minute + time.Duration(w.records)*30*time.Microsecond
}

// enough is how long a count may take before it is cut short: what a record costs is known by then.
const enough = 150 * time.Second

// shortens says whether a run may end before all records are done. The numbers of a key tell what is lost of a count; a copy is judged as a whole.
func (w workload) shortens() bool { return w.counts() && !w.grown && !w.paced }

// scaled is the workload with a share of its records.
func (w workload) scaled(share float64) workload {
	if w.killed || w.loaded != "" || w.lead > 0 {
		return w // processes must have settled before what is measured, and that takes as long as it takes
	}
	w.records = int64(float64(w.records) * share)
	for i := range w.steps {
		w.steps[i] = w.steps[i].scaled(share)
	}
	if w.fills() {
		w.keys = int64(float64(w.keys) * share)
	}
	if w.paced {
		w.records = max(w.records, shortest)
	}
	return w
}

// due is when a record of a paced workload comes, from the end of the lead on.
func (w workload) due(number int64) time.Duration {
	return time.Duration(number-w.lead) * time.Second / time.Duration(cmp.Or(w.rate, pace))
}

// lasts is how long the records of a paced workload come.
func (w workload) lasts() time.Duration { return w.due(w.records) }

// settles is the record of a paced workload from which on it counts: a JVM starts and compiles until then.
func (w workload) settles() int64 {
	if w.lead == 0 {
		return w.records / 2
	}
	return w.lead + (w.records-w.lead)/3
}

// cell is one figure to come: a system that does a workload at an interval.
type cell struct {
	workload
	system
	interval time.Duration
	// over is set when a grown state has been changed for long enough, whatever has become of that.
	over *atomic.Bool
}

// onDisk says whether counts go through a database for each record. That takes minutes, and so many times what Weir takes that one run tells it.
func (c cell) onDisk() bool {
	return c.counts() && !c.memory && (c.program == runsStreams || c.program == runsFlink || c.program == runsPlain)
}

// runsIn says whether a cell takes part in a turn. Weir does in all, for each ratio depends on it; peers are repeated at the first interval alone.
func (c cell) runsIn(turn int) bool {
	first := c.interval == c.intervals[0]
	if c.system.once {
		return first && turn == 0
	}
	return turn == 0 || c.program == runsWeir || first && !c.workload.once && !c.onDisk()
}

// group returns the cells of an interval. They run one after the other, so that what the machine does meanwhile meets all alike;
// every other turn goes backwards.
func (w workload) group(interval time.Duration, turn int) (all []cell) {
	for _, changed := range w.steps {
		all = append(all, cell{workload: changed, system: weir.as(changed.step), interval: interval})
	}
	for _, s := range w.systems {
		if c := (cell{workload: w, system: s, interval: interval}); c.runsIn(turn) {
			all = append(all, c)
		}
	}
	if turn%2 == 1 {
		slices.Reverse(all)
	}
	return all
}
