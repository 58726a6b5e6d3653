package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// This file describes the keys of sources, operators and sinks, reads those sections into a
// topology.Spec, and gives the errors of the pipeline compiler their positions in the file. A
// verb.Arg is the generic form of a key that was read: a name with a text, or with further Args.

// property describes one key of a source, an operator or a sink.
type property = verb.Property

// sourceProperties returns the keys of a source.
func sourceProperties() []property {
	return append([]property{
		{
			Name: "topic", Doc: "Topic to read, or CLUSTER:TOPIC for one in an entry of kafka_clusters. " +
				"A source needs this key, topic_pattern, file or fill.",
		},
		{
			Name: "topic_pattern", Doc: "Regular expression (RE2) that selects the topics to read by their whole " +
				"name, in another cluster if it starts with CLUSTER:. Topics that appear later are read from their beginning.",
		},
		{
			Name: "format", Enum: topology.FormatNames(),
			Doc: "Format of the values. The default, raw, is opaque bytes. int64 is eight bytes, big endian.",
		},
		{
			Name: "fields", Form: verb.Map, Doc: "Types of the fields of JSON values: " +
				strings.Join(row.TypeNames(), ", ") + ", and decimal(P,S), date, timestamp, " +
				"timestamp(6) and timestamp(9), which the source checks in every record. " +
				"Expressions are type-checked at startup. A record goes to on_error if a field that an expression " +
				"reads has another type. Without this section, expressions may read any field; with it, only the declared ones.",
		},
		startProperty(),
		onErrorProperty("Applies to everything downstream, unless an operator overrides it."),
		deadLetterProperty(),
		topology.TimeProperty(),
		{
			Name: "on_late", Enum: topology.Policies(), Doc: "Policy for a record that is too late for a window, " +
				"a join, over or match: fail, drop or dead_letter. There is no default: " +
				"a source that feeds such an operator must choose. Only drop also accepts what window_rows, " +
				"deduplicate and an inner interval join miss, which otherwise damages the results. " +
				"A table, or a source without time, takes only drop.",
		},
		{
			Name: "late_topic", Doc: "Topic for the records that on_late: dead_letter rejects. " +
				"The default is the source's dead_letter topic.",
		},
		{
			Name: "table", Enum: []string{"true", "false"},
			Doc: "Reads the topic as a table with one row for each key, which a tombstone deletes.",
		},
		topology.FillProperty(),
	}, append(topology.DecodingProperties(), topology.FileProperties()...)...)
}

func onErrorProperty(scope string) property {
	return property{Name: "on_error", Enum: topology.Policies(),
		Doc: "Policy for a record that cannot be processed: fail (the default) stops the job, drop skips the record, " +
			"dead_letter writes it to a topic in the same transaction. " + scope}
}

func deadLetterProperty() property {
	return property{
		Name: "dead_letter", Doc: "Topic for the records that on_error: dead_letter rejects. " +
			"A record is written as the failing operator received it, so after a map it has the mapped value. " +
			"The headers weir.error, weir.reason, weir.operator, weir.source, weir.topic, " +
			"weir.partition and weir.offset identify the error and the original record.",
	}
}

// operatorProperties returns the keys of every operator, and those of the verbs.
func operatorProperties(verbs *topology.Registry) []property {
	list := []property{
		{Name: "from", Form: verb.Strings, Required: true, Doc: "Source or operator to read, or a list of them."},
		{
			Name: "previously", Doc: "Former name of the operator. The operator inherits the state that a checkpoint " +
				"or savepoint has under that name.",
		},
		{
			Name: "key", Doc: "Expression of a new key, set before the verb is applied; key keeps the record's key. " +
				"Required for a verb with state, such as aggregate. A tombstone is dropped if the expression yields no key.",
		},
		{
			Name: "table", Enum: []string{"true", "false"},
			Doc: "With true, the operators downstream see a table of the last result of each key. With false, " +
				"they see the changes of a table as a stream of rows and tombstones.",
		},
	}
	for _, v := range verbs.Verbs() {
		for _, p := range v.Properties() {
			// The key is required only in an operator with this verb, which package topology checks.
			p.Required = false
			if !slices.ContainsFunc(list, func(known property) bool { return known.Name == p.Name }) {
				list = append(list, p)
			}
		}
	}
	return append(list, onErrorProperty("The default is the upstream policy."), deadLetterProperty())
}

