package connector

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/syntax"
)

// These are the connectors whose tables are not topics. The rows written to them pass through a
// topic as JSON.
const (
	JDBC       = "jdbc"
	Filesystem = "filesystem"
	Iceberg    = "iceberg"
)

// ReadOnceOption accepts that a join sees only the rows that a database had at the job's first start.
const ReadOnceOption = "weir.read_once"

// Destination describes a table with the connector JDBC, Filesystem or Iceberg, or for an HTTP API.
type Destination struct {
	Connector string
	// Database is Postgres or MySQL, for JDBC.
	Database string
	// Parquet and CSV tell the format of files.
	Parquet, CSV bool
	// Fill has the settings for reading the table. A source reads it by first copying all its rows
	// to a topic, as configured in its section fill. The paths are relative to that section.
	Fill []Setting
	// ReadOnce is true with ReadOnceOption.
	ReadOnce bool
	// Monitored is true if the table has the option source.monitor-interval, with which Flink also
	// reads the files that are added after the start.
	Monitored bool
	// Unquoted is true if a quote in CSV is an ordinary character.
	Unquoted bool
	// Columns are those of PRIMARY KEY or of PARTITIONED BY. Package check gives them their declared case.
	Columns []syntax.Name
	// Partitions are those of PARTITIONED BY for Iceberg, whose Columns are those of PRIMARY KEY.
	Partitions []syntax.Name
	// Lookup has the keys for the operator that looks up rows in the database or the API.
	Lookup []Setting
	// RawBody is true for HTTPSink with the format raw. Its topic has JSON all the same.
	RawBody bool
}

// IsFiles reports whether the table has the connector Filesystem.
func (t *Table) IsFiles() bool { return t.Destination != nil && t.Destination.Connector == Filesystem }

// destinationTuning lists the options of these connectors that are ignored. An entry with a final
// dot is a prefix.
var destinationTuning = []string{
	"sink.parallelism", "driver", "connection.max-retry-timeout", "sink.max-retries", "sink.buffer-flush.",
	"sink.rolling-policy.check-interval", "sink.rolling-policy.inactivity-interval", "sink.shuffle-by-partition.enable",
	"auto-compaction", "compaction.", "parquet.",
}

// parseDestination reads the options of a table whose connector, name, is JDBC, Filesystem or
// Iceberg.
func parseDestination(name string, def *syntax.CreateTable, o *options) Table {
	t := Table{Format: JSON, Destination: &Destination{Connector: name}}
	t.pass(o, "topic", "topic")
	switch name {
	case JDBC:
		t.jdbc(def, o)
	case Iceberg:
		t.iceberg(def, o)
	default:
		t.filesystem(def, o)
	}
	t.bufferFlush(o)
	o.ignore(destinationTuning)
	t.ownKeys(o)
	if name == Iceberg {
		t.icebergProperties(o)
	}
	o.refuseRest()
	return t
}

// pass makes an option, if it is given, a key of the sink.
func (t *Table) pass(o *options, key, path string) {
	if option, ok := o.take(key); ok {
		t.Sink = append(t.Sink, setting(option, path))
	}
}

// need takes a required option.
func (o *options) need(key, example string) syntax.Option {
	option, ok := o.take(key)
	if !ok {
		o.report.Errorf(o.at, "the table needs an option such as '%s' = '%s'", key, example)
	}
	return option
}

// jdbc takes the options of a table in a database. The same connection serves for writing the
// table, for reading all its rows, and for lookups. With a PRIMARY KEY, writes are upserts.
func (t *Table) jdbc(def *syntax.CreateTable, o *options) {
	url := o.need("url", "jdbc:postgresql://HOST:5432/DATABASE")
	url.Value = strings.TrimPrefix(url.Value, "jdbc:")
	section := o.database(url)
	t.Destination.Database = section
	database := []Setting{setting(url, section+".url"), setting(o.need("table-name", "totals"), section+".table")}
	for _, key := range []string{"username", "password"} {
		if option, ok := o.take(key); ok {
			database = append(database, setting(option, section+"."+key))
		}
	}
	t.Sink = append(t.Sink, database...)
	t.ownStatement(o, section)
	t.Destination.Fill, t.Destination.ReadOnce = database, o.isTrue(ReadOnceOption)
	t.Destination.Lookup = slices.Concat(database, lookupOptions(o))
	t.upsertByKey(def)
}

