package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
)

// form is what the value of a pipeline key looks like.
type form string

const (
	oneText    form = "text"
	someTexts  form = "text or list of texts"
	namedTexts form = "section of texts"
	anyTexts   form = "text or section of texts"
)

// property describes one key of a source, an operator or a sink.
type property struct {
	name     string
	form     form
	enum     []string
	required bool
	// verb marks the keys of which an operator has exactly one.
	verb    bool
	meaning string
}

func sourceProperties() []property {
	return []property{
		{name: "topic", form: oneText, required: true, meaning: "Topic to read."},
		{name: "format", form: oneText, enum: format.Names(), meaning: "Form of the values; raw by default: bytes of which nothing is known. int64 is eight bytes, big endian."},
		{name: "fields", form: namedTexts, meaning: "Types of members of JSON values: " + strings.Join(row.TypeNames(), ", ") + ". Expressions are checked against them at start, and the members that an expression names in each record: one of another type is a fault of the record. Without this section expressions may name any member, of any type; with it only those named here."},
		{name: "start", form: oneText, meaning: "Where a partition is read from that no checkpoint knows: earliest (the default), latest, or a time such as 2026-01-31T00:00:00Z. Partitions that are added later are read from their beginning."},
		onErrorProperty("Holds for everything downstream, until an operator says otherwise."),
		deadLetterProperty(),
	}
}

func onErrorProperty(scope string) property {
	return property{name: "on_error", form: oneText, enum: topology.Policies(),
		meaning: "What becomes of a record that cannot be processed: fail (the default) halts the job at it, drop goes on without it, dead_letter writes it to a topic within the same transaction. " + scope}
}

func deadLetterProperty() property {
	return property{name: "dead_letter", form: oneText, meaning: "Topic for what on_error: dead_letter rejects, as it was where it failed: behind a map that is what the map has made of it. Headers weir.error, weir.operator, weir.source, weir.topic, weir.partition and weir.offset tell where the original is."}
}

func operatorProperties() []property {
	return []property{
		{name: "from", form: someTexts, required: true, meaning: "Source or operator to read, or a list of them."},
		{name: "previously", form: oneText, meaning: "Name that the operator had before; it takes over the state that a checkpoint or savepoint has under that name."},
		{name: "key", form: oneText, meaning: "Expression of a new key, set before the verb is applied; key keeps the record's. An aggregate needs it. A tombstone for which it yields nothing goes no further."},
		{name: "filter", form: oneText, verb: true, meaning: "Condition; records for which it is false go no further, and of tombstones all for which it is not true."},
		{name: "map", form: anyTexts, verb: true, meaning: "Named expressions that make up the new value, or one expression that is it. A single expression that yields null makes a tombstone. Tombstones pass, unless a single expression makes something of them."},
		{name: "flat_map", form: oneText, verb: true, meaning: "Expression that yields a list; each element becomes the value of a record."},
		{name: "aggregate", form: namedTexts, verb: true, meaning: "Named functions over the records of a key: " + strings.Join(aggregate.Names(), ", ") + ". count takes a condition or nothing. Null arguments are left out and tombstones passed over."},
		{name: "emit", form: oneText, enum: []string{"every_update", "on_checkpoint"}, meaning: "When an aggregate hands on its row: for every record (the default), or the last one of each key at a checkpoint."},
		{name: "ttl", form: oneText, meaning: "How long an aggregate keeps a key after its last record, such as 24h or 7d; forever by default. After that, the next record of the key starts from empty state."},
		{name: "ttl_time", form: oneText, enum: []string{"event", "processing"}, meaning: "Time that ttl is measured in: event (the default), from the timestamp of one record of the key to that of the next; or processing, from when they are processed."},
		onErrorProperty("By default as upstream."),
		deadLetterProperty(),
	}
}

func sinkProperties() []property {
	return []property{
		{name: "from", form: someTexts, required: true, meaning: "Source or operator to write, or a list of them."},
		{name: "topic", form: oneText, required: true, meaning: "Topic to write."},
		{name: "key", form: oneText, meaning: "Expression of the key; the record's by default. A tombstone for which it yields nothing is not written."},
		{name: "format", form: oneText, enum: format.Names(), meaning: "Form of the values; by default that of the stream, and json for rows."},
	}
}

// sections are the parts of a pipeline whose names are the user's own.
func sections() map[string][]property {
	return map[string][]property{
		"sources": sourceProperties(), "operators": operatorProperties(), "sinks": sinkProperties(),
	}
}

// item is a source, an operator or a sink as it is written.
type item struct {
	name   string
	texts  map[string]string
	lists  map[string][]string
	named  map[string][]topology.NamedText
	broken bool
}

