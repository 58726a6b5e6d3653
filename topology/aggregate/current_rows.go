package aggregate

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/record"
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
	return func(visit func(verb.Entry) error) error {
		live := NewMigration(l, l)
		if live.invalid != nil {
			return live.invalid
		}
		rows := newRowMaker(results.Writer().Schema(), live.after.Accumulators, len(l.Fields), nil)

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
				return fmt.Errorf("key %q: %w", e.Key, err)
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
