package aggregate

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// After an edit, the job may need the current result of each key although no record arrives for it.
// If the edit adds HAVING to an aggregate with a TTL, the new table of results must start with the
// rows of all live keys. The restore makes those from the stored entries, with CurrentRows. If the
// edit removes HAVING, the sink lacks the rows that were filtered out. The restore then sets a
// timer for each key, and resend emits the row.

// KeysTable implements stage.RowHolder. It returns the table whose entries CurrentRows turns into
// rows, which is the one with an entry for each key. It returns "" if a result has a formula, such
// as sum(a) / count(), because a Layout describes only the calls and cannot compute that row.
func (l *Layout) KeysTable() string {
	if slices.ContainsFunc(l.Fields, func(f Field) bool { return f.UsedBy != "" }) {
		return ""
	}
	return valuesTable
}

// CurrentRows implements stage.RowHolder. It returns the result of each key that has not expired.
func (l *Layout) CurrentRows(entries keyed.Entries, results keyed.Values, _ int) keyed.Entries {
	return l.currentRows(entries, results, nil)
}

// formulaLayout is a Layout together with the compiled formulas of its aggregate, so that it can
// make the rows that the Layout alone cannot. It implements stage.RowHolder.
type formulaLayout struct {
	*Layout
	results accumulate.Results
}

// withFormulas returns the formulaLayout for l, or nil if the results have no formula.
func withFormulas(l *Layout, results accumulate.Results) verb.State {
	if !results.HasFormulas() {
		return nil
	}
	return &formulaLayout{l, results}
}

// KeysTable implements stage.RowHolder.
func (*formulaLayout) KeysTable() string { return valuesTable }

// CurrentRows implements stage.RowHolder.
func (l *formulaLayout) CurrentRows(entries keyed.Entries, results keyed.Values, _ int) keyed.Entries {
	return l.currentRows(entries, results, l.results.Evaluator())
}

// noRowError means that the result of a stored key cannot be computed.
type noRowError struct {
	key   string
	cause error
}

// Error implements error.
func (e noRowError) Error() string {
	return fmt.Sprintf("the new table needs the row of the key %q: %v; "+
		"change that field so that it cannot fail, or use weir rebuild", e.key, e.cause)
}

// OperatorDecides marks an error that a restart would repeat, so that an administrator must act.
// Package failure, in sidecar, tests for this method, and fails the job instead of restarting it.
func (noRowError) OperatorDecides() bool { return true }

// currentRows turns the stored entries of an aggregate into the entries of a table of its results.
// results has the columns of that table, and formulas may be nil.
//
// A checkpoint can still contain expired keys. A migration from l to the same layout leaves those
// out. It must also get the marks of the key groups, from which it learns what has expired.
func (l *Layout) currentRows(
	entries keyed.Entries, results keyed.Values, formulas *accumulate.Evaluator,
) keyed.Entries {
	return func(visit func(verb.Entry) error) error {
		live := NewMigration(l, l)
		if live.invalid != nil {
			return live.invalid
		}
		rows := newRowMaker(results.Writer().Schema(), live.after.Accumulators, len(l.Fields), formulas)

		var memory record.Batch
		return entries(func(e verb.Entry) error {
			if isSeenTable(e.Table) {
				return nil
			}
			entry, exists, err := live.Value(e.Table, e.Group, e.Key, e.Value)
			// Neither an expired key nor a mark or a queued item has a row.
			if err != nil || !exists || e.Table != valuesTable {
				return err
			}

			defer memory.Reset()
			result, err := rows.row(&memory, entry[live.after.header.size:])
			if err != nil {
				return noRowError{string(e.Key), err}
			}
			return visit(stage.CopiedRow(e.Group, e.Key, result))
		})
	}
}

// resend emits the current row of a key again, unless the key has expired. It handles a timer with
// stage.ResendTag.
func (e *expiring) resend(c *keyed.Call) error {
	f := e.fold
	entry, found, err := f.get(c.Group, c.Key)
	if err != nil || !found || f.horizon.Removed(c.Group, expiry.ReadUse(entry)) {
		return step.Fatal(err)
	}

	result, err := f.rows.row(c.Batch, entry[f.header.size:])
	if err == nil {
		c.Emit(result, e.ctx.Now().UnixMilli())
	}
	return err
}
