package connector

import (
	"strings"

	"github.com/weirstream/weir/sql/syntax"
)

// plainAvro is Avro without the ID of a registered schema.
const plainAvro = "avro"

// DebeziumAvro is the format of Debezium's change events in Avro.
const DebeziumAvro = "debezium-avro-confluent"

// goldenGate is the format of Oracle GoldenGate's change events. Weir's decoder for Debezium's
// events reads those too.
const goldenGate = "ogg-json"

// keyFormat takes the options that describe the key of a record.
func (t *Table) keyFormat(o *options) {
	if fields, ok := o.read("key.fields"); ok {
		t.KeyFields = strings.FieldsFunc(fields.Value, func(r rune) bool { return r == ';' })
	}
	if t.Upsert || len(t.KeyFields) > 0 {
		t.KeyFormat = o.require("key.format",
			JSON, Raw, CSV, Avro, plainAvro, plainProtobuf, Protobuf, protobufConfluent, JSONSchema)
	} else if format, ok := o.take("key.format"); ok {
		o.report.Errorf(format.Pos, "'key.format' needs 'key.fields'")
	}

	prefix, _ := o.read("key.fields-prefix")
	t.KeyPrefix = prefix.Value
	t.ExceptKey = o.choose("value.fields-include", "ALL", "EXCEPT_KEY") == "EXCEPT_KEY"
	t.ISOKey = o.choose("key.json.timestamp-format.standard", "SQL", "ISO-8601") == "ISO-8601"
	// The result of choose is unused here and elsewhere if the option only has to have a listed
	// value.
	o.choose("key.csv.field-delimiter", ",")
	o.choose("key.json.fail-on-missing-field", "true", "false") // no effect: reading a key needs all fields
	if t.KeyFormat == "" {
		return
	}

	own := "key." + t.KeyFormat + "."
	switch t.KeyFormat {
	case plainProtobuf, Protobuf, protobufConfluent, JSONSchema:
		t.KeyFormat, t.ISOKey = t.boundFormat(o, t.KeyFormat, own, "key_schema"), true
	case plainAvro:
		t.KeyFormat, t.PlainAvroKey = Avro, true
		t.unframedAvro(o, own, "key_schema")
	}
	if SchemaFormat(t.KeyFormat) != "" {
		t.registry(o, own, "key_schema")
	}
	checkEncoding(o, own)
	if o.choose(own+"ignore-parse-errors", "true", "false") == "true" && !o.has("weir.on_error") {
		o.report.Warnf(o.at, "'%signore-parse-errors' is ignored, because a null key would merge different rows; "+
			"'weir.on_error' = 'drop' skips a record with an invalid key", own)
	}
}

// valueFormat takes the options that describe the value of a record.
func (t *Table) valueFormat(o *options) {
	prefix := ""
	if o.has("value.format") {
		prefix = "value."
	}
	t.Format = o.require(prefix+"format", JSON, Raw, Debezium, Avro, CSV, plainAvro, DebeziumAvro, goldenGate,
		plainProtobuf, Protobuf, protobufConfluent, JSONSchema)
	// The table has both 'value.format' and 'format', which is allowed if they agree.
	if o.has("format") && t.Format != "" {
		if other, _ := o.read("format"); !strings.EqualFold(other.Value, t.Format) {
			o.report.Errorf(other.Pos, "'format' and 'value.format' name different formats; keep one of them")
		}
		// The format's options may then be written with or without the prefix "value.".
		if o.hasPrefix(t.Format + ".") {
			prefix = ""
		}
	}

	prefix += t.Format + "."
	switch t.Format {
	case CSV:
		t.csv(o, prefix)
	case JSON:
		t.Flattened = o.choose("weir.envelope", "flattened") != ""
		t.RequiresFields = o.choose(prefix+"fail-on-missing-field", "true", "false") == "true"
	case DebeziumAvro:
		t.Format, t.AvroEvents = Debezium, true
	case goldenGate:
		t.Format, t.goldenGate = Debezium, true
	case plainAvro:
		t.Format, t.plainAvro = Avro, true
		t.unframedAvro(o, prefix, "schema")
	case plainProtobuf, Protobuf, protobufConfluent, JSONSchema:
		t.Format = t.boundFormat(o, t.Format, prefix, "schema")
	}
	t.registry(o, prefix, "schema")

	// The format date-time of JSON Schema demands the T.
	standard := o.choose(prefix+"timestamp-format.standard", "SQL", "ISO-8601")
	t.ISOValue = standard == "ISO-8601" || standard == "" && BindsColumns(t.Format)
	o.choose(prefix+"fail-on-missing-field", "false")
	o.choose(prefix+"schema-include", "true", "false") // values may have a schema either way
	checkEncoding(o, prefix)

	t.IgnoresParseErrors = o.choose(prefix+"ignore-parse-errors", "true", "false") == "true"
	if t.IgnoresParseErrors && !o.has("weir.on_error") {
		o.report.Warnf(o.at, "'%signore-parse-errors' also drops a record for which an expression fails; "+
			"choose 'weir.on_error' = 'drop', 'dead_letter' or 'fail'", prefix)
	}
}

// checkEncoding takes the options of a format for which Weir has only one value.
func checkEncoding(o *options, prefix string) {
	o.choose(prefix+"encode.decimal-as-plain-number", "true")
	o.choose(prefix+"encode.ignore-null-fields", "false")
	o.choose(prefix+"charset", "UTF-8")
	o.choose(prefix+"endianness", "big-endian")
	o.choose(prefix+"quote-character", `"`)
	o.ignore([]string{prefix + "decode.json-parser.enabled", prefix + "map-null-key."})
}

// unframedAvro takes the options of the format avro. section is schema or key_schema.
func (t *Table) unframedAvro(o *options, prefix, section string) {
	o.choose(prefix+"encoding", "binary")
	o.choose(prefix+"timestamp_mapping.legacy", "true", "false") // both give the same bytes
	o.ignore([]string{prefix + "codec"})

	t.setOnBoth(Setting{o.at, []string{section, "framing"}, "none"})
}

// NeedsSchema reports whether the schema of the values must be derived from the columns. That is so
// for the format avro, whose records name no schema, unless the options give one.
func (t *Table) NeedsSchema() bool { return t.plainAvro && !t.NamesSchema() }

// SetSchema gives the table the text of a schema. section is schema or key_schema.
func (t *Table) SetSchema(at syntax.Pos, section, text string) {
	t.setOnBoth(Setting{at, []string{section, "text"}, text})
}
