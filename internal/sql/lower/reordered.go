package lower

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/check/catalog"
	"github.com/weirstream/weir/internal/sql/relation"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/tabledef"
)

// maxFreeRanges is the most ranges of joins for which each combination of orders is lowered.
const maxFreeRanges = 3

// reordered returns Pipeline.Reordered. It leaves out the choices with which the script is not valid.
func reordered(text syntax.Source, known catalog.Catalog, written *check.Script) (first *Pipeline) {
	order := written.JoinOrder
	for i, choice := range slices.Backward(orderChoices(order.Ranges)) {
		var names []string
		known.Reordered = nil
		for _, r := range choice {
			known.Reordered = append(known.Reordered, order.Ranges[r])
			names = append(names, strconv.Itoa(r))
		}

		var report syntax.Report
		script := check.Check(text, &known, false, &report)
		if script == nil {
			continue
		}
		p := Lower(Options{Text: text, Script: script, Outputs: script.Inserts}, &report)
		if p == nil {
			continue
		}

		shows := order.Shows || script.JoinOrder.Shows || slices.ContainsFunc(script.Inserts, showsKey)
		p.Preferred = i == 0 && order.Helps && !order.RulesOutEdits && !shows
		p.MovesOn = slices.ContainsFunc(known.Reordered, func(r catalog.JoinRange) bool { return r.HasOn })
		p.MovedJoins, p.Reordered = names, first
		first = p
	}
	return first
}

// orderChoices returns the sets of ranges that a job may have reordered, as indexes. The set of all
// ranges without ON comes first.
func orderChoices(ranges []catalog.JoinRange) [][]int {
	var commas, withOn []int
	var groups [][]int
	for i, r := range ranges {
		groups = append(groups, []int{i})
		if r.HasOn {
			withOn = append(withOn, i)
		} else {
			commas = append(commas, i)
		}
	}
	isEmpty := func(set []int) bool { return len(set) == 0 }
	if len(ranges) > maxFreeRanges {
		groups = slices.DeleteFunc([][]int{commas, withOn}, isEmpty)
	}

	choices := [][]int{nil}
	for _, group := range groups {
		for _, without := range choices {
			choices = append(choices, slices.Concat(without, group))
		}
	}
	choices = slices.DeleteFunc(choices, func(set []int) bool { return slices.Equal(set, commas) })
	return slices.DeleteFunc(slices.Insert(choices, 0, commas), isEmpty)
}

// showsKey reports whether the order of the joins affects the keys and partitions of an output.
func showsKey(out *relation.Output) bool {
	return out.Key == nil && !out.Target.Upsert && hasMovableKey(out.Relation)
}

// hasMovableKey reports whether the records of r may have their keys from a relation.Join that is Movable.
func hasMovableKey(r *relation.Relation) bool {
	if r.Query != nil && r.Query.Group != nil {
		return false
	}
	return r.Join != nil && r.Join.Movable || slices.ContainsFunc(r.Inputs(), hasMovableKey)
}

// rememberColumns makes known ask once for the columns of each table, so that both orders get the same.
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
