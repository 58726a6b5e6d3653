package rankings

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/released/internal/prose"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/verb"
)

// A converted ranking emits typed rows in place of JSON objects or arrays. That affects the steps
// downstream in two ways. Those that store the rows need a conversion, up to the first step that
// makes new rows, such as a map. And the stored descriptions further on quote the old steps, as in
// a key that means "shop of top[0]", which would look like an edit. This file corrects both.
//
// A call is an operator that calls a user's function, and adds the result to each row as a field.

// convertReaders converts the rows of a stream in the operators that store them or pass them on. A
// join is converted only if the stream feeds its right side and not its left. That is where SQL has
// put the top that gives a table its join key; see joins.go.
func (c *Conversion) convertReaders(stream string, rows packed.FormerRows) {
	for _, o := range readersOf(c.plan, stream) {
		if sides := o.Sides(); sides[verb.Right] != nil {
			if !slices.Contains(sides[verb.Left], stream) {
				c.convertJoin(o, rows)
			}
			continue
		}
		c.convertStage(o.Name+stepname.Order, rows)
		c.convertInput(o, rows)

		// A filter and the call of a function pass the rows on. The operator of the same name in
		// the new graph tells whether o keeps the fields of its input, and which it adds.
		var successor *dag.OperatorNode
		if g := c.now.Graph(); g != nil {
			successor = g.Operator(o.Name)
		}
		switch {
		case strings.HasPrefix(o.Does, "filter "):
			c.convertReaders(o.Name, rows)
		case successor != nil && successor.KeepsFields():
			c.convertCall(o, withResults(rows, successor))
		}
	}
}

// withResults adds the columns that the call of a function adds to its rows.
//
// If a function downstream of the ranking adds the field t, the steps after the call have stored t
// too. So t joins both the old columns (From) and the new ones (To). The exception is old rows that
// are JSON objects: their description lists no columns, so t is added only to To.
func withResults(rows packed.FormerRows, call *dag.OperatorNode) packed.FormerRows {
	for _, column := range keyed.ValuesOf(&call.Out).Columns {
		if call.In.Fields.Index(column[0]) >= 0 {
			continue
		}
		rows.To.Columns = append(slices.Clip(rows.To.Columns), column)
		if rows.Form != packed.InObject {
			rows.From.Columns = append(slices.Clip(rows.From.Columns), column)
		}
	}
	return rows
}

// convertCall converts the results of a call, which it stores if its input is a table.
func (c *Conversion) convertCall(o *blueprint.OperatorBlueprint, results packed.FormerRows) {
	c.convertReaders(o.Name, results)

	// The readers get changes with an old and a new row, but the stage Rows gets plain rows.
	results.Carrier = ""
	c.convertStage(o.Name+stepname.Rows, results)
}

// downstream returns the steps that the results of some operators reach.
func (c *Conversion) downstream(operators ...string) (steps []*blueprint.OperatorBlueprint) {
	reached := slices.Clone(operators)
	for i := range c.plan.Operators { // in topological order
		o := &c.plan.Operators[i]
		if slices.ContainsFunc(o.From, func(name string) bool { return slices.Contains(reached, name) }) {
			steps, reached = append(steps, o), append(reached, o.Name)
		}
	}
	return steps
}

// unwrapColumns edits the expressions downstream of a last row by arrival. The old aggregate
// wrapped each column in an array, so its readers took the first item. They now read the column
// itself.
func (c *Conversion) unwrapColumns(r *ranking) {
	var reads []string
	for _, array := range r.last.arguments {
		column := array.Args[0]
		reads = append(reads, quoted(expr.FirstItem(column).Text), quoted(column.Text))
	}
	c.replaceBehind(r.name, reads...)

	for _, o := range c.downstream(r.name) {
		c.renameCall(r.name, o)
	}
}

// quoted returns SQL as the JSON of a plan has it: escaped once for sql("...") and once for JSON,
// but without the surrounding quotes.
func quoted(sql string) string {
	text := jsonOf(strconv.Quote(sql))
	return string(text[len(`"\"`) : len(text)-len(`\""`)])
}

// replaceBehind replaces texts in the steps downstream of an operator. pairs is as for strings.NewReplacer.
func (c *Conversion) replaceBehind(operator string, pairs ...string) {
	replacer := strings.NewReplacer(pairs...)
	for _, o := range c.downstream(operator) {
		var replaced blueprint.OperatorBlueprint
		if json.Unmarshal([]byte(replacer.Replace(string(jsonOf(o)))), &replaced) == nil {
			*o = replaced
		}
	}
}

// renameCall gives the result field of a stored call the name that it has in the new plan, if
// nothing else differs. The two names differ because they end in a hash of the call's arguments, and
// those no longer take the first item of an array; see unwrapColumns. The rename is also noted in
// c.calls for each step downstream of the ranking. Conversion.Destination needs that for in-flight
// records, because the name of their destination lists their columns.
func (c *Conversion) renameCall(ranking string, was *blueprint.OperatorBlueprint) {
	is := c.now.Operator(was.Name)
	if is == nil {
		return
	}

	// old[1] and field[1] are the stored and the new name of the result field.
	old, field := callField.FindStringSubmatch(was.Does), callField.FindStringSubmatch(is.Does)
	if old != nil && field != nil && strings.ReplaceAll(was.Does, old[1], field[1]) == is.Does {
		c.replaceBehind(ranking, old[1], field[1])
		for _, o := range c.downstream(ranking) {
			c.calls[o.Name] = append(c.calls[o.Name], old[1], field[1])
		}
	}
}

// callField matches the generated result field in the description of a call.
var callField = regexp.MustCompile(`\binto: (\w+_[0-9a-f]{12})`)

// adoptKeys gives the steps downstream of the rankings the meanings of their keys in the new
// pipeline, if the same steps compute those keys. The stored meanings quote the former steps.
//
// A count by shop downstream of a top-1 has stored a meaning like "shop of top[0]". Its keys are the same
// today, so it gets the new text. Filters are ignored, because they change no key.
func (c *Conversion) adoptKeys(rankings []string) {
	stored, current := prose.WithSteps(c.plan, c.now)
	// same reports whether equal steps lead from the sources to a stored and a new stream. A stream
	// without an operator is a source, which must keep its name. known caches the answers.
	known := map[[2]string]bool{}
	var same func(was, is string) bool
	same = func(was, is string) bool {
		a, b, pair := stored.Operator(was), current.Operator(is), [2]string{was, is}
		if a == nil || b == nil {
			return a == b && was == is
		}
		if _, done := known[pair]; !done {
			known[pair] = a.Key == b.Key && a.Step.SameResults(b.Step) &&
				slices.EqualFunc(unfiltered(c.plan, a), unfiltered(c.now, b), same)
		}
		return known[pair]
	}

	for _, was := range c.downstream(rankings...) {
		for i := range c.now.Operators {
			is := &c.now.Operators[i]
			// The successor of the step, perhaps renamed, must have the same key expression over
			// the same inputs.
			if (is.Name == was.Name || is.Previously == was.Name) && was.Key == is.Key &&
				slices.EqualFunc(unfiltered(c.plan, was), unfiltered(c.now, is), same) {
				was.KeyMeans = is.KeyMeans
			}
		}
	}
}

// unfiltered returns the inputs of o, with each filter replaced by the streams that feed it.
func unfiltered(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) (inputs []string) {
	filters := func(o *blueprint.OperatorBlueprint) bool { return strings.HasPrefix(o.Does, "filter ") }
	for _, name := range o.From {
		inputs = append(inputs, b.Skipping([]string{name}, filters)...)
	}
	return inputs
}
