package windowrows

import (
	"bytes"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/verb"
)

// After an edit, a backfill gives the operator all rows of its table again. Each row enters only the
// windows that had not closed.

// openTable has, for each key group, the time at which its first open window closes.
const openTable = "open"

func later(a, b []byte) []byte {
	if bytes.Compare(a, b) > 0 {
		return a
	}
	return b
}

// Refills reports whether the current rows of the table determine the open windows of stored. The
// bounds of a session also depend on rows that are gone.
func (s *State) Refills(stored verb.State) bool {
	was, ok := stored.(*State)
	return ok && was.Form == s.Form && was.Window == s.Window && was.Wait == s.Wait && !s.Window.Sessions()
}

// Emptying returns the migration that keeps only which windows have closed. It fails with behind if
// a window has closed for only some keys, or if a change of the table is still to be applied.
func (*State) Emptying(behind error) verb.Migration {
	var reached, earliest int64 = record.NoTime, record.EndOfTime
	waits := false
	readQueue := keyed.Pending(func(due int64, isRecord bool) {
		if due > record.Beginning {
			earliest = min(earliest, due)
			waits = waits || isRecord
		}
	})

	return verb.Migration{
		Value: func(e verb.Entry) ([]byte, bool, error) {
			if e.Table != openTable {
				return nil, false, readQueue(e)
			}

			at, err := readTime(e.Value)
			reached = max(reached, at)
			return e.Value, true, err
		},
		Finish: func(func(verb.Entry) error) error {
			if waits || earliest < reached {
				return behind
			}
			return nil
		},
	}
}

func readTime(stored []byte) (int64, error) {
	if len(stored) != timeSize {
		return 0, errCorrupt
	}
	return record.ReadTime(stored), nil
}

// progress maintains openTable for one subtask.
type progress struct {
	table  verb.Table
	groups []record.KeyGroup
	// open is the latest time in the table.
	open int64
}

func openProgress(ctx *verb.Context) (p progress, err error) {
	p.open = record.NoTime
	if p.table, err = ctx.Table(openTable); err != nil {
		return p, err
	}

	for i := range ctx.Groups {
		group := record.KeyGroup(i) //nolint:gosec // there are at most 65536
		if !ctx.Owns(group) {
			continue
		}

		p.groups = append(p.groups, group)
		if err := p.load(group); err != nil {
			return p, err
		}
	}
	return p, nil
}

func (p *progress) load(group record.KeyGroup) error {
	stored, found, err := p.table.Get(group, nil)
	if err != nil || !found {
		return err
	}

	at, err := readTime(stored)
	p.open = max(p.open, at)
	return err
}

// store notes that the windows before the watermark have closed, or are closing.
func (p *progress) store(grid window.Grid, watermark, wait int64) error {
	if watermark <= max(p.open, record.MinTime) {
		return nil
	}

	p.open = grid.FirstOf(min(watermark, record.MaxTime)-wait).End - 1 + wait
	value := record.AppendTime(nil, p.open)
	for _, group := range p.groups {
		if err := p.table.Put(group, nil, value); err != nil {
			return err
		}
	}
	return nil
}