// isVerb reports whether the key of an operator called name selects a verb.
func isVerb(verbs *topology.Registry, name string) bool {
	return slices.ContainsFunc(verbs.Verbs(), func(v verb.Verb) bool { return v.Name == name })
}

// sinkProperties returns the keys of a sink, with a section for each kind of destination in verbs.
func sinkProperties(verbs *topology.Registry) []property {
	list := []property{
		{Name: "from", Form: verb.Strings, Required: true, Doc: "Source or operator to write, or a list of them."},
		{Name: "topic", Doc: "Topic to write. A sink needs this key or topic_from."},
		{
			Name: "key", Doc: "Expression of the key; the default is the record's key. " +
				"A tombstone is dropped if the expression yields no key.",
		},
		{
			Name: "format", Enum: topology.FormatNames(),
			Doc: "Format of the values. The default is the format of the stream, and json for rows.",
		},
	}
	for _, k := range verbs.DestinationKinds() {
		list = append(list, k.Property)
	}
	list = append(list, topology.ViewProperty())
	return slices.Concat(list, topology.EncodingProperties(), topology.RoutingProperties())
}

// sections are the parts of a pipeline whose names are the user's own.
func sections(verbs *topology.Registry) map[string][]property {
	return map[string][]property{
		"sources": sourceProperties(), "operators": operatorProperties(verbs), "sinks": sinkProperties(verbs),
	}
}

// sections returns the sections for the verbs of d, which are the built-in ones if d.verbs is nil.
// The result is read-only.
func (d *document) sections() map[string][]property {
	if d.verbs == nil {
		return builtInSections()
	}
	if d.ownSections == nil {
		d.ownSections = sections(d.verbs)
	}
	return d.ownSections
}

var builtInSections = sync.OnceValue(func() map[string][]property { return sections(nil) })

