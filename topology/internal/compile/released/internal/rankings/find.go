package rankings

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/internal/verbs/top"
	"github.com/weirstream/weir/topology/row"
)

// This file recognizes the steps that plans of version 0 have for a ranking:
//
//	one row for each key  top -> map top[0]
//	several rows          top with output: changes -> map element
//	several, in windows   top -> flat_map RANKED_ROWS -> map element
//
// The map is called the unwrapper, and the flat_map the splitter. Steps that differ from these
// patterns are left alone. last_row.go recognizes the rankings that were aggregates.
//
// A ranking is a query with ROW_NUMBER or the like, such as the three most expensive orders of each
// shop. The old top emitted them inside a list or a wrapper, and further steps took the rows out.
// Today's top emits the rows itself.
//
// ../../../doc.go defines "top".

// ranking is a top or an aggregate of a stored plan, with the map that has unwrapped its rows.
type ranking struct {
	// name is the operator with the state. unwrapper is empty if each reader has unwrapped its columns.
	name, unwrapper string
	// splitter is the flat_map between a top with windows and its unwrapper, or "".
	splitter string
	// several is true if the key of a row ends with its position.
	several bool
	// results describes the rows in the table of the ranking. The field read describes the rows
	// that its readers got.
	results, read packed.FormerRows
	// state describes the state of the new top, and n is its option top.n.
	state top.State
	n     int
	// last describes an old aggregate for the last row of each key. It is nil if the operator is a
	// top.
	last *lastRow
}

const topVerb, topOutput = "top", "top.output"

// objects describes values that are JSON objects.
var objects = keyed.Values{Format: format.JSON.String()}

// emitsRows reports whether o is a top in today's form, with output: rows.
func emitsRows(o blueprint.OperatorBlueprint) bool {
	return o.StateKind == topVerb && o.StateArgs[topOutput] == "rows"
}

// replaced returns the old rankings of stored that need a conversion. A ranking needs none if the
// new plan (now) still has it in its old form, as when the job runs a pipeline file that an old
// EXPLAIN has written.
func replaced(stored, now *blueprint.Blueprint) (found []*ranking) {
	if !slices.ContainsFunc(now.Operators, emitsRows) {
		return nil
	}

	for i := range stored.Operators {
		was := &stored.Operators[i]
		// continues finds that old form: the same operator, perhaps renamed, with the same kind of
		// state, and without output: rows.
		continues := func(is blueprint.OperatorBlueprint) bool {
			return (is.Name == was.Name || is.Previously == was.Name) && is.StateVerb() == was.StateVerb() && !emitsRows(is)
		}
		r := cmp.Or(asTop(stored, was), asLastRow(stored, was))
		if r != nil && !slices.ContainsFunc(now.Operators, continues) {
			found = append(found, r)
		}
	}
	return found
}

// readersOf returns the operators that read a stream. It omits stages.
func readersOf(b *blueprint.Blueprint, stream string) (readers []*blueprint.OperatorBlueprint) {
	for i := range b.Operators {
		if o := &b.Operators[i]; slices.Contains(o.From, stream) && !stage.IsKind(o.StateKind) {
			readers = append(readers, o)
		}
	}
	return readers
}

// onlyReader returns the name of the only reader of an operator, if that reader has no other input
// and has the given description. Otherwise it returns "". A sink counts as a further reader.
func onlyReader(b *blueprint.Blueprint, operator, does string) string {
	writes := func(s blueprint.SinkBlueprint) bool { return slices.Contains(s.From, operator) }
	readers := readersOf(b, operator)
	if len(readers) != 1 || len(readers[0].From) != 1 || readers[0].Does != does || slices.ContainsFunc(b.Sinks, writes) {
		return ""
	}
	return readers[0].Name
}

