package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/verb"
)

// Each warning here is about a pipeline that runs, but probably gives other results than its author
// expects. In filter: day > 2026-01-31, for example, the date is a subtraction. Warnings change
// nothing in the graph.
//
// ../doc.go defines "top".

// LintOptions give Lint the facts that a Spec does not hold. All fields are optional.
type LintOptions struct {
	// Quoted reports whether the expression at a path is written in YAML quotes.
	Quoted func(path string) bool
	// Written returns the value at a path before its environment variables are replaced.
	Written func(path string) string
	// Members lists, by source name, top-level members that sample JSON values have. They count
	// as fields in addition to the declared ones.
	Members map[string][]string
	// Generated reports whether an operator was compiled from a SQL script. Lint then does not warn
	// that its results depend on the order in which records arrive, because the SQL compiler has its
	// own warning for that.
	Generated func(operator string) bool
}

// Lint returns the warnings that compiling has found, and those about expressions and options that
// are valid but probably not what the author meant. graph must be the result of compiling spec.
func Lint(spec written.Spec, graph *dag.Graph, o LintOptions) []written.Fault {
	l := linter{options: o, origins: map[string][]string{}, warnings: slices.Compact(slices.Clone(graph.Warnings))}
	for _, s := range graph.Sources {
		if s.Shape.Format == format.JSON {
			l.origins[s.Name] = []string{s.Name}
			l.nestedFields(&s)
			l.lostDeletes(graph, &s)
		}
		l.timeFrom(&s)
		l.tableStart(&s)
	}
	for i := range graph.Operators {
		node := &graph.Operators[i]
		at := slices.IndexFunc(spec.Operators, func(o written.OperatorSpec) bool { return o.Name == node.Name })
		// The compiler adds operators that spec lacks: one for each branch, and a last_row for the key
		// of a sink (sink_key.go). They keep the fields of their input.
		if at < 0 {
			l.origins[node.Name] = l.origins[node.From[0]]
		} else {
			l.operator(&spec.Operators[at], node)
			l.rankedUpdates(graph, spec, node)
			l.arrivalOrder(node)
		}
	}
	for i, sink := range graph.Sinks {
		for j := range sink.Inputs {
			key := []written.NamedText{{Name: "sinks." + sink.Name + ".key", Text: spec.Sinks[i].Key}}
			if sink.Route != nil {
				key = append(key, written.NamedText{Name: "sinks." + sink.Name + ".topic_from", Text: sink.Route.From})
			}
			l.expressions(key, &sink.Inputs[j].Shape, l.origins[sink.From[j]])
		}
	}
	l.streamsThatCannotWait(graph)
	if o.Written != nil {
		l.secretVariables(graph)
	}
	return l.warnings
}

// linter gathers the warnings of one pipeline.
type linter struct {
	options LintOptions
	// origins names, for each stream, the JSON sources whose fields it keeps.
	origins  map[string][]string
	warnings []written.Fault
}

// sampled reports whether the sample values of one of the sources in origins have a member.
func (l *linter) sampled(origins []string, member string) bool {
	has := func(source string) bool { return slices.Contains(l.options.Members[source], member) }
	return slices.ContainsFunc(origins, has)
}

// warn adds a warning at a path of the pipeline file, unless it has been added already.
func (l *linter) warn(path, message string, args ...any) {
	if w := (written.Fault{Path: path, Message: fmt.Sprintf(message, args...)}); !slices.Contains(l.warnings, w) {
		l.warnings = append(l.warnings, w)
	}
}

// secretVariables warns about an environment variable in an expression that looks like a secret.
// Its value becomes part of the expression's text, which plans and checkpoints show.
func (l *linter) secretVariables(graph *dag.Graph) {
	for _, path := range graph.ExpressionPaths {
		for _, name := range expression.SecretVariables(l.options.Written(path)) {
			l.warn(path, "the value of ${%[1]s} becomes part of the expression, which plans, "+
				"checkpoints and dead letters show; "+
				"if it is a secret, use hmacSHA256(x, secretEnv(%[1]q))", name)
		}
	}
}

// nestedFields warns about a declaration such as order.amount beside order. It declares a top-level
// field with a dot in its name, so its type does not apply to the nested one.
func (l *linter) nestedFields(s *dag.SourceNode) {
	for _, c := range s.Shape.Fields.Columns {
		if outer, _, dotted := strings.Cut(c.Name, "."); dotted && s.Shape.Fields.Index(outer) >= 0 {
			l.warn("sources."+s.Name+".fields."+c.Name,
				"declares a top-level field with a dot in its name, and has no effect on the "+
					"fields inside %s; convert a nested field where it is used, as in decimal(%s)", outer, c.Name)
		}
	}
}

