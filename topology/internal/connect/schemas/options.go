// Package schemas reads the sections schema and key_schema of a pipeline, and converts between the
// types of schemas and the shapes of streams. A shape (format.Shape) is what the compiler knows
// about a stream, such as its format and its columns. A derived schema is one that Weir makes from
// such a shape, for a sink that names none.
package schemas

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/sql/sqlcolumns"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/verb"
)

// IsFormat reports whether name is a format with schemas.
func IsFormat(name string) bool { return slices.Contains(serde.Formats(), name) }

// BytesKey is the format of a binary key. Inside the pipeline, such a key is base64 text.
const BytesKey = "bytes"

// KeyFormats lists the values of key_format.
func KeyFormats() []string {
	return slices.Concat(
		[]string{"raw", "string"}, fixedwidth.Formats(), []string{"json", "csv", BytesKey}, serde.Formats())
}

// commonKeys returns the YAML keys that the schema sections of sources and sinks share. The
// parameters are the help texts of the keys version and framing, which differ for sources and sinks.
func commonKeys(version, framing string) []verb.Property {
	return []verb.Property{
		{Name: "subject", Doc: "Subject in the registry, instead of the one that the strategy gives."},
		{
			Name: "strategy", Enum: []string{serde.TopicStrategy, serde.RecordStrategy, serde.TopicRecordStrategy},
			Doc: "Subject name strategy: topic (the default) gives TOPIC-value or TOPIC-key, record gives RECORD, " +
				"and topic_record gives TOPIC-RECORD.",
		},
		{
			Name: "record", Form: verb.Strings,
			Doc: "Full name of the record or message. A source may list several event types.",
		},
		{Name: "version", Doc: version},
		{Name: "file", Doc: "Schema file, relative to the pipeline file."},
		{Name: "text", Doc: "The schema itself, instead of a file. It cannot refer to other files."},
		{
			Name: "framing", Doc: framing + " With delimited, a Protobuf message has its length in front, and no ID.",
			Enum: []string{serde.PrefixFraming, serde.HeaderFraming, serde.NoFraming, serde.DelimitedFraming},
		},
		{
			Name: "columns", Form: verb.Map,
			Doc: "SQL type of each column. With protobuf and json_schema, the schema must fit them. " +
				"In a source with avro, a ROW may name the branches of a union. SQL sets it.",
		},
	}
}

// SourceKeys returns the keys of the section schema of a source.
func SourceKeys() []verb.Property {
	return append(commonKeys(
		"Version of the subject that expressions are checked against; latest by default.",
		"Place of the schema ID. With a registry, a source accepts both the prefix and the header. Without one, "+
			"the default is none, and prefix skips the ID."),
		verb.Property{
			Name: "read_defaults", Enum: []string{"true", "false"},
			Doc: "With true, every absent Protobuf field is its default. With false, it is null if it has presence " +
				"or is repeated. Without this key, it is null if it has presence and declares no default.",
		},
		verb.Property{
			Name: "others", Enum: []string{"error", "skip"},
			Doc: "What becomes of a record of another type than the source's: a record error (the default), or skip.",
		},
		verb.Property{
			Name: "type_field", Doc: "Name of a field that is added to each value. " +
				"It holds the full name of the record, which tells event types apart.",
		})
}

// SourceKeyKeys returns the keys of the section key_schema of a source.
func SourceKeyKeys() []verb.Property {
	return slices.DeleteFunc(SourceKeys(), func(p verb.Property) bool {
		return p.Name == "others" || p.Name == "type_field"
	})
}

// SinkKeys returns the keys of the section schema of a sink.
func SinkKeys() []verb.Property {
	return append(commonKeys(
		"Registered version to write, or latest. Without version and file, Weir derives a schema and registers it.",
		"Place of the schema ID: prefix (the default with a registry), header, or none (the default without one)."),
		verb.Property{
			Name: "fields", Form: verb.Map,
			Doc: "Types of fields in a derived schema, such as decimal(12,2), timestamp, list(string) or record(id int).",
		})
}

// Resolver gives one compilation its schemas.
type Resolver struct {
	// Context bounds the requests to the registry.
	Context context.Context //nolint:containedctx // a Resolver lasts for one compilation
	// Catalog is nil in a compilation that leaves the schemas unknown.
	Catalog *serde.Catalog
	Errorf  args.Errorf
	// Err is the first error that is no mistake in the pipeline, such as an unreachable registry.
	Err error
}