// upsertByKey describes the topic of a destination that upserts if the table has a PRIMARY KEY.
func (t *Table) upsertByKey(def *syntax.CreateTable) {
	t.Upsert, t.Destination.Columns, t.ISOKey, t.ISOValue = def.PrimaryKey != nil, def.PrimaryKey, true, true
	t.KeyFormat = JSON
	if len(def.PrimaryKey) == 1 { // the sink takes a key of one column as text
		t.KeyFormat = Raw
	}
}

// flinkSize matches a size with a unit. Flink's units are powers of 1,024.
var flinkSize = regexp.MustCompile(`(?i)^\s*(\d+)\s*([kmg])b?\s*$`)

// fileFormat takes the format of a table in files, and the options of that format. The options for
// reading that belong to another format are ignored.
func (t *Table) fileFormat(o *options) {
	switch o.require("format", "parquet", JSON, CSV) {
	case JSON:
		t.Sink = append(t.Sink, Setting{o.at, []string{"files", "format"}, "jsonl"})
		t.ISOValue = o.choose("json.timestamp-format.standard", "SQL", "ISO-8601") == "ISO-8601"
		t.IgnoresParseErrors = o.isTrue("json.ignore-parse-errors")
		t.RequiresFields = o.isTrue("json.fail-on-missing-field")
		checkEncoding(o, "json.")
	case CSV:
		t.Destination.CSV = true
		t.Sink = append(t.Sink, Setting{o.at, []string{"files", "format"}, CSV})
		t.csv(o, "csv.")
		t.IgnoresParseErrors = t.csvFlag(o, "ignore-parse-errors", "lenient")
		t.Destination.Unquoted = t.csvFlag(o, "disable-quote-character", "unquoted")
		t.csvFlag(o, "allow-comments", "comments")
		t.csvFlag(o, "ignore-first-line", "skip_header")
		checkEncoding(o, "csv.")
	default:
		t.Destination.Parquet = true
	}

	o.ignore([]string{
		"csv.ignore-parse-errors", "csv.allow-comments", "json.ignore-parse-errors", "json.fail-on-missing-field", "source.",
	})
}

// csvFlag reports whether an option for reading CSV is true, and then sets its key below fill.csv.
func (t *Table) csvFlag(o *options, option, key string) bool {
	isSet := o.isTrue("csv." + option)
	if isSet {
		t.Destination.Fill = append(t.Destination.Fill, Setting{o.at, []string{CSV, key}, "true"})
	}
	return isSet
}

// storeURL returns a path of Flink as files.path takes it.
func storeURL(path string) string {
	if scheme, rest, _ := strings.Cut(path, "://"); scheme == "s3a" || scheme == "s3p" {
		return "s3://" + rest
	}
	if strings.HasPrefix(path, "/") {
		return "file://" + path
	}
	return path
}

// filesystem takes the options of a table in files: the path, the format, when the sink starts a
// new file, and whether it marks finished partitions.
func (t *Table) filesystem(def *syntax.CreateTable, o *options) {
	path := o.need("path", "s3://BUCKET/PREFIX")
	t.Destination.Fill = []Setting{setting(path, "path")}
	t.Destination.Monitored = o.has("source.monitor-interval")
	t.Sink = append(t.Sink, setting(translated(path, storeURL), "files.path"))
	t.Destination.Columns = def.PartitionedBy
	t.fileFormat(o)
	if every, ok := o.take("sink.rolling-policy.rollover-interval"); ok {
		every.Value = Duration(every, o.report)
		t.Sink = append(t.Sink, setting(every, "files.roll.every"))
	}
	if size, ok := o.take("sink.rolling-policy.file-size"); ok {
		size = translated(size, func(text string) string { return flinkSize.ReplaceAllString(text, "${1}${2}iB") })
		t.Sink = append(t.Sink, setting(size, "files.roll.size"))
	}
	if def.PartitionedBy != nil { // otherwise Flink commits no partitions either
		t.partitionCommit(o)
	}
	o.ignore([]string{"sink.partition-commit.", "partition.time-extractor."})
}

// partitionCommit takes the options that ask for success files. A success file is an empty file,
// _SUCCESS by default, that marks the directory of a partition as finished.
func (t *Table) partitionCommit(o *options) {
	const prefix = "sink.partition-commit."
	if o.choose(prefix+"policy.kind", "success-file") == "" {
		return
	}
	o.choose(prefix+"trigger", "process-time")

	delay, _ := o.take(prefix + "delay")
	delay.Value = cmp.Or(delay.Value, "0")
	delay.Value = Duration(delay, o.report)
	t.Sink = append(t.Sink, setting(delay, "files.success.after"))
	t.pass(o, prefix+"success-file.name", "files.success.name")
}
