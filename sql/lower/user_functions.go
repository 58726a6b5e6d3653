package lower

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/sql/analysis"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// The rest of the compiler treats the call of a user's function as any other expression. This file
// then goes through the operators of the generated pipeline, and hoists each call: it moves the call
// into a new operator with the verb apply, which stores the result in a field. The operator that had
// the call, its reader, follows directly and reads that field. A new kind of query therefore needs no
// code for functions.
//
// A formula is a value in the pipeline file that contains sql("...") expressions. Its field forms
// has, for each of them, the expression at index 0 and then its guards.

// rawField is the field into which the value of a table with the format raw is moved. Such a value
// has no fields, so the result of a call could not be added to it otherwise.
const rawField = "raw_value"

// maxApplies limits the operators with apply in a job, each of which has connections and buffers.
const maxApplies = 500

// contents tells what the records of a stream hold besides their columns.
type contents struct {
	// calls has the calls whose results are fields of the records.
	calls []analysis.HoistedCall
	// raw is the SQL type of a value with the format raw, or empty. boxed is true once it is in rawField.
	raw   string
	boxed bool
}

// hoisting is the state of the pass that moves the calls.
type hoisting struct {
	*lowering
	// written has all sources and operators from before this pass. New operators must avoid their names.
	written section
	// streams has the contents of the output of each source and operator, by name. applies counts
	// the operators that have been added for calls.
	streams map[string]contents
	applies int
}

// filterAfterJoins moves the conditions that call a user's function out of the ON of each inner join,
// into a filter after the join. Only there can the hoisted call read the columns of both sides.
func filterAfterJoins(outputs []*relation.Output) {
	var all []*relation.Relation
	for _, out := range outputs {
		all = upstream(all, out.Relation)
	}
	for _, r := range all {
		if r.Join != nil {
			r.Join.FilterByFunctions()
		}
	}
}

// hoistCalls moves each call of a user's function into an operator of its own, and refuses the
// calls for which that is not possible.
func hoistCalls(l *lowering) {
	h := hoisting{lowering: l, written: l.operators, streams: map[string]contents{}}
	for _, s := range l.Sources {
		if l.sources.find(s.Name, "format").value.Value == "string" {
			h.streams[s.Name] = contents{raw: tabledef.RawType(s.Table.Fields[0]).String()}
		}
	}
	for _, source := range l.sources.children() {
		h.refuseCalls(source.formulas(), "a WATERMARK on the result of your function",
			"compute the time with built-in functions, or write the rows to a topic first")
	}

	// Build the section again, so that each new operator precedes its reader.
	operators := l.operators.children()
	h.written.value = &yaml.Node{Content: slices.Concat(l.sources.value.Content, l.operators.value.Content)}
	l.operators.value.Content = nil
	for _, o := range operators {
		h.rewriteOperator(o)
		l.operators.value.Content = append(l.operators.value.Content, o.key, o.value)
	}

	for _, sink := range l.sinks.children() {
		h.dropResults(sink)
	}
}

// refuseCalls reports the first of formulas that calls a user's function as unsupported. what names
// the construct in the message, and instead is the advice.
func (h *hoisting) refuseCalls(formulas []formula, what, instead string) {
	if i := slices.IndexFunc(formulas, formula.callsFunction); i >= 0 {
		h.report.Unsupported(formulas[i].pos, what, instead)
	}
}

// rewriteOperator moves the calls in the expressions of o into operators before it, and refuses
// those that remain. A filter or a retime passes its records on with the results of those calls, so
// h.streams notes them for its readers to share.
func (h *hoisting) rewriteOperator(o section) {
	formulas := o.formulas()
	if o.index("lookup") >= 0 {
		isOther := func(f formula) bool { return f.value != o.find("lookup", "on").value }
		h.refuseCalls(slices.DeleteFunc(slices.Clone(formulas), isOther), "your function in this condition of a lookup",
			"call it in WHERE, or in a view of the left side")
	}

	left := h.rewriteInput(o, o.find("from"), "left.", formulas)
	if o.index("join") >= 0 {
		h.rewriteInput(o, o.find("join", "with"), "right.", formulas)
		h.refuseCalls(formulas, "your function on columns of both sides in this join or subquery",
			"give each call the columns of one side, or use an inner JOIN")
	} else {
		h.refuseCalls(formulas, "your function in a condition that reads other rows of a match",
			"write LAST(f(A.x)) for f(A.x), or compute it as a column of a view")
	}
	for _, f := range formulas {
		f.write()
	}

	if o.index("filter") < 0 && o.index("retime") < 0 {
		return
	}
	for _, f := range formulas {
		// Only the records that meet the filter's condition go on. So a result that was computed
		// under that condition is present in all of them.
		for i := 0; f.value == o.find("filter").value && i < len(left.calls); i++ {
			left.calls[i] = left.calls[i].Behind(f.forms[0][0])
		}
	}
	h.streams[o.key.Value] = left
}