var itemName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_-]*$`)

// identifier matches the field names that an expression can use without value["NAME"].
var identifier = regexp.MustCompile(`^[\pL_][\pL\pN_]*$`)

// items reads one section.
func (d *document) items(n *yaml.Node, section string, properties []property) []item {
	var items []item
	for _, e := range d.section(n, section) {
		path := join(section, e.name)
		if !itemName.MatchString(e.name) {
			d.fault(e.key, path, "%q is not a valid name, expected letters, digits, underscore and dash, not starting with a digit", e.name)
		}
		items = append(items, d.item(e, path, properties))
	}
	return items
}

func (d *document) item(e entry, path string, properties []property) item {
	it := item{
		name: e.name, texts: map[string]string{}, lists: map[string][]string{}, named: map[string][]topology.NamedText{},
	}
	var names []string
	for _, p := range properties {
		names = append(names, p.name)
	}
	for _, p := range d.section(e.value, path) {
		i := slices.Index(names, p.name)
		if i < 0 {
			d.unknown(p, path, names)
			it.broken = true
			continue
		}
		d.property(&it, properties[i], p.value, join(path, p.name))
	}
	return it
}

func (d *document) property(it *item, p property, n *yaml.Node, path string) {
	before := len(d.faults)
	switch {
	case p.form == someTexts:
		it.lists[p.name], _ = d.texts(n, path)
	case p.form == namedTexts, p.form == anyTexts && n.Kind == yaml.MappingNode:
		it.named[p.name] = d.named(n, path)
	case p.form == anyTexts:
		text, _ := d.text(n, path)
		it.named[p.name] = []topology.NamedText{{Text: text}}
	default:
		it.texts[p.name], _ = d.text(n, path)
	}
	it.broken = it.broken || len(d.faults) > before
}

func (d *document) named(n *yaml.Node, path string) []topology.NamedText {
	var list []topology.NamedText
	for _, e := range d.section(n, path) {
		at := join(path, e.name)
		if problem := fieldNameProblem(e.name); problem != "" {
			d.fault(e.key, at, "%q is not a valid field name: %s", e.name, problem)
		} else if e.value.Tag == "!!null" && n.Style&yaml.FlowStyle != 0 && e.value.Value == "" {
			d.fault(e.key, at, "has no value; inside {...}, put a space after each colon and quote an expression that contains a comma")
			continue
		}
		if !identifier.MatchString(e.name) && e.name != "" {
			d.oddNames = append(d.oddNames, e.name)
		}
		text, _ := d.text(e.value, at)
		list = append(list, topology.NamedText{Name: e.name, Text: text})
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

// pipeline reads the sections of the user's own names.
func (d *document) pipeline(entries []entry) topology.Spec {
	var spec topology.Spec
	for _, e := range entries {
		properties, ok := sections()[e.name]
		if !ok {
			continue
		}
		for _, it := range d.items(e.value, e.name, properties) {
			switch e.name {
			case "sources":
				spec.Sources = append(spec.Sources, d.source(it))
			case "operators":
				spec.Operators = append(spec.Operators, it.operator())
			case "sinks":
				spec.Sinks = append(spec.Sinks, it.sink())
			}
		}
	}
	return spec
}

func (d *document) source(it item) topology.SourceSpec {
	path := "sources." + it.name + ".start"
	start, err := topology.ParseStart(it.texts["start"])
	if err != nil {
		d.fault(d.nodes[path], path, "%v", err)
	}
	return topology.SourceSpec{
		Name: it.name, Topic: it.texts["topic"], Format: it.texts["format"], Fields: it.named["fields"], Start: start,
		OnError: it.texts["on_error"], DeadLetter: it.texts["dead_letter"],
	}
}

func (it *item) operator() topology.OperatorSpec {
	return topology.OperatorSpec{
		Name: it.name, Previously: it.texts["previously"], From: it.lists["from"], Key: it.texts["key"], Filter: it.texts["filter"], Map: it.named["map"],
		FlatMap: it.texts["flat_map"], Aggregate: it.named["aggregate"], Emit: it.texts["emit"],
		TTL: it.texts["ttl"], TTLTime: it.texts["ttl_time"],
		OnError: it.texts["on_error"], DeadLetter: it.texts["dead_letter"],
	}
}

func (it *item) sink() topology.SinkSpec {
	return topology.SinkSpec{
		Name: it.name, Topic: it.texts["topic"], From: it.lists["from"], Key: it.texts["key"], Format: it.texts["format"],
	}
}

// compile checks the pipeline and says where in the file its faults lie.
func (d *document) compile(spec topology.Spec) *topology.Graph {
	graph, faults := topology.Compile(spec)
	for _, f := range faults {
		fault := d.locate(f)
		if f.Line > 0 {
			fault.Message += d.expressionAdvice(f.Path)
		}
		d.faults = append(d.faults, fault)
	}
	return graph
}

// expressionAdvice returns the fix for a common mistake in the expression at path, which does not
// compile. It returns "" if it recognizes none.
func (d *document) expressionAdvice(path string) string {
	n := d.nodes[path]
	if n == nil {
		return ""
	}
	for _, name := range d.oddNames {
		if strings.Contains(n.Value, name) && !strings.Contains(n.Value, name+`"]`) {
			return fmt.Sprintf("; write value[%q] to read the field %s", name, name)
		}
	}
	if d.quoted(path) && itemName.MatchString(n.Value) {
		return fmt.Sprintf(`; YAML removes the quotes: write '"%s"' for the text`, n.Value)
	}
	return ""
}

// locate finds the place of a fault: that of its key or, where the key is missing, of what it is missing in.
func (d *document) locate(f topology.Fault) Fault {
	fault := Fault{Place: d.name, Line: 1, Key: f.Path, Message: f.Message}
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

// locateWithin adds the place within an expression.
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