// asTop returns the ranking if o is a top in one of the patterns above, and otherwise nil.
func asTop(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) *ranking {
	r := &ranking{name: o.Name}
	if o.StateKind != topVerb || json.Unmarshal(o.StateSpec, &r.state) != nil {
		return nil
	}
	// Below, ties is true if rows can share a rank, as with RANK. place names the column for the
	// rank, or is "".
	r.n, _ = strconv.Atoi(o.StateArgs["top.n"])
	ties, place := cmp.Or(o.StateArgs["top.ties"], "row_number") != "row_number", o.StateArgs["top.place_as"]
	s := &r.state
	r.several = r.n > 1 || ties
	// In a plan of version 0, a top that was compiled from SQL has typed input. It has output: changes
	// if, and only if, it keeps several rows and has no window. Any other top is left alone.
	if emitsRows(*o) || s.Input.Columns == nil || s.Changes != (r.several && s.Window == nil) {
		return nil
	}

	// r.state was read from the old description. From here on, it describes today's top.
	if s.Window == nil {
		s.EmitRows(r.n, ties, place != "")
		s.ByOffset = readsOffset(o)
	}
	// The readers got JSON objects with the input columns, and with the rank if the query selects
	// it.
	r.read = packed.FormerRows{Form: packed.InObject, From: objects, To: s.Input}
	if place != "" {
		r.read.To.Columns = append(slices.Clip(s.Input.Columns), [2]string{place, row.Int.String()})
	}
	r.results = r.read

	r.findUnwrapper(b)
	// A table directly after a top-1 has stored the list, and not the unwrapped row.
	if !r.several && b.Operator(o.Name+stepname.Rows) != nil {
		r.results.Form, r.results.From = packed.InList, rowOf([2]string{top.ListColumn, row.Any.String()})
	}
	// The top was written by hand if its sort terms (top.by) are not all sql("...") expressions, or
	// if its rows have other keys than SQL gave them.
	if r.unwrapper == "" || !terms.MatchString(o.StateArgs["top.by"]) || !r.hasRowKeys(b, o) {
		return nil
	}
	return r
}

// readsOffset reports whether the order of the top o includes the Kafka offset.
func readsOffset(o *blueprint.OperatorBlueprint) bool {
	return strings.Contains(o.StateArgs["top.by"], "METADATA('offset')")
}

// findUnwrapper sets r.unwrapper, and r.splitter for several rows in windows. r.unwrapper stays
// empty if the readers of the top fit none of the patterns.
func (r *ranking) findUnwrapper(b *blueprint.Blueprint) {
	switch {
	// The cases are the three patterns at the top of this file.
	case !r.several:
		r.unwrapper = onlyReader(b, r.name, "map top[0]")
	case r.state.Window == nil:
		r.unwrapper = onlyReader(b, r.name, "map "+top.ElementColumn)
	default:
		r.splitter = onlyReader(b, r.name, "flat_map "+written("RANKED_ROWS(top::STRING)"))
		r.unwrapper = onlyReader(b, r.splitter, "map "+top.ElementColumn)
	}
}

// hasRowKeys reports whether the table of the unwrapper, if there is one, has the keys that the new top makes.
func (r *ranking) hasRowKeys(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	table := b.Operator(r.unwrapper + stepname.Rows)
	if table == nil {
		return true
	}
	if !r.several {
		return table.Key == o.Key && table.KeyMeans == o.KeyMeans
	}
	return table.Key == formerRowKey(o)
}

// formerRowKey returns the key that SQL has given to one of several rows of a top, or "". It has
// the parts of the top's key and then the position, as in ROW(KEY(1), position).
func formerRowKey(o *blueprint.OperatorBlueprint) string {
	list := steps.SQL(o.Key)
	if list == nil || !list.Calls("ROW") {
		return ""
	}
	var parts []string
	for i, value := range list.Args {
		parts = append(parts, expr.Stored(value, expr.Part, "KEY", expr.IntLiteral(i+1)).Text)
	}
	return written("ROW(" + strings.Join(append(parts, "position::BIGINT"), ", ") + ")")
}

// rowOf describes typed rows. Each column is a name and a type.
func rowOf(columns ...[2]string) keyed.Values {
	return keyed.Values{Format: format.Row.String(), Columns: columns}
}

// written returns SQL as a pipeline file has it.
func written(sql string) string { return "sql(" + strconv.Quote(sql) + ")" }
