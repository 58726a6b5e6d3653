package scaffold

import (
	"bytes"
	_ "embed"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/syntax"
)

//go:embed job.sql.tmpl
var scriptText string

var script = template.Must(template.New("").Funcs(template.FuncMap{
	"name": syntax.QuoteName, "text": literal, "join": strings.Join,
}).Parse(scriptText))

// literal returns s as a quoted SQL string for the value of an option. It escapes any text that
// would be expanded as a reference to an environment variable.
func literal(s string) string { return syntax.QuoteString(envref.Escape(s)) }

// withClause has the options of a table, each as 'KEY' = 'VALUE'.
type withClause []string

// add adds an option, unless its value is empty.
func (w *withClause) add(key, value string) {
	if value != "" {
		*w = append(*w, syntax.QuoteString(key)+" = "+literal(value))
	}
}

func (w *withClause) String() string { return "WITH (\n  " + strings.Join(*w, ",\n  ") + "\n)" }

// Create returns the statement CREATE TABLE. registry has the URLs of the schema registry.
func (t *Table) Create(name string, registry []string) string {
	var elements, notes []string
	for _, c := range t.columns {
		elements = append(elements, syntax.QuoteName(c.Name)+" "+declaration(c.Type, "  "))
		notes = append(notes, strings.Trim(c.note+"; "+strings.Join(c.changes(), "; "), "; "))
	}
	if t.hasPrimaryKey() {
		elements = append(elements, t.primaryKey())
		notes = append(notes, "")
	}

	lines := []string{"CREATE TABLE " + syntax.QuoteName(name) + " ("}
	for i, line := range elements {
		if i < len(elements)-1 {
			line += ","
		}
		if notes[i] != "" {
			line += "  -- " + notes[i]
		}
		lines = append(lines, "  "+line)
	}
	if hint := t.watermarkHint(); hint != "" {
		lines = append(lines, "  -- "+hint)
	}
	return strings.Join(lines, "\n") + "\n) " + t.inputOptions(registry).String() + ";"
}

// maxTypeWidth leaves room for a name and a comment on the line of a type.
const maxTypeWidth = 60

// declaration returns a type for a line with the given indentation. A long ROW gets a line for each member.
func declaration(t types.Type, indent string) string {
	switch text := t.Declared(); {
	case len(text) <= maxTypeWidth:
		return text
	case t.Kind == types.Array:
		return "ARRAY<" + declaration(t.Element(), indent) + ">"
	case t.Kind == types.Map:
		return "MAP<" + t.Key().Declared() + ", " + declaration(t.Element(), indent) + ">"
	}
	var lines []string
	for _, m := range t.Members() {
		lines = append(lines, indent+"  "+syntax.QuoteName(m.Name)+" "+declaration(m.Type, indent+"  "))
	}
	return "ROW<\n" + strings.Join(lines, ",\n") + "\n" + indent + ">"
}

func (t *Table) primaryKey() string {
	var names []string
	for _, name := range t.key.columns {
		names = append(names, syntax.QuoteName(name))
	}
	return "PRIMARY KEY (" + strings.Join(names, ", ") + ") NOT ENFORCED"
}

// watermarkHint suggests a WATERMARK for a stream that has a timestamp in every row, and otherwise
// returns "". The hint is only a comment, because a sample does not tell which time is that of the
// event.
func (t *Table) watermarkHint() string {
	if t.eventTime == "" || t.hasPrimaryKey() || t.NeedsPipeline() {
		return ""
	}
	name := syntax.QuoteName(t.eventTime)
	return "For windows, add: WATERMARK FOR " + name + " AS " + name + " - INTERVAL '5' SECOND"
}

// inputOptions returns the WITH clause of the table that reads the topic. If only a pipeline file
// can decode the topic, the table reads that file's source, which is named input.
func (t *Table) inputOptions(registry []string) *withClause {
	w := new(withClause)
	switch {
	case t.NeedsPipeline():
		w.add("connector", connector.Pipeline)
		w.add("stream", "input")
		return w
	case t.isDebezium(): // change events have the key in their rows, so no key options are needed
		w.addTopic(t.Topic, false, tableKey{}, t.format())
	default:
		w.addTopic(t.Topic, t.hasPrimaryKey(), t.key, t.format())
	}

	if t.isFlattened {
		w.add("weir.envelope", "flattened")
	}
	if slices.ContainsFunc(t.columns, func(c column) bool { return c.needsUnit }) {
		w.add("weir.encoding.time", t.timeMode)
	}
	if slices.ContainsFunc(t.columns, func(c column) bool { return c.isDecimalText }) {
		w.add("weir.encoding.decimal", "string")
	}
	if t.values.Format != "" {
		w.add("value."+t.format()+".url", strings.Join(registry, ","))
		w.addSubject("schema", t.values)
	} else if t.key.hasSchema() {
		w.add("key."+t.key.format+".url", strings.Join(registry, ","))
	}
	if t.key.hasSchema() {
		w.addSubject("key_schema", t.keys)
	}
	return w
}