// onlyTimestamp reports whether n only converts the record's timestamp, as toMillis(timestamp) does.
func onlyTimestamp(n scalar.Node) bool {
	if call, ok := n.(scalar.Call); ok && len(call.Args) == 1 {
		return onlyTimestamp(call.Args[0])
	}

	c, _ := n.(scalar.Column)
	return c.Kind == scalar.Attribute && c.Name() == "timestamp"
}

// timeFrom warns about a time.from that calls now(), or does not read the field that it seems to
// name.
func (l *linter) timeFrom(s *dag.SourceNode) {
	if s.Extraction.Program == nil {
		return
	}
	path, source := "sources."+s.Name+".time.from", strings.TrimSpace(s.Extraction.Program.Source())
	usage := expression.Lint(source)
	if usage.Clock {
		l.warn(path, "now() reads the wall clock, so a replay puts records into other windows; "+
			"use a field, or leave time.from out to use the Kafka timestamp")
	}
	// Without time.from, the time is the Kafka timestamp anyway. So a user who writes timestamp
	// probably means a field of that name, even if no declaration or sample shows one.
	if s.Shape.Format == format.JSON && onlyTimestamp(expression.Parse(source)) {
		l.warn(path, "timestamp is the Kafka record's timestamp here, and hides a field of that name; "+
			"write value.timestamp to read the field, or leave time.from out to use the Kafka timestamp")
		return
	}
	l.hiddenFields(path, usage, usage.Members, &s.Shape, l.origins[s.Name])
}

// tableStart warns about a table that is not read from its beginning.
func (l *linter) tableStart(s *dag.SourceNode) {
	if s.Rows != nil && s.Start != (written.Start{}) {
		l.warn("sources."+s.Name+".start",
			"the table lacks every row that was last written before this position, so joins find no match "+
				"for those keys and aggregates miss them; remove start to load the whole table")
	}
}

// rankedUpdates warns about a top whose input has a row for each update of an aggregate. Behind a
// running count by shop, a top-3 could list one shop with the counts 9, 8 and 7.
//
// The trait Results identifies the verbs: Rankings a top, RunningRows a running aggregate, and
// ProvisionalRows a window that emits rows before it closes.
func (l *linter) rankedUpdates(graph *dag.Graph, spec written.Spec, node *dag.OperatorNode) {
	// Only a top over a stream is affected. In a table, each update replaces the previous row.
	if node.Compiled.Traits.Results != verb.Rankings || node.In.Table {
		return
	}
	for _, o := range spec.Operators {
		if !slices.Contains(node.From, o.Name) {
			continue
		}
		var fix string
		switch graph.Operator(o.Name).Compiled.Traits.Results {
		case verb.RunningRows:
			fix = "add table: true to it, so that a new row replaces the old one"
		case verb.ProvisionalRows:
			fix = "rank its final rows instead"
		default:
			continue
		}
		l.warn("operators."+node.Name+".from",
			"%s emits a row for each update, so %s can list one of its keys several times; %s", o.Name, node.Verb, fix)
	}
}

// operator checks the keys and the expressions of one operator. It passes the origins on if
// the results keep the fields of the input.
func (l *linter) operator(o *written.OperatorSpec, node *dag.OperatorNode) {
	var origins []string
	for _, from := range o.From {
		origins = dag.Union(origins, l.origins[from])
	}
	if node.KeepsFields() {
		l.origins[o.Name] = origins
	}
	list := []written.NamedText{{Name: "operators." + o.Name + ".key", Text: o.Key}}
	for _, e := range node.Expressions {
		text := e.Arg.Text
		// The expression is only a part of the YAML value, as price is of sum(price). The
		// parentheses tell linter.constant that quotes around that value do not concern it.
		if e.Arg.Offset > 0 {
			text = "(" + text + ")"
		}
		list = append(list, written.NamedText{Name: e.Arg.Path, Text: text})
		// A verb such as set assigns a field called key.
		if out := node.Compiled.Output; out != nil && len(out.Edits) > 0 && e.Arg.Name == "key" {
			l.fieldCalledKey(e.Arg, &node.In, origins)
		}
	}
	l.expressions(list, &node.In, origins)
	if node.Sides != nil && node.Sides[verb.Right].Key != nil {
		right := &node.Sides[verb.Right]
		l.expressions([]written.NamedText{
			{Name: "operators." + o.Name + "." + node.Verb + ".key", Text: right.Key.String()},
		}, &right.Shape, l.origins[right.From[0]])
	}
}

