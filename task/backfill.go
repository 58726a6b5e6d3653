package task

import (
	"bytes"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/formats/notation"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// An edit may add a reader, such as a sink, to a table that already has rows. That reader needs the
// stored rows as well as the later changes. In a backfill (the documentation says recomputation),
// the table scans its state bit by bit while the job runs. This file takes the scanned rows to the
// new readers only. A route is the path of steps to such a reader, and the plan lists the routes.

// scannable is the operator of a table that can give its stored rows to new readers.
type scannable interface {
	// StartBackfill makes later calls of the operator append scanned rows to out, each row once.
	// recomputed is true if the rows of the table are themselves still being recomputed.
	StartBackfill(recomputed bool, out *record.Batch) error
	// WatchNotations makes the started scan record in s how the keys of its rows are written,
	// such as 7 or "7". mayDelete needs that.
	WatchNotations(s *notation.Set)
	// BackfillProgress returns the number of keys that are left, and whether the scan is done.
	BackfillProgress() (keys int64, done bool)
	// Deletion returns the value of a change that leaves its key without a row.
	Deletion() []byte
}

// tableScan takes the scanned rows of a table to the readers of a backfill. The routes lie within the
// chain of the table, so no record is ever in flight on them.
type tableScan struct {
	subtask *Subtask
	step    int
	table   scannable
	rows    record.Batch
	// passed has the results of the steps on the current route, by their names.
	passed map[string][]record.Record
	// notations has the notations of the table's keys, if a route has a guard; see mayDelete.
	notations notation.Set
}

// attachScan starts the scan of step i.
func attachScan(s *Subtask, i int) error {
	table, ok := s.steps[i].operator.(scannable)
	if !ok {
		return errors.New("the recomputation scans this step, which stores no table")
	}
	t := &tableScan{subtask: s, step: i, table: table, passed: map[string][]record.Record{}}
	if err := table.StartBackfill(s.opts.Plan.Steps[i].Backfill.Recomputed, &t.rows); err != nil {
		return err
	}
	if slices.ContainsFunc(s.opts.Plan.Steps[i].Backfill.Routes, isGuarded) {
		table.WatchNotations(&t.notations)
	}
	s.steps[i].scan = t
	t.publish()
	return nil
}

// publish updates the statistics, and detaches a scan that is done.
func (t *tableScan) publish() {
	keys, done := t.table.BackfillProgress()
	stats := &t.subtask.stats.Steps[t.step]
	stats.BackfillKeys.Store(keys)
	stats.Backfilling.Store(!done)
	if done {
		t.subtask.steps[t.step].scan = nil
	}
}

// flush delivers the rows that the last call of the table has scanned. It sets
// chain.scanning meanwhile, which keeps them out of the replay queue: later changes of the same rows
// follow at once, and would overtake them.
func (t *tableScan) flush() error {
	t.publish()
	if len(t.rows.Records) == 0 {
		return nil
	}
	st := &t.subtask.opts.Plan.Steps[t.step]
	c := t.subtask.chains[st.Chain]
	// The rows of another scan may be passing through this table. The flag must then stay set.
	nested := c.scanning
	c.scanning = true
	err := t.follow(st.Backfill.Routes, &t.rows)
	c.scanning = nested
	t.rows.Reset()
	return err
}

// follow sends a copy of b along each route, apart from those that begin at a muted step. Such a
// step gets no records, because a rebuild keeps its former state (Options.Muted).
func (t *tableScan) follow(routes []backfill.Route, b *record.Batch) error {
	for _, route := range routes {
		if t.subtask.opts.Muted[topology.Target{Kind: topology.ToStep, Index: route.Step}] {
			continue
		}
		own := t.subtask.clones.lend(b)
		if err := t.take(route, own); err != nil {
			return err
		}
		t.subtask.clones.giveBack(own)
	}
	return nil
}

// take gives b to the step of a route. If the route ends there, the results go on like any others.
// Otherwise they go only along the rest of the route, because the other targets of the step have
// these rows already. route.Repeats makes the step ignore errors to which it has applied on_error
// before.
func (t *tableScan) take(route backfill.Route, b *record.Batch) error {
	if len(route.Next) == 0 {
		t.settleDeletions(b, route)
		if len(b.Records) == 0 {
			return nil
		}
		return t.subtask.process(route.Step, b)
	}
	st := &t.subtask.steps[route.Step]
	st.repeats = route.Repeats
	err := st.call(func(op verb.Operator) error { return op.Process(b) })
	st.repeats = false
	if err != nil {
		return err
	}
	name := t.subtask.opts.Plan.Steps[route.Step].Name
	t.passed[name] = b.Records
	defer delete(t.passed, name)
	return t.follow(route.Next, b)
}

// settleDeletions decides which deletions reach the end of a route. Most routes need none. But
// suppose that an edit has made a filter stricter: the topic of the sink still has rows that no
// longer pass. A route with Tombstones therefore gets a deletion for each candidate key that has no
// row in b. The candidates are the scanned rows, or the results of the step route.Within.
//
// The steps of such a route keep the keys and their order, so one pass compares the two lists. On
// other routes, flat_map may have changed the keys.
func (t *tableScan) settleDeletions(b *record.Batch, route backfill.Route) {
	if deletion := t.table.Deletion(); !route.Tombstones {
		b.Records = slices.DeleteFunc(b.Records, func(r record.Record) bool { return bytes.Equal(r.Value, deletion) })
		return
	}
	candidates := t.rows.Records
	if route.Within != "" {
		candidates = t.passed[route.Within]
	}
	rest, deletion := b.Records, t.table.Deletion()
	b.Records = make([]record.Record, 0, len(candidates))
	for _, r := range candidates {
		r.Value = deletion
		if len(rest) > 0 && bytes.Equal(rest[0].Key, r.Key) {
			r, rest = rest[0], rest[1:]
		}
		// A retired key is a key in one sink's topic that no row of the table can have. The table
		// lists it among its own keys, but it concerns only the route to that sink.
		if sink, _, retired := backfill.CutRetired(r.Key); retired && sink != route.Sink {
			continue
		}
		if !bytes.Equal(r.Value, deletion) || t.mayDelete(r.Key, route.Guard) {
			b.Records = append(b.Records, r)
		}
	}
}

func isGuarded(route backfill.Route) bool {
	return route.Guard.On || slices.ContainsFunc(route.Next, isGuarded)
}

// mayDelete reports whether the guard of a route lets the tombstone of key pass. A notation is a
// way to write a key: PostgreSQL takes [7,1] and ["7",1] for one row, so the tombstone of one could
// delete the row of the other. A guard therefore passes only keys in the notation of the table's
// rows. A subtask without rows uses the notation of guard.Example.
func (t *tableScan) mayDelete(key []byte, guard backfill.Guard) bool {
	known := t.notations // a copy, so that the example does not become one of the table's notations
	if len(known) == 0 && guard.Example != "" {
		known.Add([]byte(guard.Example))
	}
	return !guard.On || known.Has(key)
}