// rewriteInput moves the calls that read one input of o into operators on that input, and returns
// what the records of that input then hold. from is the key that names the input. side is "left."
// or "right.", the prefix of the input's fields in the condition of a join.
func (h *hoisting) rewriteInput(o, from section, side string, formulas []formula) contents {
	in := h.streams[from.value.Value]
	// A raw value has no fields, so it must become a field itself before a result can be added.
	if in.raw != "" && !in.boxed && slices.ContainsFunc(formulas, formula.callsFunction) {
		h.insert(o, from, "value", "the value as a field").sub("map").set(rawField, expression("VALUE()::"+in.raw))
		in.boxed = true
	}
	if in.boxed {
		readBoxed(formulas)
	}

	hoister := analysis.Hoister{Calls: slices.Clone(in.calls)}
	// In these verbs, equal calls at different places of the script each get a result of their own, so
	// that SELECT token(), token() makes two calls. In other verbs, equal calls share one result.
	hoister.Separates = o.index("map") >= 0 || o.index("flat_map") >= 0 || o.index("filter") >= 0
	// The first pass moves the calls that every record reaches. The second moves those under a
	// condition, which can then share the results of the first.
	for _, hoister.Unconditional = range []bool{true, false} {
		for _, f := range formulas {
			if aim(&hoister, o, f, side) {
				for _, parts := range f.forms {
					parts[0] = hoister.Rewrite(parts[0])
				}
			}
		}
	}

	added := hoister.Calls[len(in.calls):]
	h.applies += len(added)
	if len(added) > 0 && (hoister.Full() || h.applies > maxApplies) {
		h.report.Errorf(o.pos, "a query may have 99 calls of your functions, and a job %d; "+
			"let one function return a ROW with several values", maxApplies)
		return in
	}
	// Write the repetitions of an equal call last, so that adding one does not change the input of the
	// operators for the other calls.
	for _, call := range analysis.RepeatsLast(added) {
		h.writeCall(o, from, call)
	}
	in.calls = hoister.Calls
	return in
}

// aim tells hoister how the formula f of the operator o names the fields of the input side, and
// reports whether f reads that input. join.on reads both inputs, with the prefixes "left." and
// "right.". join.key reads only the right one, and every other formula only the left one. The names
// in match.values are values of a pattern match, and no fields of the input.
func aim(hoister *analysis.Hoister, o section, f formula, side string) bool {
	hoister.Prefix = ""
	if f.value == o.find("join", "on").value {
		hoister.Prefix = side
	}

	ofMatch := o.find("match", "values")
	hoister.FieldOf = func(name string) string {
		field, found := strings.CutPrefix(name, hoister.Prefix)
		if !found || ofMatch.index(name) >= 0 {
			return ""
		}
		return field
	}
	return hoister.Prefix != "" || (side == "right.") == (f.value == o.find("join", "key").value)
}

// readBoxed makes formulas read rawField in place of the value.
func readBoxed(formulas []formula) {
	field := func(read *expr.Expr) string {
		if read.Op == expr.Part && read.Name == "VALUE" {
			return rawField
		}
		return ""
	}

	for _, f := range formulas {
		for _, parts := range f.forms {
			for i, e := range parts {
				parts[i] = e.ReplaceReads(field)
			}
		}
	}
}

// insert adds an operator before reader, and returns it. from is the key of reader that names an
// input. The new operator reads that input, and from is changed to name the new operator.
func (h *hoisting) insert(reader, from section, role, about string) section {
	o := h.add(h.operators, h.written, itemName(reader.key.Value+"-"+role), reader.pos, about)
	input := *from.value
	o.put("from", &input)
	*from.value = *scalar(o.key.Value)
	return o
}

// writeCall inserts the operator with the verb apply that makes one call before reader. A function
// that the script does not declare is built in, such as the one that supplies RAND().
func (h *hoisting) writeCall(reader, from section, call analysis.HoistedCall) {
	role := call.Function
	if call.Repeats != "" {
		role += "-again"
	}
	o := h.insert(reader, from, role, "calls "+call.Function+"; over a table, each row is stored with its result")

	verb := o.sub("apply")
	f, isDeclared := h.Script.Functions[call.Function]
	at := reader.pos
	if isDeclared {
		at = f.Name.Pos
	}
	verb.at(at).set("function", call.Function)
	verb.set("args", expression(call.Arguments.FullText()))
	verb.set("into", call.Field)
	if !isDeclared {
		return
	}

	verb.set("type", f.Returns.String())
	if f.Table {
		verb.set("list", "true")
	}
	o.apply(functionSettings(f))
}

// functionSettings returns the options of f as keys of its operators. on_error and dead_letter
// belong to the operator itself, and all others to its verb apply.
func functionSettings(f *syntax.Function) (settings []connector.Setting) {
	for _, option := range f.Options {
		path := strings.SplitN(option.Key, ".", 2)
		if option.Key != "on_error" && option.Key != "dead_letter" {
			path = slices.Insert(path, 0, "apply")
		}
		settings = append(settings, connector.Setting{Pos: option.Pos, Path: path, Value: option.Value})
	}
	return settings
}

// dropResults removes the results of calls from the records before they reach sink. A filter that
// has called a function passes the result on as a field, which is no column of the output.
func (h *hoisting) dropResults(sink section) {
	from := sink.find("from")

	var fields []string
	for _, call := range h.streams[from.value.Value].calls {
		fields = append(fields, call.Field)
	}
	if fields != nil {
		h.insert(sink, from, "columns", "the rows without the results of functions").setList("drop", fields...)
	}
}
