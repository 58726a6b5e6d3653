// Package connector translates the options of CREATE TABLE and SET into the keys of a pipeline
// file. Its messages never quote the value of an option, which may be a secret.
//
// The options have Flink's names, and those that start with 'weir.' are Weir's own. To take an
// option is to remove it from the list that remains to be handled, so that whatever is left at the
// end is unknown; see options.go. The tuning lists have the options of Flink that are accepted and
// ignored. A value may refer to environment variables, as in ${PASSWORD}; see variables.go. A
// setting is "below" a key if its path is relative to that key of the pipeline file.
package connector

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/sql/syntax"
)

// Setting is a key of a pipeline file with its value.
type Setting struct {
	Pos   syntax.Pos
	Path  []string
	Value string
}

// The formats of keys and values.
const (
	JSON     = "json"
	Raw      = "raw"
	Debezium = "debezium-json"
	Avro     = "avro-confluent"
	CSV      = "csv"
)

// Table is what the options of a table mean. The zero value is a table without options.
type Table struct {
	// Trial is Blackhole or Print for those connectors, which write nothing, and otherwise empty.
	Trial string
	// Stream is set for the connector Pipeline, which a script inside a pipeline file uses. It
	// names the stream of that file that the table stands for.
	Stream string
	// Topic is empty with a pattern or a list. It may refer to variables, so compare it with SharesTopic.
	Topic string
	// Choice has the pattern or the list of topics among which each record of an INSERT chooses.
	Choice *TopicChoice
	// Upsert is true for the connector upsert-kafka, and for jdbc with a primary key.
	Upsert bool
	// Buffers is true if sink.buffer-flush asks for only the last change of each key.
	Buffers bool
	// Format and KeyFormat are the formats of the values and the keys. Format is empty for a table
	// without options. KeyFormat is empty if the key has no columns.
	Format, KeyFormat string
	// KeyFields has the columns that the option key.fields lists.
	KeyFields []string
	// KeyPrefix begins the names of the key's columns, and is not part of their names in the key.
	KeyPrefix string
	// Until is UntilEnd, a time in RFC 3339, or empty for an input that does not end.
	Until string
	// ExceptKey is true if the value lacks the columns of the key.
	ExceptKey bool
	// IgnoresParseErrors is true if a field that does not fit its type is null.
	IgnoresParseErrors bool
	// AvroEvents is true for debezium-avro-confluent, whose Format is Debezium.
	AvroEvents bool
	// goldenGate is true for ogg-json, whose Format is Debezium too.
	goldenGate bool
	// Flattened is true if the values are rows of Debezium's ExtractNewRecordState.
	Flattened bool
	// plainAvro is true for the format avro, whose Format is Avro too.
	plainAvro bool
	// PlainAvroKey is the same for the keys and KeyFormat.
	PlainAvroKey bool
	// RequiresFields is true if a missing field is a record error.
	RequiresFields bool
	// ISOKey and ISOValue are true if the timestamps in the key or the value have the ISO 8601
	// form, with a T between date and time.
	ISOKey, ISOValue bool
	// Source and Sink have the keys for the source that reads the table, and for the sink that
	// writes it. Job has keys for the top level of the pipeline file, such as kafka.brokers.
	Source, Sink, Job []Setting
	// Destination is nil for a topic.
	Destination *Destination
	// Generator is nil unless the connector is Datagen.
	Generator *Generator
	// Dialect has the keys for a source or a sink with the format csv, such as csv.separator.
	Dialect []Setting
}

// SourceKey returns the value of a key of the source, such as schema.version, or "".
func (t *Table) SourceKey(path string) string {
	for _, s := range t.Source {
		if strings.Join(s.Path, ".") == path {
			return s.Value
		}
	}
	return ""
}

// FromDebezium reports whether the columns have Debezium's encodings.
func (t *Table) FromDebezium() bool { return t.Flattened || t.Format == Debezium && !t.goldenGate }

// NamesSchema reports whether the table has a given schema, so that a sink derives none.
func (t *Table) NamesSchema() bool {
	return t.namesSchemaIn("schema")
}

// NamesKeySchema reports whether the options name a schema for the record keys.
func (t *Table) NamesKeySchema() bool {
	return t.namesSchemaIn("key_schema")
}