// fieldCalledKey warns about set: {key: ...}, unless the values are known to have such a field.
func (l *linter) fieldCalledKey(a verb.Arg, in *format.Shape, origins []string) {
	if in.Fields.Index(a.Name) < 0 && !l.sampled(origins, a.Name) &&
		!slices.Contains(expression.Lint(a.Text).Members, a.Name) {
		l.warn(a.Path, "sets a field called key in the value, and the record's key stays unchanged; "+
			"use the operator's key, beside set, to change the record's key, or write value.key for the field")
	}
}

// expressions checks the expressions of one operator or sink, each named by its path.
func (l *linter) expressions(list []written.NamedText, in *format.Shape, origins []string) {
	usages := make([]expression.Usage, len(list))
	var explicit []string
	for i, e := range list {
		usages[i] = expression.Lint(e.Text)
		explicit = append(explicit, usages[i].Members...)
	}
	for i, e := range list {
		l.constant(e.Name, strings.TrimSpace(e.Text), usages[i])
		if usages[i].Clock {
			l.clock(e)
		}
		l.hiddenFields(e.Name, usages[i], explicit, in, origins)
	}
}

// clock warns about an expression that reads the wall clock, for which SQL has many functions.
func (l *linter) clock(e written.NamedText) {
	const effect = " reads the wall clock, so a record gives a different result when it is processed again, " +
		"as in a replay"
	operator, _, _ := strings.Cut(strings.TrimPrefix(e.Name, "operators."), ".")
	if strings.HasPrefix(e.Name, "operators.") && l.options.Generated != nil && l.options.Generated(operator) {
		l.warn(e.Name, "this expression"+effect+
			"; compute it from a column TIMESTAMP_LTZ(3) METADATA FROM 'timestamp' instead")
	} else {
		l.warn(e.Name, "now()"+effect+"; use timestamp, the record's time in milliseconds")
	}
}

// hiddenFields warns about names in an expression that do not read the fields with those names.
// user-id is a subtraction (Hyphenated), and offset is that of the Kafka record (Variables).
// explicit lists the fields that are read as value.NAME. origins is as in sampled.
func (l *linter) hiddenFields(path string, u expression.Usage, explicit []string, in *format.Shape, origins []string) {
	for _, name := range u.Hyphenated {
		if in.Fields.Index(name) >= 0 || l.sampled(origins, name) {
			l.warn(path, "%[1]s is evaluated as a subtraction; write value[%[1]q] to read the field", name)
		}
	}
	for _, name := range u.Variables {
		// An operator that also reads value.NAME shows that its author knows the difference.
		if !slices.Contains(explicit, name) && (hidesField(in, name) || l.sampled(origins, name)) {
			l.warn(path, "%[1]s is the Kafka record's %[1]s here and hides the field %[1]q; "+
				"write value.%[1]s to read the field", name)
		}
	}
}

// constant warns about text that is evaluated as a number: an unquoted date such as 2026-01-31, or
// a number such as "007" whose quotes YAML removes.
func (l *linter) constant(path, source string, u expression.Usage) {
	quoted := l.options.Quoted != nil && l.options.Quoted(path) && !strings.HasPrefix(source, "(")
	switch {
	case u.Date != "" && u.Date != source:
		l.warn(path, `%[1]s in this expression is a subtraction, not a date; write "%[1]s"`, u.Date)
	case u.Date != "":
		l.warn(path, `%[1]s is evaluated as an expression, a subtraction; write '"%[1]s"' for a string`, source)
	case u.Numeric && quoted:
		l.warn(path, `YAML removes the quotes, so %[1]s is evaluated as a numeric expression; `+
			`write '"%[1]s"' for a string, or remove the quotes for a number`, source)
	}
}

// hidesField reports whether the record variable name hides a declared field or a column that may
// hold something else.
//
// A name such as timestamp or offset reads the Kafka record, even if the value has such a field.
// That is harmless if the column is a copy of that variable, as after map: {offset: offset}.
// The name value (dag.WholeValue) reads the whole value, so it always hides a column of that name.
func hidesField(in *format.Shape, name string) bool {
	// After key: offset, the name stands for the key, and no longer for the Kafka record's offset.
	readsColumn := name == in.Key.Name && name != dag.WholeValue
	copied := in.Format == format.Row && in.Made[name] == name && name != dag.WholeValue
	return in.Fields.Index(name) >= 0 && !readsColumn && !copied
}
