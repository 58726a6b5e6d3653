package lower

import (
	"reflect"
	"slices"

	"github.com/weirstream/weir/sql/check"
	"github.com/weirstream/weir/sql/check/catalog"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// FROM a, b, c WHERE a.x = c.x AND b.y = c.y joins a with b first, without any equality. Another
// order avoids that cross join. But the order decides which state a job has, so a running job must
// keep the one with which it started.
//
// This file therefore lowers the script once for each order that a job may have, and marks the one
// that a new job takes. A range is a run of joins that can be reordered together.

// maxFreeRanges is the most ranges for which every combination of written and changed orders is
// lowered. The number of combinations doubles with each range. If there are more ranges,
// orderGroups puts them into groups that change their order together.
const maxFreeRanges = 3

// reordered returns the job in each other order of its joins. It leaves out the orders with which
// the script is not valid, and those that differ from another only in unused views.
func reordered(text syntax.Source, known catalog.Catalog, order check.JoinOrder, written *Pipeline) (all []*Pipeline) {
	commas := slices.DeleteFunc(slices.Clone(order.Ranges), hasOn)
	for _, choice := range orderChoices(order.Ranges) {
		known.Reordered = choice
		var report syntax.Report
		script := check.Check(text, &known, false, &report) // false: for a job, not for a single run
		if script == nil {
			continue
		}
		p := lowerJob(Options{Text: text, Script: script, Outputs: script.Inserts}, &report)
		isSame := func(other *Pipeline) bool { return reflect.DeepEqual(other.Root, p.Root) }
		if p == nil || isSame(written) {
			continue
		}

		// MovesOn marks a pipeline that moves a join with an ON clause. A job that still runs the
		// written order never switches to such a pipeline. Several choices may give the same
		// pipeline, which gets the mark only if all of them move such a join.
		movesOn := slices.ContainsFunc(choice, hasOn)
		if i := slices.IndexFunc(all, isSame); i >= 0 {
			p = all[i]
			p.MovesOn = p.MovesOn && movesOn
		} else {
			p.MovesOn = movesOn
			all = append(all, p)
		}
		// The only candidate for a new job reorders all ranges with commas, and none with ON.
		if !movesOn && len(choice) == len(commas) {
			p.Preferred = isPreferred(order, script)
		}
	}
	return all
}

// isPreferred reports whether a new job takes moved, the script with all its comma joins reordered.
// written describes the joins in their written order. The new order must avoid a join without an
// equality, and must not change any result, error or key. It must also leave the user able to edit
// the equality between two tables later without losing state (RulesOutEdits).
func isPreferred(written check.JoinOrder, moved *check.Script) bool {
	helps := slices.ContainsFunc(written.Ranges, func(r catalog.JoinRange) bool { return r.Helps && !r.HasOn })
	shows := written.Shows || moved.JoinOrder.Shows || slices.ContainsFunc(moved.Inserts, showsKey)
	return helps && !written.RulesOutEdits && !shows
}

// InPreferredOrder checks a script that ends with EXPLAIN again, with its joins in the order that a new
// job prefers. It returns nil if that is the written order.
func InPreferredOrder(text syntax.Source, known catalog.Catalog, written *check.Script) *check.Script {
	known.Reordered = slices.DeleteFunc(slices.Clone(written.JoinOrder.Ranges), hasOn)
	if len(known.Reordered) == 0 {
		return nil
	}

	moved := check.Check(text, &known, false, new(syntax.Report)) // false: EXPLAIN shows a job
	if moved == nil || !isPreferred(written.JoinOrder, moved) || slices.ContainsFunc(moved.Last, showsKey) {
		return nil
	}
	return moved
}

func hasOn(r catalog.JoinRange) bool { return r.HasOn }

// orderChoices returns the sets of ranges that a job may have reordered: every combination of the
// groups of orderGroups, except the empty one, which is the written order.
func orderChoices(ranges []catalog.JoinRange) [][]catalog.JoinRange {
	choices := [][]catalog.JoinRange{nil}
	for _, group := range orderGroups(ranges) {
		for _, without := range choices {
			choices = append(choices, slices.Concat(without, group))
		}
	}
	return choices[1:]
}

// orderGroups returns the groups of ranges that switch their order together. Each combination of
// groups is lowered, so only a few ranges can have a group each.
//
// With more ranges than that, those that a running job probably has in the same order share a
// group. There are three kinds. A new job may have reordered the joins with commas. Joins with ON
// that gain nothing from another order (connected) probably still run as written. Joins with ON
// that would gain (rewritten) may have been comma joins before an edit, and may then run reordered.
func orderGroups(ranges []catalog.JoinRange) [][]catalog.JoinRange {
	if len(ranges) <= maxFreeRanges {
		return slices.Collect(slices.Chunk(ranges, 1))
	}

	var commas, rewritten, connected []catalog.JoinRange
	for _, r := range ranges {
		switch {
		case !r.HasOn:
			commas = append(commas, r)
		case r.Helps:
			rewritten = append(rewritten, r)
		default:
			connected = append(connected, r)
		}
	}
	groups := [][]catalog.JoinRange{commas, rewritten, connected}
	// If the first two kinds are few enough, each of their ranges still gets a group of its own.
	if others := slices.Concat(commas, rewritten); len(others) <= maxFreeRanges {
		groups = append(orderGroups(others), connected)
	}
	return slices.DeleteFunc(groups, func(group []catalog.JoinRange) bool { return group == nil })
}

// showsKey reports whether the order of the joins affects the keys and partitions of an output.
// That needs a target table without key columns, whose records keep the key that the last join gave
// them.
func showsKey(out *relation.Output) bool {
	return out.Key == nil && out.Target != nil && !out.Target.Upsert && hasMovableKey(out.Relation)
}

// hasMovableKey reports whether the records of r may have their keys from a join that can run in
// another order (relation.Join.Movable). A GROUP BY gives its results new keys, so the joins before
// it do not matter.
func hasMovableKey(r *relation.Relation) bool {
	if r.Query != nil && r.Query.Group != nil {
		return false
	}
	return r.Join != nil && r.Join.Movable || slices.ContainsFunc(r.Inputs(), hasMovableKey)
}

// rememberColumns adds a cache to known.Columns, which fetches the columns of a table from outside
// the script. The script is checked once for each form, and all forms must get the same columns.
func rememberColumns(known *catalog.Catalog) {
	ask, answers := known.Columns, map[syntax.Pos][]syntax.ColumnDef{}
	if ask == nil {
		return
	}
	known.Columns = func(t *tabledef.Table) (_ []syntax.ColumnDef, err error) {
		if answers[t.Pos] == nil {
			answers[t.Pos], err = ask(t)
		}
		return answers[t.Pos], err
	}
}
