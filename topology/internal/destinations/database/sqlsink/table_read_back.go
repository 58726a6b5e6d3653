package sqlsink

import (
	"context"
	"slices"

	"github.com/weirstream/weir/internal/base/spill"
	"github.com/weirstream/weir/internal/report/verification"
)

// A statement can succeed and still leave another row than it was given, as when a trigger changes a
// value or turns a delete into an update. So a repair ends with a second comparison, in which only the
// rows that it has written count.

// readBack moves the rows that still differ from the counts of written and deleted ones to Altered.
func (r *tableRepair) readBack(ctx context.Context) error {
	if len(r.applied) == 0 {
		return nil
	}

	again := *r.tableComparison
	again.options.Repair, again.repair, again.only = false, nil, r.hasApplied
	again.due, again.rows = slices.Clone(r.due), spill.NewSorter(r.options.Dir)
	again.result = &verification.Output{Kind: r.result.Kind, Name: r.result.Name}
	if err := again.readBoth(ctx); err != nil {
		return err
	}
	if err := again.compareRows(ctx); err != nil {
		return err
	}

	left := again.result
	left.DropForeign()
	r.counts.Altered = left.Differing()
	if r.counts.Altered == 0 {
		return nil
	}
	r.counts.Written = max(r.counts.Written-left.Missing-left.Different, 0)
	r.counts.Deleted = max(r.counts.Deleted-left.Extra, 0)
	r.counts.FirstAlteration = describeAltered(left.Examples[0]) + "; " + r.whyAltered()
	return nil
}

// noteApplied remembers a key whose record is committed.
func (r *tableRepair) noteApplied(key []byte) {
	if len(r.applied) < maxNewerRows {
		r.applied[r.hashOf(key)] = struct{}{}
	}
}

// hasApplied reports whether the repair has written or deleted the row of a key. After very many
// rows, it assumes so.
func (r *tableRepair) hasApplied(key []byte) bool {
	_, found := r.applied[r.hashOf(key)]
	return found || len(r.applied) == maxNewerRows
}

func describeAltered(e verification.Example) string {
	switch {
	case e.Actual == nil:
		return "the row with " + e.Key + " is still missing"
	case e.Expected == nil:
		return "the row with " + e.Key + " is not deleted"
	}
	return "the row with " + e.Key + " has " + *e.Actual + " instead of " + *e.Expected
}

func (r *tableRepair) whyAltered() string {
	switch {
	case r.table.hasTriggers:
		return "a trigger of the table may have done that, so let the query compute what the trigger stores, " +
			"or change the trigger"
	case r.table.rowSecurity:
		return "the table's row-level security may hide the row from the job's user"
	}
	return "another program may have changed it again, or the table takes its key for that of another row"
}
