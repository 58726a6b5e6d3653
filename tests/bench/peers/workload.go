package main

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

const (
	// partitions is the default partition count of a topic.
	partitions = 8
	// valueBytes is the size of a value. Workloads with large state use largeBytes.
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
)

// workload is what all systems do with the same input.
type workload struct {
	work
	// id is how the command line and the results name it. What follows a dash is a variant.
	id, title string
	// records is the size of the input, which by default is written before the system starts. Each
	// record's key is an 8-byte number below keys.
	records, keys int64
	// paced sends the records at a fixed rate during the run, and measures latency.
	paced bool
	// loading gives a paced workload another input rate than the default, the constant pace.
	loading
	// killed kills a process during the run, and measures the time without results.
	killed bool
	// full sends each key once before any repeats, and measures only after that. The same number of
	// random records would cover only 63% of the keys.
	full bool
	// grown fills the state as full does, and then updates it at a fixed rate.
	grown bool
	// intervals are the commit intervals to measure.
	intervals []time.Duration
	// systems is nil in a workload with steps.
	systems []system
	// once runs all systems but Weir only once, because they take too long to repeat.
	once bool
	// steps are variants of the workload that differ in one parameter. Only Weir runs them. step is
	// the name of such a variant.
	steps []workload
	step  string
	// width overrides the default partition count.
	width int
	// sinks is the number of sinks. Each writes all results to its own topic.
	sinks int
}

// workloads returns all that the flag -w can select.
func workloads() []workload {
	const fast, short, long = 20 * time.Millisecond, 100 * time.Millisecond, time.Second
	second := []time.Duration{long}
	return append([]workload{
		{work: copying, id: "1", title: "pass-through", records: 30_000_000, keys: 1_000_000, intervals: second,
			systems: []system{weir, franz, flink, streams}},
		{work: counting, id: "2", title: "count by key, 1M keys", records: 40_000_000, keys: 1_000_000, intervals: second,
			systems: []system{
				weir, flinkMemory, flinkRocks, streamsMemory, streamsRocks, flinkMemory.within(256), streamsMemory.within(256),
			}},
		{work: counting, id: "2-10m", title: "count by key, 10M keys", records: 10_000_000, keys: 10_000_000,
			intervals: second, once: true,
			systems: []system{weir, flinkMemory.within(5120), flinkMemory.within(1792), flinkRocks, streamsRocks}},
		{work: counting, id: "2-full", title: "count by key, all of 10M keys in the state", records: 50_000_000,
			keys: 10_000_000, full: true, once: true,
			intervals: second, systems: []system{
				weir.caching(256), weir.caching(512), flinkMemory.within(5120), flinkMemory.within(2560),
			}},
		{work: counting, id: "2-100m", title: "count by key, 100M keys", records: 15_000_000, keys: 100_000_000,
			intervals: second, once: true,
			systems: []system{weir, flinkRocks, streamsRocks}},
		{work: counting, id: "2-rare", title: "count by key, a commit in ten seconds", records: 120_000_000,
			keys: 1_000_000, once: true,
			intervals: []time.Duration{10 * long}, systems: []system{weir, flinkMemory, streamsMemory}},
		{work: keeping, id: "6", title: "a large state, 1 % changed in each second",
			records: 16_000_000, keys: 10_000_000, grown: true,
			intervals: second, once: true, systems: []system{weir, flinkRocks, streamsRocks}},
		{work: copying, id: "7", title: "a process is killed", records: 60 * pace, keys: 1_000_000, paced: true, killed: true,
			intervals: []time.Duration{short}, systems: []system{
				weir.of(3), weir.of(3).following(), streams.of(3), streams.of(3).tuned(streamsSession...), flink.of(3),
				flink.of(3).tuned(flinkRecovery...),
				weir.restarted(), flink.restarted(),
			}},
		{work: copying, id: "9", title: "latency of the pass-through", records: 40 * pace, keys: 1_000_000,
			paced: true, once: true,
			intervals: []time.Duration{fast, short, long}, systems: []system{weir, franz, flink, streams}},
		{work: counting, id: "9-count", title: "latency of the count, 1M keys", records: 40 * pace, keys: 1_000_000,
			paced: true, once: true,
			intervals: []time.Duration{fast, short}, systems: []system{weir, flinkMemory, streamsRocks}},
		{work: copying, id: "9-half", title: "latency of the pass-through at half of the slowest one's rate",
			keys: 1_000_000, paced: true,
			loading: loading{loaded: "1", alike: true}, intervals: []time.Duration{short}, once: true,
			systems: []system{weir, franz, flink, streams}},
		{work: counting, id: "9-load", title: "latency of the count under load", keys: 1_000_000, paced: true,
			loading: loading{loaded: "2"}, intervals: []time.Duration{short}, once: true, systems: []system{weir, weir.eased()}},
	}, scaling()...)
}