var itemName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_-]*$`)

// identifier matches the field names that an expression can use without value["NAME"].
var identifier = regexp.MustCompile(`^[\pL_][\pL\pN_]*$`)

// items reads the section sources, operators or sinks. It returns an Arg for each name in it, with
// the keys of that source, operator or sink as Items.
func (d *document) items(n *yaml.Node, section string, properties []property) []verb.Arg {
	var items []verb.Arg
	for _, e := range d.section(n, section) {
		path := join(section, e.name)
		if !itemName.MatchString(e.name) {
			d.fault(e.key, path, "%q is not a valid name, expected letters, digits, underscore and dash, "+
				"not starting with a digit", e.name)
		}
		items = append(items, verb.Arg{Name: e.name, Items: d.keys(e.value, path, properties)})
	}
	return items
}

// keys reads a section with the given keys. The result is not nil.
func (d *document) keys(n *yaml.Node, path string, properties []property) []verb.Arg {
	var names []string
	for _, p := range properties {
		names = append(names, p.Name)
	}
	args := []verb.Arg{}
	for _, e := range d.section(n, path) {
		if i := slices.Index(names, e.name); i >= 0 {
			args = append(args, d.property(properties[i], e.value, join(path, e.name)))
		} else {
			d.unknown(e, path, names)
		}
	}
	return args
}

// property reads the value n of the key p, in the form that p declares: a section with fixed keys,
// a list, a mapping with free names, or a single text. Some keys accept both a text and a mapping,
// and then n decides. Secrets and database addresses are read so that no error quotes them.
func (d *document) property(p property, n *yaml.Node, path string) verb.Arg {
	a := verb.Arg{Name: p.Name}
	switch {
	case p.Form == verb.Section, p.Keys != nil && n.Kind == yaml.MappingNode:
		a.Items = d.keys(n, path, p.Keys)
		d.requireLookupURL(a, n, path)
	case p.Secret && p.Form == verb.Map:
		a.Items = d.secrets(n, path)
	case p.Secret, d.isAddress(path):
		a.Text = d.secret(n, path)
	case p.Form == verb.Strings:
		texts, _ := d.texts(n, path)
		for _, text := range texts {
			a.Items = append(a.Items, verb.Arg{Text: text})
		}
	case p.Form == verb.Map, p.Form == verb.StringOrMap && n.Kind == yaml.MappingNode:
		a.Items = d.named(n, path, p.Paths)
	default:
		// A record key of several fields may be written as a YAML list by mistake. listKey reports
		// that and returns the expression that is meant, and returns "" for any other value.
		a.Text = d.listKey(n, path)
		if a.Text == "" {
			a.Text, _ = d.text(n, path)
		}
	}
	return a
}

// named reads a mapping whose keys are field names. If paths is true, they are the paths of fields
// to assign, such as buyer.id. The result is not nil.
func (d *document) named(n *yaml.Node, path string, paths bool) []verb.Arg {
	list := []verb.Arg{}
	for _, e := range d.section(n, path) {
		at := join(path, e.name)
		if problem := fieldNameProblem(e.name); problem != "" {
			d.fault(e.key, at, "%q is not a valid field name: %s", e.name, problem)
		} else if e.value.Tag == "!!null" && n.Style&yaml.FlowStyle != 0 && e.value.Value == "" {
			// YAML reads {a:b}, and the part after the comma in {a: f(x, y)}, as a key without a value.
			d.fault(e.key, at, "has no value; inside {...}, put a space after each colon and quote an expression "+
				"that contains a comma")
			continue
		} else if e.value.Tag == "!!null" && paths {
			d.fault(e.value, at, "has no expression; write nil to set the field to null, or list it in drop to remove it")
			list = append(list, verb.Arg{Name: e.name, Text: "nil"}) // a valid value avoids a second error
			continue
		}
		// An expression would read a name such as user-id as a subtraction. expressionAdvice needs
		// these names to explain the error.
		if !identifier.MatchString(e.name) && e.name != "" && !paths {
			d.oddNames = append(d.oddNames, e.name)
		}
		text, _ := d.text(e.value, at)
		list = append(list, verb.Arg{Name: e.name, Text: text})
	}
	return list
}

// maxFieldName limits the name of a field, in bytes. The name is part of a state table's name.
const maxFieldName = 1000

// fieldNameProblem explains why name cannot name a field. It returns "" for a valid name.
func fieldNameProblem(name string) string {
	switch {
	case name == "":
		return "it is empty"
	case len(name) > maxFieldName:
		return fmt.Sprintf("it is longer than %d bytes", maxFieldName)
	case hasOddSpace.MatchString(name):
		return "it contains " + oddSpaceAdvice
	case strings.ContainsFunc(name, unicode.IsControl):
		return "it contains a control character"
	case strings.TrimSpace(name) != name:
		return "it starts or ends with a space"
	}
	return ""
}

// pipeline reads the sections sources, operators and sinks.
func (d *document) pipeline(entries []entry) topology.Spec {
	var spec topology.Spec
	for _, e := range entries {
		properties, ok := d.sections()[e.name]
		if !ok {
			continue
		}
		for _, it := range d.items(e.value, e.name, properties) {
			switch e.name {
			case "sources":
				spec.Sources = append(spec.Sources, d.source(it))
			case "operators":
				spec.Operators = append(spec.Operators, operatorSpec(it))
			case "sinks":
				spec.Sinks = append(spec.Sinks, d.sink(it))
			}
		}
	}
	return spec
}

func (d *document) source(it verb.Arg) topology.SourceSpec {
	start := d.start("sources."+it.Name+".start", it.Get("start"))
	var fields []topology.NamedText
	for _, f := range it.Get("fields").Items {
		fields = append(fields, topology.NamedText{Name: f.Name, Text: f.Text})
	}
	return topology.SourceSpec{
		Name: it.Name, Topic: it.Get("topic").Text, TopicPattern: it.Get("topic_pattern").Text,
		Format: it.Get("format").Text, Fields: fields, Start: start,
		OnError: it.Get("on_error").Text, DeadLetter: it.Get("dead_letter").Text, Time: it.Get("time"),
		OnLate: it.Get("on_late").Text, LateTopic: it.Get("late_topic").Text, Table: it.Get("table").Text,
		Decoding: d.schemaKeys(it, topology.DecodingProperties()), File: d.fileKeys(it), Fill: it.Get("fill"),
	}
}

// operatorSpec converts an operator that was read. The keys that every operator has go to their own
// fields. The others are the verb and its options, which package topology checks.
func operatorSpec(it verb.Arg) topology.OperatorSpec {
	o := topology.OperatorSpec{Name: it.Name, From: texts(it.Get("from"))}
	common := map[string]*string{
		"previously": &o.Previously, "key": &o.Key, "table": &o.Table, "on_error": &o.OnError, "dead_letter": &o.DeadLetter,
	}
	for _, a := range it.Items {
		if field := common[a.Name]; field != nil {
			*field = a.Text
		} else if a.Name != "from" {
			o.Args = append(o.Args, a)
		}
	}
	return o
}

func (d *document) sink(it verb.Arg) topology.SinkSpec {
	s := topology.SinkSpec{
		Name: it.Name, Topic: it.Get("topic").Text, From: texts(it.Get("from")), Key: it.Get("key").Text,
		Format:   it.Get("format").Text,
		View:     it.Get("view"),
		Routing:  d.schemaKeys(it, topology.RoutingProperties()),
		Encoding: d.schemaKeys(it, topology.EncodingProperties()),
	}
	for _, k := range d.verbs.DestinationKinds() {
		if section := it.Get(k.Name); section.Given() {
			s.Sections = append(s.Sections, section)
		}
	}
	return s
}

func texts(list verb.Arg) (texts []string) {
	for _, item := range list.Items {
		texts = append(texts, item.Text)
	}
	return texts
}

// compile compiles the pipeline, and reports its errors with their positions in the file.
func (d *document) compile(spec topology.Spec) *topology.Graph {
	graph, faults := d.verbs.Compile(spec)
	d.report(faults)
	return graph
}

// report adds the faults of a compilation, with their positions.
func (d *document) report(faults []topology.Fault) {
	for _, f := range faults {
		hasPath := func(reported Fault) bool { return reported.Key != "" && reported.Key == f.Path }
		if slices.Contains(d.unsetSecrets, f.Path) || slices.ContainsFunc(d.unresolved, hasPath) {
			continue // the value is missing because of an error that is already reported
		}
		f.Message = d.withVariables(f.Path, f.Message)
		fault := d.locate(f)
		// Only an error inside an expression has a line, which counts within that expression.
		if f.Line > 0 {
			fault.Message += d.expressionAdvice(f.Path)
		}
		d.faults = append(d.faults, fault)
	}
}

// placeholder matches text such as *** or <hidden>. No expression starts like that, so the user has
// meant a string.
var placeholder = regexp.MustCompile(`^([*<#?][^"'\\\n]*|[-.]+)$`)

// expressionAdvice returns the fix for a common mistake in the expression at path, which does not
// compile. It returns "" if it recognizes none.
func (d *document) expressionAdvice(path string) string {
	n := d.nodes[path]
	// SQL syntax is correct inside a call of sql(...), so the advice could be wrong there.
	if n == nil || expression.CallsSQL(n.Value) {
		return ""
	}
	for _, name := range d.oddNames {
		if strings.Contains(n.Value, name) && !strings.Contains(n.Value, name+`"]`) {
			return fmt.Sprintf("; write value[%q] to read the field %s", name, name)
		}
	}
	// In name: "abc" the user has probably meant a string, but the expression is the bare word abc.
	if d.quoted(path) && (itemName.MatchString(n.Value) || placeholder.MatchString(n.Value)) {
		return fmt.Sprintf(`; YAML removes the quotes: write '"%s"' for a string`, n.Value)
	}
	return sqlAdvice(n.Value)
}

// locate adds a position to an error: that of its key, or of the enclosing section if the key is
// missing. For a key that was generated from a SQL script, it is the position in the script.
func (d *document) locate(f topology.Fault) Fault {
	fault := Fault{Place: d.name, Line: 1, Key: f.Path, Message: f.Message}
	if moved := d.inScript(fault); moved != fault {
		return moved
	}
	path := f.Path
	for d.lines[path] == 0 {
		cut := strings.LastIndexAny(path, ".[")
		if cut < 0 {
			return fault
		}
		path = path[:cut]
	}
	fault.Line = d.lines[path]
	if f.Line > 0 && path == f.Path {
		d.locateWithin(&fault, f, d.nodes[path])
	}
	return fault
}

// locateWithin moves fault to the position inside the expression n that the compiler has reported
// in f. The message always gets that position. The column in the file is set only for the first
// line of a plain or quoted value.
func (d *document) locateWithin(fault *Fault, f topology.Fault, n *yaml.Node) {
	fault.Line = n.Line
	at := fmt.Sprintf("character %d", f.Column)
	if strings.Contains(strings.TrimSpace(n.Value), "\n") {
		at = fmt.Sprintf("line %d, %s", f.Line, at)
	}
	fault.Message += " (at " + at + " of the expression)"
	switch {
	case n.Style&yaml.LiteralStyle != 0:
		fault.Line += f.Line // the text starts on the line after the bar
	case n.Style&yaml.FoldedStyle != 0 || f.Line > 1:
		// Where a folded text broke its lines is not known.
	default:
		fault.Column = n.Column + f.Column - 1
		if n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0 {
			fault.Column++
		}
	}
}
