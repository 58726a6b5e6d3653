package notice

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/rates"
	"github.com/weirstream/weir/internal/report/scriptnames"
)

// maxExampleBytes limits Example.Text.
const maxExampleBytes = 512

// Example describes one occurrence of a cause.
type Example struct {
	// Source is the index in the plan of the source of the input record. It is NoSource if no single
	// input record is the cause.
	Source, Partition int32
	Offset            int64
	// Text may quote the record.
	Text string
	// Location is that of an error in a SQL script. It quotes no record.
	Location scriptnames.Location
}

// NoSource is Example.Source for an example without an input record.
const NoSource = -1

// Counters count the causes of one source, step or sink in one subtask. Only the goroutine of the
// subtask writes to them. A nil *Counters counts nothing.
type Counters struct {
	exhaustive bool
	// used is true once a count is not zero.
	used atomic.Bool
	of   [causes]counter
	// matches is the rate of a join.
	matches rates.Counter
	// snapshot is the first row of the latest new snapshot that a source has read.
	snapshot atomic.Pointer[Example]
	missed   missedList
}

type counter struct {
	// count is the number of occurrences, and most is the greatest value passed to Measure.
	count, most atomic.Int64
	example     atomic.Pointer[Example]
	// fresh is true from Keep until the example is logged.
	fresh atomic.Bool
}

func (c *counter) location() scriptnames.Location {
	if e := c.example.Load(); e != nil {
		return e.Location
	}
	return scriptnames.Location{}
}

// Exhaustive reports whether an operator should do extra work for ordinary records to make its counts
// complete, as in weir dev.
func (c *Counters) Exhaustive() bool { return c != nil && c.exhaustive }

// Add counts n occurrences.
func (c *Counters) Add(cause Cause, n int64) {
	if c == nil || n == 0 {
		return
	}
	if c.of[cause].count.Add(n) == n {
		c.used.Store(true)
	}
}

// Count counts one occurrence, and reports whether the caller should pass an example to Keep. After
// Keep, it reports false until the log has taken that example (Registry.TakeExample). Examples are
// thus rare, and the caller can afford to make them slowly.
func (c *Counters) Count(cause Cause) (wantsExample bool) {
	c.Add(cause, 1)
	return c != nil && !c.of[cause].fresh.Load()
}

// Keep stores an example, after Count has asked for one.
func (c *Counters) Keep(cause Cause, e Example) {
	e.Text = clip.Middle(e.Text, maxExampleBytes)
	c.of[cause].example.Store(&e)
	c.of[cause].fresh.Store(true)
}

// AddMatches counts some left records of a join, of which the hits have had a match.
func (c *Counters) AddMatches(next rates.Counts) {
	if c != nil {
		c.matches.Add(next)
	}
}

// SeeMatch notes that a join has had a match, without counting it.
func (c *Counters) SeeMatch() {
	if c != nil {
		c.matches.See()
	}
}

// SeeSnapshot notes the first row of a snapshot that follows earlier records of its table.
func (c *Counters) SeeSnapshot(first Example) {
	if c != nil {
		c.snapshot.Store(&first)
	}
}

// Measure notes a duration in milliseconds. The greatest one is kept.
func (c *Counters) Measure(cause Cause, millis int64) {
	if c != nil && millis > c.of[cause].most.Load() {
		c.of[cause].most.Store(millis)
	}
}

// Registry holds the Counters of one subtask. Any goroutine may use it. The zero value is ready.
type Registry struct {
	// Exhaustive makes operators do extra work so that their counts are complete, as in weir dev.
	// It must be set before the first call of Of.
	Exhaustive bool

	mu    sync.Mutex
	nodes map[string]*Counters
}

// Of returns the counters of a source, a step or a sink.
func (r *Registry) Of(node string) *Counters {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.nodes == nil {
		r.nodes = map[string]*Counters{}
	}
	if r.nodes[node] == nil {
		r.nodes[node] = &Counters{exhaustive: r.Exhaustive}
	}
	return r.nodes[node]
}

// Reading is the state of one counter.
type Reading struct {
	// Node names the source, the step or the sink.
	Node  string
	Cause Cause
	// Most is the greatest value of Counters.Measure.
	Count, Most int64
	// Location is that of the stored example.
	Location scriptnames.Location
}

// Read returns the counters that are not zero, ordered by node and cause.
func (r *Registry) Read() (all []Reading) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for node, counters := range r.nodes {
		if !counters.used.Load() {
			continue
		}
		for cause := range causes {
			c := &counters.of[cause]
			if n := c.count.Load(); n > 0 {
				all = append(all, Reading{Node: node, Cause: cause, Count: n, Most: c.most.Load(), Location: c.location()})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Reading) int { return cmp.Compare(a.Node, b.Node) })
	return all
}

// Joins returns the counter of matches for each node. Only that of a join ever changes.
func (r *Registry) Joins() (all []rates.Watched) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for node, counters := range r.nodes {
		all = append(all, rates.Watched{Key: rates.Key{Node: node}, Counter: &counters.matches})
	}
	return all
}

// Snapshots returns the latest value of Counters.SeeSnapshot for each node that has one.
func (r *Registry) Snapshots() (all []Example) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, counters := range r.nodes {
		if first := counters.snapshot.Load(); first != nil {
			all = append(all, *first)
		}
	}
	return all
}

// TakeExample returns the stored example of a cause, or nil, and lets the next occurrence replace it.
// fresh is true if no earlier call has returned the example.
func (r *Registry) TakeExample(node string, cause Cause) (e *Example, fresh bool) {
	c := &r.Of(node).of[cause]
	fresh = c.fresh.Swap(false)
	return c.example.Load(), fresh
}