// addTopic adds the connector, the topic and the formats. With upsert, the PRIMARY KEY names the
// columns of the key, so 'key.fields' is left out.
func (w *withClause) addTopic(topic string, upsert bool, key tableKey, format string) {
	name, fields := "kafka", strings.Join(key.columns, ";")
	if upsert {
		name, fields = "upsert-kafka", ""
	}

	w.add("connector", name)
	w.add("topic", topic)
	w.add("key.format", key.format)
	w.add("key.fields", fields)
	w.add("key.fields-prefix", key.prefix)
	w.add("value.format", format)
	if key.isSeparate {
		w.add("value.fields-include", "EXCEPT_KEY")
	}
}

// addSubject locates a schema that is not under the subject of its topic.
func (w *withClause) addSubject(section string, o serde.Options) {
	if o.Strategy != "" {
		w.add("weir."+section+".strategy", o.Strategy)
		w.add("weir."+section+".record", o.Records[0])
	}
}

// output returns the part of the output's CREATE TABLE between its name and AS. It uses no schema, so
// that a first run registers none.
func (t *Table) output() string {
	key, format := t.key, connector.JSON
	if key.hasSchema() {
		key.format = connector.JSON
	}
	if t.format() == connector.Raw && !t.NeedsPipeline() {
		format = connector.Raw
	}

	w := new(withClause)
	// Updates and deletions can be written to a topic only with a key. Without one, the script
	// discards its output.
	if t.isDebezium() && !t.hasPrimaryKey() {
		w.add("connector", connector.Blackhole)
		return w.String()
	}
	w.addTopic(t.Topic+"-copy", t.hasPrimaryKey(), key, format)
	// If the sampled timestamps have a T between the date and the hour, the copy must write it too.
	if t.writesT() && key.format == connector.JSON {
		w.add("key.json.timestamp-format.standard", "ISO-8601")
	}
	if t.writesT() && format == connector.JSON {
		w.add("value.json.timestamp-format.standard", "ISO-8601")
	}
	if t.hasPrimaryKey() {
		return "(" + t.primaryKey() + ") " + w.String()
	}
	return w.String()
}

// selectList returns the text between SELECT and FROM. It is "*", unless some column needs a
// conversion to be written as the sample has it.
func (t *Table) selectList() string {
	var items []string
	converts := false
	for _, c := range t.columns {
		item := syntax.QuoteName(c.Name)
		if value := t.inSampledForm(c); value != "" {
			item = value + " AS " + item
			converts = true
		}
		items = append(items, item)
	}
	if !converts {
		return " * "
	}
	return "\n  " + strings.Join(items, ",\n  ") + "\n"
}

var notInTableNames = regexp.MustCompile(`\W`)

// Script returns a job that copies the rows of t to another topic.
func (t *Table) Script(c Connection) []byte {
	name := notInTableNames.ReplaceAllString(t.Topic, "_")
	// The name must not start with a digit, or be that of the pipeline file's source.
	if !identifier.MatchString(name) || name == "input" && t.NeedsPipeline() {
		name = "topic_" + name
	}

	var b bytes.Buffer
	// The data has every name that the template uses, and a buffer takes every write.
	_ = script.Execute(&b, map[string]any{
		"Table": t, "Connection": c, "Name": name, "Input": t.Create(name, c.Registry), "Output": t.output(),
		"Sampled": t.isSampled, "Select": t.selectList(),
	})
	return b.Bytes()
}

// PipelineFor returns the pipeline file that decodes the topic for the script in the named file.
func (t *Table) PipelineFor(scriptFile string, c Connection) []byte {
	source := *t.Source
	source.Fields, source.Omitted = nil, 0
	return source.pipeline(c, scriptFile, t.hasPrimaryKey())
}
