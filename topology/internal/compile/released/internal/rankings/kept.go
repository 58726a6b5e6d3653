package rankings

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/borrowed"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/verbs/top"
	"github.com/weirstream/weir/topology/verb"
)

// In a plan of version 0, a top can store the rows for the table of the next operator:
//
//	best, a top -> ranked, a map with table: true
//
// The checkpoint then has the rows only in best, packed into one entry for each list. ranked.rows
// has no entries, and names best in KeptBy. It is called a kept table.
//
// Today's SQL compiles such a ranking to one operator. But a job still has both operators if it
// runs the pipeline file that an old EXPLAIN has written. Today, only a top's own stage Rows can
// use the rows in the top instead of storing a copy, which is called borrowing the rows.
// ranked.rows is the stage of another operator. So this file unpacks the lists, and gives each of
// the two steps its own entries.
//
// ../../../doc.go defines "top".

// isKept reports whether o is a table whose rows only a top has stored.
func isKept(o blueprint.OperatorBlueprint) bool { return o.KeptBy != "" }

// keptTable returns the table that a top has kept, if step is that top or that table, and otherwise nil.
func keptTable(b *blueprint.Blueprint, step string) *blueprint.OperatorBlueprint {
	for i := range b.Operators {
		if o := &b.Operators[i]; isKept(*o) && (o.Name == step || o.KeptBy == step) {
			return o
		}
	}
	return nil
}

// unpackKeptTables makes each such table and its top get their entries from the stored lists.
func (c *Conversion) unpackKeptTables() {
	for i := range c.plan.Operators {
		table := &c.plan.Operators[i]
		if !isKept(*table) {
			continue
		}

		for _, step := range []string{table.KeptBy, table.Name} {
			c.sources[step] = source{[]string{table.KeptBy}, func(stored []keyed.Entries, groups int) keyed.Entries {
				return unpacked(c.stored, step, stored[0], groups)
			}}
		}
		table.KeptBy, table.RowKeys = "", ""
	}
}

// Unpacker returns the decoder that makes the entries of a step from the packed lists of a top, in
// a checkpoint with the given number of key groups. holder names that top. Three kinds of step need
// a decoder: today's table that borrows the rows of its top, an old top that has kept a table, and
// that kept table. For any other step, it is nil.
func Unpacker(b *blueprint.Blueprint, step string, groups int) (_ *top.Unpacker, holder string, err error) {
	kept, holder := keptTable(b, step), stepname.Owner(step)
	if kept != nil {
		holder = kept.KeptBy
	} else if !borrowed.IsTable(b, step) {
		return nil, "", nil
	}

	state, err := borrowed.TopState(b, holder, step)
	switch {
	case err != nil:
		return nil, "", err
	case kept == nil:
		return state.UnpackRows(groups), holder, nil
	// RowKeys names the rule that derives the key of a table's row from its list and position.
	// Given that rule, UnpackKept makes the entries of the table. Given "", it makes those of the
	// top.
	case step == holder:
		return state.UnpackKept("", groups), holder, nil
	default:
		return state.UnpackKept(top.RowKeys(kept.RowKeys), groups), holder, nil
	}
}

// unpacked returns the entries of a step with an Unpacker, given those of its top.
func unpacked(b *blueprint.Blueprint, step string, lists keyed.Entries, groups int) keyed.Entries {
	unpacker, _, err := Unpacker(b, step, groups)
	if err != nil {
		return func(func(verb.Entry) error) error { return err }
	}
	return unpacker.Entries(lists)
}