func (t *Table) namesSchemaIn(section string) bool {
	return t.SourceKey(section+".file")+t.SourceKey(section+".text")+t.SourceKey(section+".version") != ""
}

// setOnBoth sets a key of the source and of the sink.
func (t *Table) setOnBoth(s Setting) {
	t.Source = append(t.Source, s)
	t.Sink = append(t.Sink, s)
}

// tuning lists the options of a table that are ignored. An entry with a final dot is a prefix.
var tuning = []string{
	"scan.parallelism", "scan.topic-partition-discovery.interval", "scan.watermark.alignment.", "sink.parallelism",
	"sink.buffer-flush.", "sink.delivery-guarantee", "sink.semantic", "sink.transactional-id-prefix", "sink.partitioner",
	"sink.transaction-naming-strategy", "scan.watermark.emit.strategy",
}

// derivedKeys are the keys of sources and sinks that the columns and the other options decide.
var derivedKeys = []string{
	"from", "key", "table", "fields", "format", "key_format", "key_type", "envelope", "omit", "column_types", "view",
	"not_null", "key_not_null",
}

// Parse reads the options of a table.
func Parse(def *syntax.CreateTable, report *syntax.Report) Table {
	if len(def.Options) == 0 && def.Stored == nil {
		return Table{}
	}
	o := newOptions(def.Name.Pos, def.Options, report)
	if def.Stored != nil {
		return parseDestination(Iceberg, def, o)
	}
	if name := o.trial(); name != "" {
		return Table{Trial: name}
	}
	name := o.connector(def)
	if def.PartitionedBy != nil && (name == "kafka" || name == "upsert-kafka") {
		report.Warnf(def.PartitionedBy[0].Pos, "PARTITIONED BY is ignored; the key of a record chooses its partition")
	} else if def.PartitionedBy != nil && name != Filesystem && name != Iceberg && name != "" {
		report.Errorf(def.PartitionedBy[0].Pos, "PARTITIONED BY needs 'connector' = 'filesystem' or 'iceberg'; remove it")
	}
	if o.failed() {
		return Table{}
	}
	switch name {
	case Datagen:
		return parseDatagen(def, o)
	case Pipeline:
		return parsePipeline(def, o)
	case HTTPLookup, HTTPSink:
		return parseAPI(name, def, o)
	case JDBC, Filesystem, Iceberg:
		return parseDestination(name, def, o)
	}
	t := Table{Upsert: name == "upsert-kafka"}
	t.topic(o)
	t.valueFormat(o)
	t.keyFormat(o)
	t.start(o)
	t.end(o)
	if brokers, ok := o.take("properties.bootstrap.servers"); ok {
		t.Job = append(t.Job, setting(brokers, "kafka.brokers"))
	}
	if idle, ok := o.take("scan.watermark.idle-timeout"); ok {
		idle.Value = idleTimeout(idle, report)
		t.Source = append(t.Source, setting(idle, "time.idle"))
	}
	t.bufferFlush(o)
	o.ignore(tuning)
	t.clientProperties(o)
	t.ownKeys(o)
	o.refuseRest()
	return t
}

// sourceKeys apply only where a topic is read, and sinkKeys only where it is written. One table may
// serve for both, or pass its options on with LIKE.
var (
	sourceKeys = []string{
		"start", "on_error", "dead_letter", "time", "on_late", "late_topic", "primary_key", "decimals", "null_unless",
		"metadata", "required", "encoding",
	}
	sinkKeys = []string{
		"deliver", Postgres, MySQL, "files", Iceberg, "destination", "headers", "headers_from", "omit_key", "timestamp",
		"excess_digits", "ignore_encryption",
		"partitioner", "emit", "topic_from", "topics",
	}
)

const spreadsheet = "csv.spreadsheet"

// ownKeys takes the options weir.KEY, and passes each on to the source, the sink or both. It
// refuses those that Weir derives itself. Package config reports the unknown ones.
func (t *Table) ownKeys(o *options) {
	t.viewRetention(o)
	for _, own := range o.takePrefix("weir.") {
		// Package sql/lower tests whether this value is empty, so its variables are replaced now.
		if own.Key == "primary_key" {
			own.Value = peek(own)
		}
		s := setting(own, own.Key)
		switch key := s.Path[0]; {
		case slices.Contains(derivedKeys, key):
			o.report.Errorf(own.Pos, "'weir.%s' follows from the columns and the other options; remove it", own.Key)
		case slices.Contains(sourceKeys, key):
			t.Source = append(t.Source, s)
		case own.Key == spreadsheet && t.IsFiles(): // the topic before the files has JSON
			t.Sink = append(t.Sink, setting(own, "files."+spreadsheet))
		case slices.Contains(sinkKeys, key), own.Key == spreadsheet:
			t.Sink = append(t.Sink, s)
		default:
			t.setOnBoth(s)
		}
	}
}

