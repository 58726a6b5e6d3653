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

// KeysTable returns ValuesTable, or "" if a result has a formula, which l does not describe. It is
// for Weir's compiler.
func (l *Layout) KeysTable() string {
	if slices.ContainsFunc(l.Fields, func(f Field) bool { return f.UsedBy != "" }) {
		return ""
	}
	return valuesTable
}

// CurrentRows returns the result of each key that has not expired. It is for Weir's compiler.
func (l *Layout) CurrentRows(entries keyed.Entries, results keyed.Values, _ int) keyed.Entries {
	return l.currentRows(entries, results, nil)
}

// formulaLayout is the stage.RowHolder of an aggregate with formulas.
type formulaLayout struct {
	*Layout
	results accumulate.Results
}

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

// OperatorDecides marks an error that a restart would repeat.
func (noRowError) OperatorDecides() bool { return true }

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

// resend handles a timer with stage.ResendTag.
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