// changed returns a copy of w as the named step, with change applied.
func (w workload) changed(step string, change func(*workload)) workload {
	w.step = step
	change(&w)
	return w
}

// partitions is the number of partitions of its topics.
func (w workload) partitions() int { return cmp.Or(w.width, partitions) }

// scaling returns the workloads that measure the cost of a record with more partitions or sinks.
func scaling() []workload {
	second := []time.Duration{time.Second}
	copies := workload{
		work: copying, id: "scale-partitions", title: "copying over partitions", records: 25_000_000,
		keys: 1_000_000, intervals: second,
	}
	sinks := copies
	for _, n := range []int{1, 8, 64, 512} {
		copies.steps = append(copies.steps, copies.changed(fmt.Sprint(n, " partitions"), func(w *workload) { w.width = n }))
	}
	sinks.id, sinks.title = "scale-sinks", "copying into several topics"
	for _, n := range []int{1, 2, 4} {
		sinks.steps = append(sinks.steps, sinks.changed(fmt.Sprint(n, " sinks"), func(w *workload) { w.sinks = n }))
	}
	return []workload{copies, sinks}
}

// counts reports whether results are counts by key.
func (w workload) counts() bool { return w.work != copying }

// fills reports whether each key is sent once before any repeats.
func (w workload) fills() bool { return w.full || w.grown }

// cache returns the cache size in bytes for a system that keeps its state on disk. With large
// values, that is a twentieth of the state, and at least 128 MiB.
func (w workload) cache() int64 {
	if w.work == keeping {
		return max(w.keys*largeBytes/20, 128<<20)
	}
	return 512 << 20
}

// start returns the number of records after which the measurement begins. By then a JVM has
// compiled its hot code, and a full state has all its keys.
//
// A grown workload skips the pass through its keys. A full one skips a hundredth of the remaining
// records too. Any other skips a fifth of its records, and at most the number in warm.
func (w workload) start() int64 {
	switch {
	case w.grown:
		return w.keys
	case w.full:
		return w.keys + (w.records-w.keys)/100
	}
	return min(w.records/5, warm)
}

// warm is the number of records after which a JVM has compiled its hot code.
const warm = 5_000_000

// changes returns the duration of the update phase of a grown workload, which sends one record for
// each hundred keys in each second.
func (w workload) changes() time.Duration {
	return time.Duration(w.records-w.keys) * time.Second / time.Duration(max(1, w.keys/100))
}

// longest returns the timeout of a run. If a system needs longer, its run fails.
func (w workload) longest() time.Duration {
	if w.grown {
		return 4*time.Minute + time.Duration(w.records)*100*time.Microsecond
	}
	return 4*time.Minute + time.Duration(w.records)*30*time.Microsecond
}

// enough is the time after which a counting run is cut short. The cost per record is known by then.
const enough = 150 * time.Second

// shortens reports whether a run may be cut short. Gaps in a key's counts reveal a loss even in
// partial output, but a copy can only be checked as a whole.
func (w workload) shortens() bool { return w.counts() && !w.grown && !w.paced }

// scaled returns the workload with a share of its records.
func (w workload) scaled(share float64) workload {
	if w.killed || w.loaded != "" {
		// These runs are not shortened: their processes need a fixed time to become steady before
		// the measurement.
		return w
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

// due returns the send time of a paced record. The first w.lead records are sent at once to warm the
// system up, and the time counts from the end of that burst.
func (w workload) due(number int64) time.Duration {
	return time.Duration(number-w.lead) * time.Second / time.Duration(cmp.Or(w.rate, pace))
}

// lasts returns the duration of a paced workload's input.
func (w workload) lasts() time.Duration { return w.due(w.records) }

// settles returns the number of the first measured record of a paced workload. The earlier records
// let a JVM start and compile.
func (w workload) settles() int64 {
	if w.lead == 0 {
		return w.records / 2
	}
	return w.lead + (w.records-w.lead)/3
}

// cell is one combination to measure: a workload, a system and a commit interval.
type cell struct {
	workload
	system
	interval time.Duration
	// over is set if the update phase of a grown workload ends before all records are sent.
	over *atomic.Bool
}

// onDisk reports whether each record goes through RocksDB. Such a run takes minutes, and is so much
// slower than Weir's that one run is enough.
func (c cell) onDisk() bool {
	return c.counts() && !c.memory && (c.program == runsStreams || c.program == runsFlink)
}

// runsIn reports whether a cell runs in the given repetition. Weir runs in all, because every ratio
// depends on it. Other systems are repeated only at the first interval.
func (c cell) runsIn(turn int) bool {
	first := c.interval == c.intervals[0]
	if c.system.once {
		return first && turn == 0
	}
	return turn == 0 || c.program == runsWeir || first && !c.workload.once && !c.onDisk()
}

// group returns the cells of an interval. They run one after the other, so that background load
// affects them alike. Every second repetition reverses their order.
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