// TopicChoice is the option topic-pattern, or the option topic with a list.
type TopicChoice struct {
	Pos syntax.Pos
	// Pattern is empty with a List. It may refer to variables.
	Pattern string
	List    []string
}

// topic takes either the option topic, which may be a list with semicolons, or topic-pattern. The
// table must have exactly one of the two.
func (t *Table) topic(o *options) {
	topic, named := o.take("topic")
	pattern, matched := o.take("topic-pattern")
	switch {
	case named == matched:
		o.report.Errorf(o.at, "the table needs either 'topic' or 'topic-pattern'")
	case matched:
		t.Source = append(t.Source, setting(pattern, "topic_pattern"))
		t.Choice = &TopicChoice{Pos: pattern.Pos, Pattern: pattern.Value}
	case strings.Contains(peek(topic), ";"):
		t.Choice = &TopicChoice{Pos: topic.Pos}
		for name := range strings.SplitSeq(peek(topic), ";") {
			t.Choice.List = append(t.Choice.List, strings.TrimSpace(name))
		}
	default:
		t.Topic = topic.Value
		t.setOnBoth(setting(topic, "topic"))
	}
}

// csv takes the separator and the text for null of the format csv, whose options start with prefix.
func (t *Table) csv(o *options, prefix string) {
	for _, names := range [][2]string{{"field-delimiter", "csv.separator"}, {"null-literal", "csv.null_text"}} {
		if given, ok := o.take(prefix + names[0]); ok && peek(given) != "" {
			t.Dialect = append(t.Dialect, setting(given, names[1]))
		}
	}
}

// start takes the options that tell where reading begins. A table with a consumer group begins at
// the group's offsets by default, unless it is an upsert table, which needs all its rows. If
// auto.offset.reset is earliest or latest, it also applies by default to a group without any
// offsets, which is otherwise an error (start.optional).
func (t *Table) start(o *options) {
	set := func(value string, path ...string) { t.Source = append(t.Source, Setting{o.at, path, value}) }
	byDefault := ""
	if !t.Upsert && o.has("properties.group.id") {
		byDefault = "group-offsets"
	}
	switch cmp.Or(o.choose("scan.startup.mode", "earliest-offset", "latest-offset", "group-offsets", "timestamp"),
		byDefault) {
	case "latest-offset":
		set("latest", "start")
	case "timestamp":
		set(o.instant("scan.startup.timestamp-millis"), "start")
	case "group-offsets":
		group, ok := o.take("properties.group.id")
		if !ok {
			o.report.Errorf(o.at, "'group-offsets' needs 'properties.group.id'")
		}
		set(group.Value, "start", "group")
		if reset := o.choose("properties.auto.offset.reset", "earliest", "latest", "none"); reset != "" && reset != "none" {
			set(reset, "start", "otherwise")
			if !o.has("weir.start.optional") {
				set("true", "start", "optional")
			}
		}
	}
}

// UntilEnd says that a topic is read up to the offsets at which it ends when the reading starts.
const UntilEnd = "end"

// end takes the options that tell where reading ends, and sets Until.
func (t *Table) end(o *options) {
	switch o.choose("scan.bounded.mode", "latest-offset", "timestamp", "unbounded") {
	case "latest-offset":
		t.Until = UntilEnd
	case "timestamp":
		t.Until = o.instant("scan.bounded.timestamp-millis")
	}
}

// instant takes a required option in epoch milliseconds, and returns it in RFC 3339.
func (o *options) instant(key string) string {
	given, _ := o.read(key)
	millis, err := strconv.ParseInt(given.Value, 10, 64)
	at, outOfRange := time.UnixMilli(millis).UTC().MarshalText()
	if err != nil || outOfRange != nil {
		o.report.Errorf(given.Pos, "the table needs a number of milliseconds since 1970 in '%s'", key)
	}
	return string(at)
}
