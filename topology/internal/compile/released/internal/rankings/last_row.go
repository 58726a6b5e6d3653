package rankings

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/internal/verbs/top"
)

// Plans of version 0 compute some queries for the last row of each key with an aggregate:
//
//	stored:     latest-last.order -> latest-last, with max(ROW_VERSION(...)) -> map VERSION_ROW
//	converted:  latest-top, with n: 1 and by: time desc, offset desc
//
// ROW_VERSION packs a row into a string that sorts by time and offset. This file recognizes such an
// aggregate, and writes the description that the top would have had. last_row_entries.go converts
// its state.
//
// ../../../doc.go defines "top" and "stage".

// lastRow is an aggregate that keeps the last row of each key. It has two variants. One orders the
// rows by time, and has the single field max(ROW_VERSION(time, offset, name, value, ...)). Its
// results have the form packed.InVersion. The other orders them by arrival, and has
// last(ARRAY(column)) for each column. Its results have the form packed.InArrays.
type lastRow struct {
	layout *aggregate.Layout
	// arguments has the argument of each aggregate function: the call of ROW_VERSION or ARRAY.
	arguments []*expr.Expr
	// nullsFirst is true if top.by begins with "(time IS NULL) desc", which ranks rows without a time
	// first.
	nullsFirst bool
}

// positionsField orders the rows that UNNEST has made of one record.
const positionsField = "positions$"

// asLastRow returns the ranking if o is an aggregate as lastRow describes it, and otherwise nil.
//
// It also sets r.results, the form of the aggregate's results, and r.read, the form that its
// readers got. They differ in the variant by time, where a map has unpacked the string of
// ROW_VERSION into a JSON object.
func asLastRow(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) *ranking {
	// The operator must be a running aggregate, which is what has a State. As SQL generated it, it
	// has one input, a name such as latest-last, and no emit: on_checkpoint (State.Time).
	if o.State == nil || o.State.Time || len(o.From) != 1 || !numberedName.MatchString(o.Name) {
		return nil
	}
	r := &ranking{name: o.Name, n: 1, last: &lastRow{layout: o.State}}
	r.results = packed.FormerRows{Form: packed.InArrays, From: rowOf(), To: columnsOf(b.Operator(o.From[0]))}
	if r.results.To.Columns == nil {
		return nil
	}

	for _, f := range o.State.Fields {
		argument := steps.SQL(f.Argument)
		switch {
		case argument == nil:
			return nil
		// The variant by arrival: each column c is stored as c: last(ARRAY(c)).
		case f.Function == "last" && argument.Calls("ARRAY") && len(argument.Args) == 1 && argument.Args[0].Name == f.Name:
			r.results.Arrays++
		// The variant by time, whose single field has the whole row.
		case f.Function == "max" && argument.Calls("ROW_VERSION") && len(o.State.Fields) == 1:
			r.results.Form = packed.InVersion
			r.unwrapper = onlyReader(b, o.Name, "map "+written("VERSION_ROW("+f.Name+"::STRING)"))
		default:
			return nil
		}
		r.last.arguments = append(r.last.arguments, argument)
		r.results.From.Columns = append(r.results.From.Columns, [2]string{f.Name, sqleval.Storage(argument.Type).String()})
	}

	r.read = r.results
	if r.results.Form == packed.InArrays {
		return r
	}
	// In the variant by time, SQL always made the map VERSION_ROW the aggregate's only reader.
	if r.unwrapper == "" {
		return nil
	}
	r.read.Form, r.read.From = packed.InObject, objects
	return r
}

// mappedColumn matches one NAME: sql("...") in the description of a map.
var mappedColumn = regexp.MustCompile(`(?s)(?:^map |, )(.+?): (` + sqlPattern + `)`)

// columnsOf returns the columns of a map that SQL has generated. The result is empty if o is nil or
// any other operator.
func columnsOf(o *blueprint.OperatorBlueprint) keyed.Values {
	if o == nil || mappedColumn.ReplaceAllString(o.Does, "") != "" {
		return keyed.Values{}
	}

	values := rowOf()
	for _, column := range mappedColumn.FindAllStringSubmatch(o.Does, -1) {
		// The first group of the match is the name, and the second is the expression.
		value := steps.SQL(column[2])
		if value == nil {
			return keyed.Values{}
		}
		values.Columns = append(values.Columns, [2]string{column[1], sqleval.Storage(value.Type).String()})
	}
	return values
}

