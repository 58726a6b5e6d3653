package windowrows

import (
	"bytes"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/verb"
)

// After an edit, the operator can start empty and get all rows of its table again, in a backfill.
// Each row must then enter only the windows that had not closed, or those would be emitted twice.
// The operator therefore stores how far its windows have closed, and the edit keeps only that.

// progressTable has a value of the type progress for each key group.
const progressTable = "progress"

// later merges the values of two key groups in progressTable. The encoded times sort as bytes, so
// the value with the later progress.reached wins.
func later(a, b []byte) []byte {
	if bytes.Compare(a, b) > 0 {
		return a
	}
	return b
}

// progress tells how far the windows have closed. Those that end at or before reached have closed,
// or are emitting their rows. Those that end at or before sealed had closed before the last edit,
// so no row may enter them any more.
type progress struct{ reached, sealed int64 }

var noProgress = progress{record.NoTime, record.NoTime}

func (p *progress) bytes() []byte {
	return record.AppendTime(record.AppendTime(nil, p.reached), p.sealed)
}

// include raises each time of p to that in a stored value of progressTable.
func (p *progress) include(stored []byte) error {
	if len(stored) != 2*timeSize {
		return errCorrupt
	}

	p.reached = max(p.reached, record.ReadTime(stored))
	p.sealed = max(p.sealed, record.ReadTime(stored[timeSize:]))
	return nil
}

// progressStore maintains progressTable for one subtask.
type progressStore struct {
	progress
	table verb.Table
	// groups are the key groups of the subtask. stored is the value that was last written for them.
	groups []record.KeyGroup
	stored []byte
}

// openProgress opens progressTable, and starts from the latest times that any key group of the
// subtask has stored.
func openProgress(ctx *verb.Context) (*progressStore, error) {
	table, err := ctx.Table(progressTable)
	if err != nil {
		return nil, err
	}

	p := &progressStore{progress: noProgress, table: table}
	for group := range record.KeyGroup(ctx.Groups) {
		if !ctx.Owns(group) {
			continue
		}

		p.groups = append(p.groups, group)
		stored, found, err := table.Get(group, nil)
		if found {
			err = p.include(stored)
		}
		if err != nil {
			return nil, err
		}
	}
	return p, nil
}

// store writes the progress to every key group of the subtask, unless it is unchanged since the
// last call. Each key group needs its own copy, because it may move to another subtask.
func (p *progressStore) store() error {
	value := p.bytes()
	if bytes.Equal(value, p.stored) {
		return nil
	}

	p.stored = value
	for _, group := range p.groups {
		if err := p.table.Put(group, nil, value); err != nil {
			return err
		}
	}
	return nil
}

// Refills reports whether the operator may start empty after an edit, and get its rows from a
// backfill. s describes the state before the edit, and the parameter now the state after it. Both
// must have the same layout of the state tables (Form) and the same windows. Those must not be
// sessions: the bounds of a session also depend on rows that the table has since deleted.
func (s *State) Refills(now verb.State) bool {
	is, ok := now.(*State)
	return ok && is.Form == s.Form && is.Window == s.Window && !s.Window.Sessions()
}

// Emptying returns the migration that drops all rows, and keeps only how far the windows have
// closed.
//
// A checkpoint may have caught a window while it was closing: the input has passed its end, but its
// rows are not all emitted. Dropping the rows would lose those results. The migration then fails,
// and returns the parameter closing as its error. A nil closing turns that check off.
func (s *State) Emptying(closing error) verb.Migration {
	m := &emptying{State: s, closing: closing, progress: noProgress, first: record.EndOfTime, last: record.NoTime}
	return verb.Migration{Value: m.read, Finish: m.finish}
}

// emptying reads the stored entries for State.Emptying, and writes only the progress.
type emptying struct {
	*State
	// closing is the error to return if a window may be closing, or nil to skip that check.
	closing  error
	progress progress
	// groups are the key groups that have an entry in progressTable.
	groups []record.KeyGroup
	// first is the due time of the earliest timer or waiting change, and last that of the latest
	// waiting change. State.Wait is subtracted from both, so that they compare with the ends of
	// windows.
	first, last int64
}

// read drops every stored entry. It first notes the progress, or the due times of the timers and
// waiting changes, that the entry holds.
func (m *emptying) read(e verb.Entry) (value []byte, keep bool, err error) {
	if e.Table == progressTable {
		m.groups = append(m.groups, e.Group)
		return nil, false, m.progress.include(e.Value)
	}

	return nil, false, keyed.Pending(e, func(due int64, r *record.Record) {
		// A row from the table's initial content or from a backfill is due before all event times,
		// and so closes no window.
		if due <= record.Beginning {
			return
		}

		m.first = min(m.first, due-m.Wait)
		// r is nil for a timer. A timer is set ahead of the input, so unlike a change it does not
		// show how far the input has got.
		if r != nil {
			m.last = max(m.last, due-m.Wait)
		}
	})
}

// finish writes the progress of each key group again. It seals the windows that have closed so far,
// so that they take no row of the backfill.
func (m *emptying) finish(emit func(verb.Entry) error) error {
	if err := m.check(); err != nil {
		return err
	}

	m.progress.sealed = m.progress.reached
	for _, group := range m.groups {
		if err := emit(verb.Entry{Table: progressTable, Group: group, Value: m.progress.bytes()}); err != nil {
			return err
		}
	}
	return nil
}

// check returns m.closing if a window may be closing. That is so if timers or changes wait, and the
// earliest window that they may concern ends by a time which the input has reached.
func (m *emptying) check() error {
	if m.closing == nil || m.first == record.EndOfTime {
		return nil
	}

	grid, err := window.NewGrid(m.Window)
	if err != nil {
		return err
	}

	// The earliest window with rows to emit may end before reached, if its timer still waits.
	// Otherwise it is the first open window, which a waiting change may affect whatever its due time.
	// A sealed window has no rows to emit. MinTime applies if no progress has been stored yet.
	first := max(min(m.first, m.progress.reached), m.progress.sealed, record.MinTime)
	// The input has got as far as the watermark (reached) or the latest waiting change (last).
	if grid.FirstOf(first).End <= max(m.last, m.progress.reached) {
		return m.closing
	}
	return nil
}