// ErrUnresolved means that a graph was compiled without its schemas, and cannot run.
var ErrUnresolved = errors.New("the schemas of the pipeline are not loaded; " +
	"call config.Config.LoadSchemas before running it")

// Active reports whether schemas can be loaded.
func (r *Resolver) Active() bool { return r.Catalog != nil && r.Err == nil }

// Report records the error of loading the schema of a section, and reports whether err is nil. A
// mistake in the options goes to Errorf. Any other error goes to r.Err, which ends further loading.
func (r *Resolver) Report(section verb.Arg, err error) (ok bool) {
	var mistake *serde.OptionError
	switch {
	case err == nil:
		return true
	case !errors.As(err, &mistake):
		r.Err = err
	case mistake.Option == "":
		r.Errorf(section, "%s", mistake.Message)
	case mistake.Column != "":
		r.Errorf(Get(Get(section, mistake.Option), mistake.Column), "%s", mistake.Message)
	default:
		r.Errorf(section.Get(mistake.Option), "%s", mistake.Message)
	}
	return false
}

// Part describes either the record keys or the record values of a source or a sink.
type Part struct {
	Topic, Format string
	// Key is true for the record keys, and IsWritten for a sink.
	Key, IsWritten bool
	// Section is schema or key_schema. Its Path is set even if the file lacks it.
	Section verb.Arg
}

// Options checks that p.Section has only the given YAML keys, and returns the options that it
// sets. ok is false if the format has no schemas.
func (r *Resolver) Options(p *Part, keys []verb.Property) (o serde.Options, ok bool) {
	if !IsFormat(p.Format) {
		if p.Section.Given() {
			r.Errorf(p.Section, "has no effect without %s: avro, protobuf or json_schema", p.FormatKey())
		}
		return o, false
	}
	p.Section = args.Check(r.Errorf, p.Section, keys)
	text := func(name string) string { return p.Section.Get(name).Text }
	o = serde.Options{
		Format: p.Format, Topic: p.Topic, Key: p.Key, Subject: text("subject"), Strategy: text("strategy"),
		Version: text("version"), File: text("file"), Framing: text("framing"), TypeField: text("type_field"),
		SkipOthers: text("others") == "skip", Text: text("text"),
	}
	for _, name := range p.Section.Get("record").Items {
		o.Records = append(o.Records, name.Text)
	}
	o.View = schema.View{Columns: r.columns(p), Absent: sqlcolumns.Absent(text("read_defaults"))}
	return o, true
}

// columns returns the record that the key columns of p.Section describes, or nil without that key.
func (r *Resolver) columns(p *Part) *schema.Type {
	given := Get(p.Section, "columns")
	if len(given.Items) == 0 {
		return nil
	}
	if p.Format == serde.Avro && p.IsWritten {
		r.Errorf(given, "of a sink is only for the formats protobuf and json_schema; remove it")
		return nil
	}

	var members []types.Member
	for _, column := range given.Items {
		t, err := sqleval.ParseType(column.Text)
		if err != nil {
			r.Errorf(Get(given, column.Name), "%v", err)
			return nil
		}
		members = append(members, types.Member{Name: column.Name, Type: t})
	}
	return sqlcolumns.Row(p.Format, members)
}

// FormatKey returns the name of the YAML key that sets p.Format.
func (p *Part) FormatKey() string {
	if p.Key {
		return "key_format"
	}
	return "format"
}

// Get returns the entry of a section. Its Path is set even if the section lacks the entry, so that
// an error about a missing key has a place.
func Get(section verb.Arg, name string) verb.Arg {
	a := section.Get(name)
	a.Path = section.Path + "." + name
	return a
}

// Enum returns the text of the argument a, whose definition is among keys. It reports a value that
// the definition does not permit, and returns "" for it.
func (r *Resolver) Enum(a verb.Arg, keys []verb.Property) string {
	if a.Text == "" {
		return ""
	}
	if permitted := args.Property(keys, a.Name).Enum; !slices.Contains(permitted, a.Text) {
		r.Errorf(a, "%q is not a valid value%s", a.Text, args.OneOf(a.Text, permitted))
		return ""
	}
	return a.Text
}