// convertLastRow turns the aggregate and its stage Order into a top.
//
// It edits the stored plan: the stage disappears, and the aggregate gets the description that a
// top-1 would have stored. It registers ranking.lastRows to convert the entries during the restore.
func (c *Conversion) convertLastRow(r *ranking) {
	order, layout := r.name+stepname.Order, r.last.layout
	// Form is the version of the bytes that the top stores, which the converted entries have.
	r.state = top.State{Form: 1, Input: r.results.To, Latest: r.results.Form == packed.InArrays}
	// The top keeps the TTL (Life) of the aggregate, and its option final_at (DeadlineState), the
	// time at which a key leaves the state. It emits one row for each key, without ties or a column
	// for the rank.
	r.state.KeysState = expiry.KeysState{Expires: layout.Life != nil, DeadlineState: layout.DeadlineState}
	r.state.EmitRows(1, false, false)
	if o := c.plan.Operator(order); o != nil {
		var waiting stage.State
		r.state.Timed = json.Unmarshal(o.StateSpec, &waiting) == nil && waiting.Timed
	}

	// A top sorts in its own queue. So it takes over the waiting and the in-flight records of the
	// stage, and the stage's element of Backlogs, which describes records that wait because of a TTL.
	c.remove(order)
	c.receivers[order] = r.name
	if backlog, sorts := c.plan.Backlogs[order]; sorts {
		c.plan.Backlogs[r.name] = backlog
		delete(c.plan.Backlogs, order)
	}
	c.sources[r.name] = source{[]string{r.name, order}, r.lastRows}

	o := c.plan.Operator(r.name)
	// By arrival, all rows have the same rank, and latest: true lets the newest win.
	by, options := written("1"), ", latest: true"
	if !r.state.Latest {
		by, options = r.byTime(c.now, o), ""
	}
	o.Does = "top n: 1, by: {" + by + "}" + options + ", output: rows" + timing(o)
	o.State, o.StateKind = nil, topVerb
	o.StateArgs = map[string]string{topVerb: "present", "top.n": "1", "top.by": by, dag.InputArg: r.state.Input.String()}
	r.state.ByOffset = readsOffset(o)
}

// byTime returns top.by for the aggregate o: time, offset and any UNNEST positions, all descending.
// The old aggregate ignored NULLS FIRST, so the stored plan does not show it. The term for it is
// added if a top over the same input has it in the new plan.
func (r *ranking) byTime(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint) string {
	version := r.last.arguments[0].Args
	// The arguments of ROW_VERSION are the time (0), the offset (1), and then the name (2) and the
	// value (3) of the first column.
	by := written(version[0].Text) + " desc, " + written(version[1].Text) + " desc"
	if r.last.hasPositions() {
		by += ", " + written(version[3].Text) + " desc"
	}

	withNulls := written("("+version[0].Text+" IS NULL)") + " desc, " + by
	r.last.nullsFirst = slices.ContainsFunc(now.Operators, func(is blueprint.OperatorBlueprint) bool {
		return slices.Equal(is.From, o.From) && is.StateArgs["top.by"] == withNulls
	})
	if r.last.nullsFirst {
		return withNulls
	}
	return by
}

// hasPositions reports whether the first column that ROW_VERSION packs is positionsField. The name
// of that column is the third argument, after the time and the offset.
func (l *lastRow) hasPositions() bool {
	version := l.arguments[0].Args
	return len(version) > 3 && version[2].Name == positionsField
}

// keptFor matches the TTL in the description of an aggregate.
var keptFor = regexp.MustCompile(`, kept for (\w+)(?:, [a-z ]+)*$`)

// timing returns the end of the description of the top that replaces the aggregate o. For ", kept
// for 1h", that is "; ttl: 1h".
func timing(o *blueprint.OperatorBlueprint) string {
	var options []string
	if ttl := keptFor.FindStringSubmatch(o.Does); ttl != nil {
		options = append(options, "ttl: "+ttl[1])
	}
	if o.State.HasDeadline() {
		options = append(options, o.State.DeadlineText())
	} else if o.State.Final {
		options = append(options, "final: true")
	}
	if strings.HasSuffix(o.Does, dag.OnArrivalSuffix) {
		options = append(options, "order: arrival")
	}

	if options == nil {
		return ""
	}
	return "; " + strings.Join(options, ", ")
}
