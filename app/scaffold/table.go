package scaffold

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/app/tail"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/sql/connector"
)

// Table is the SQL table of a topic.
type Table struct {
	*Source
	columns []column
	key     tableKey
	// cleanupPolicy is empty if it is not known.
	cleanupPolicy string
	// timeMode is the default time.precision.mode of the connector, for change events.
	timeMode string
	// hasUpserts is true if a record replaces the row of its key.
	hasUpserts bool
	// isFlattened is true for the rows of Kafka Connect that are no change events.
	isFlattened bool
	// isSampled is true if no schema has given the types.
	isSampled bool
	// leftOut counts the fields that get no column.
	leftOut int
	// eventTime names the column for the suggested WATERMARK, or is empty.
	eventTime string
}

type column struct {
	types.Member
	// note is a comment for the reader of the script, or empty.
	note string
	// losesDigits is true if the type may round or cut a value.
	losesDigits bool
	// needsUnit is true for a timestamp written as microseconds or nanoseconds since 1970. The
	// table then needs the option weir.encoding.time, to take the unit from the precision of the
	// type.
	needsUnit bool
	// isDecimalText is true for a DECIMAL that Debezium writes as a string of digits.
	isDecimalText bool
	// forms tells how the sampled values were written, such as a time as text or as a number. It is
	// zero if a schema has given the type.
	forms forms
	// withoutVariant is the same column with text in place of each VARIANT. It is nil if Type has none.
	withoutVariant *column
}

// AvoidVariants gives each column that holds a VARIANT a type with text in its place, which a query
// can compare without a cast.
func (t *Table) AvoidVariants() {
	for i, c := range t.columns {
		if c.withoutVariant != nil {
			t.columns[i] = *c.withoutVariant
		}
	}
}

// columnName matches the names that a script can show as they are, also in a comment.
var columnName = regexp.MustCompile(`^[^\pC\pZ]+( +[^\pC\pZ]+)*$`)

func isColumnName(name string) bool { return len(name) <= maxNameBytes && columnName.MatchString(name) }

// ReadTable samples a topic and returns its table. catalog is nil without a registry.
func ReadTable(ctx context.Context, c *scan.Client, catalog *serde.Catalog, topic string) (*Table, error) {
	sample, err := Sample(ctx, c, topic)
	if err != nil {
		return nil, err
	}

	// The newest record has the current schema.
	slices.SortStableFunc(sample, func(a, b *scan.Record) int { return a.Timestamp.Compare(b.Timestamp) })

	const policy = "cleanup.policy"
	limited, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	settings, _ := c.Cluster.TopicSettings(limited, []string{topic}, policy) // Warnings reports an unknown policy
	return describeTable(ctx, catalog, topic, sample, settings[topic][policy])
}

// describeTable infers the columns, the key and the event time of a table from a sample, which has
// its newest record last. It also decides whether a record replaces the row of its key.
func describeTable(
	ctx context.Context, catalog *serde.Catalog, topic string, sample []*scan.Record, cleanupPolicy string,
) (*Table, error) {
	sample, hasNullText := withTombstones(sample)
	source, err := Describe(ctx, catalog, topic, sample)
	if err != nil {
		return nil, err
	}
	rows, err := source.decode(ctx, catalog, sample)
	if err != nil {
		return nil, err
	}

	t := &Table{Source: source, cleanupPolicy: cleanupPolicy}
	// Flattened rows are recognized by the fields that Debezium adds, or by deletes whose value is
	// the text null. Rows in Connect's envelope count as flattened too, so that their decimals and
	// times are decoded by the same rules.
	ofDebezium := hasNullText || slices.ContainsFunc(rows, func(r sampledRow) bool { return isFlattened(r.object) })
	t.isFlattened = t.hasObjects && !t.isDebezium() && (ofDebezium || t.Envelope == envelope.Connect)
	t.findColumns(rows)
	if t.columns == nil {
		return nil, fmt.Errorf("the sample of topic %s has no field that can be a column; "+
			"look at its records with weir tail, and write the table by hand", topic)
	}
	// Compaction, rows of a database and deletes each suggest that rows change.
	t.hasUpserts = t.isCompacted() || ofDebezium ||
		slices.ContainsFunc(rows, func(r sampledRow) bool { return r.isDelete })
	t.findKey(rows)
	t.keepKeysApart()
	t.eventTime = t.completeTime(rows)
	return t, nil
}

// withTombstones returns the sample with a tombstone in place of each record that has a key and the
// text null as its value, which is how a flattened delete can look. found is true if there was one.
func withTombstones(sample []*scan.Record) (_ []*scan.Record, found bool) {
	sample = slices.Clone(sample)
	for i, r := range sample {
		if r.Key != nil && string(r.Value) == "null" {
			sample[i], found = &scan.Record{Key: r.Key, Headers: r.Headers}, true
		}
	}
	return sample, found
}

// sampledRow is a record without its encoding and its envelope.
type sampledRow struct {
	key tail.Datum
	// object is nil unless the row is a JSON object. wrapped is that row in its envelope.
	object, wrapped []byte
	isDelete        bool
}

// decode returns the rows of a sample. It leaves out heartbeats, and records with an invalid envelope.
func (s *Source) decode(ctx context.Context, catalog *serde.Catalog, sample []*scan.Record) ([]sampledRow, error) {
	keys, err := decodeAll(ctx, catalog, serde.Options{Topic: s.Topic, Format: tail.Auto, Key: true}, sample)
	if err != nil {
		return nil, err
	}
	values, err := decodeAll(ctx, catalog, serde.Options{Topic: s.Topic, Format: tail.Auto}, sample)
	if err != nil {
		return nil, err
	}

	rows := make([]sampledRow, len(sample))
	for i, v := range values {
		rows[i] = sampledRow{key: keys[i], isDelete: v.Form == tail.Null}
		if v.Form == tail.JSON && v.Bytes[0] == '{' {
			rows[i].object = v.Bytes
		}
	}
	if s.Envelope == "" {
		return rows, nil
	}
	return unwrap(s.Envelope, rows)
}

// decodeAll returns the decoded value of each record, or its key with o.Key.
func decodeAll(
	ctx context.Context, catalog *serde.Catalog, o serde.Options, sample []*scan.Record,
) (decoded []tail.Datum, err error) {
	d, err := tail.NewDecoder(ctx, catalog, o)
	if err != nil {
		return nil, err
	}
	if err := d.Prepare(ctx, sample); err != nil {
		return nil, err
	}
	for _, r := range sample {
		decoded = append(decoded, d.Decode(r))
	}
	return decoded, nil
}

// unwrap takes the keys and the rows out of an envelope of the given kind. It leaves out the events
// that are invalid or carry no row, and turns a delete event into a row with isDelete.
func unwrap(kind string, wrapped []sampledRow) (rows []sampledRow, err error) {
	u, err := newUnwrapper(kind)
	if err != nil {
		return nil, err
	}

	for _, r := range wrapped {
		if key, err := u.Key(nil, r.key.Bytes); err == nil {
			r.key.Bytes = key
		}
		if r.object == nil {
			rows = append(rows, r)
			continue
		}

		switch object, action, err := u.Value(nil, r.object); {
		case err != nil, action == envelope.Skip:
		case action == envelope.Tombstone:
			rows = append(rows, sampledRow{key: r.key, isDelete: true})
		case object[0] == '{':
			rows = append(rows, sampledRow{key: r.key, object: object, wrapped: r.object})
		}
	}
	return rows, nil
}

// findColumns sets t.columns from the best source of types: the registry's schema, a Kafka Connect
// schema inside the newest value, or else the sampled values. Values that are no objects get a
// single column.
func (t *Table) findColumns(rows []sampledRow) {
	var objects [][]byte
	var latest []byte
	for _, r := range rows {
		if r.object != nil {
			objects, latest = append(objects, r.object), r.wrapped
		}
	}

	switch embedded := connectColumns(latest, t.Envelope); {
	case t.rowType != nil:
		t.columns = schemaColumns(t.values.Format, t.rowType)
	case embedded != nil:
		t.columns = embedded
	case t.isOfDatabase():
		t.columns, t.leftOut = databaseColumns(objects, t.isDebezium())
		t.timeMode = timeModeOf(latest)
		t.isSampled = true
	case t.hasObjects:
		t.columns, t.leftOut = sampledColumns(objects)
		t.isSampled = true
	case t.Format == "raw":
		t.columns = []column{newColumn("data", types.Of(types.Bytes))}
	default:
		t.columns = []column{newColumn("line", types.Of(types.String))}
	}

	var usable []column
	for _, c := range t.columns {
		if isColumnName(c.Name) && len(usable) < maxFields {
			usable = append(usable, c)
		}
	}
	t.leftOut += len(t.columns) - len(usable)
	t.columns = usable
}

// completeTime returns the name of the first timestamp column that is present and not null in every
// row, or "". No other column is suggested as the event time, because a null event time is a record
// error.
func (t *Table) completeTime(rows []sampledRow) string {
	times := slices.DeleteFunc(slices.Clone(t.columns), func(c column) bool { return !c.Type.IsTimestamp() })
	for _, r := range rows {
		if members := membersOf(r.object); members != nil {
			// Only null begins with n in JSON.
			times = slices.DeleteFunc(times, func(c column) bool { return members[c.Name] == nil || members[c.Name][0] == 'n' })
		}
	}
	if len(times) == 0 {
		return ""
	}
	return times[0].Name
}

// NeedsPipeline reports whether only the source of a pipeline file can decode the topic. CREATE
// TABLE cannot express subjects for several record types, change events with another schema format
// than Avro, a JSON Schema without properties, or change events whose keys have another format than
// their values.
func (t *Table) NeedsPipeline() bool {
	isBeyondSQL := func(o serde.Options, of *schema.Type) bool {
		isRow := !t.isDebezium() && of != nil && len(of.Fields) > 0
		return o.Format != "" && o.Format != serde.Avro && !isRow || o.Strategy != "" && len(o.Records) > 1
	}
	hasOtherKeys := t.isDebezium() && t.values.Format != t.keys.Format && t.KeyFormat != ""
	return isBeyondSQL(t.values, t.rowType) || isBeyondSQL(t.keys, t.keyType) || hasOtherKeys
}

// IsKeyedTable reports whether the topic is compacted, and a script alone can read its current rows.
func (t *Table) IsKeyedTable() bool {
	return t.isCompacted() && t.hasPrimaryKey() && !t.NeedsPipeline()
}

// HasUpserts reports whether a record seems to replace the row of its key.
func (t *Table) HasUpserts() bool { return t.hasUpserts }

// MayBeCompacted reports whether the records have keys, and the cleanup.policy of the topic is
// unknown. Callers then warn that the topic is read as a stream, although it may be a table.
func (t *Table) MayBeCompacted() bool { return t.cleanupPolicy == "" && t.key.columns != nil }

func (t *Table) isOfDatabase() bool { return t.isDebezium() || t.isFlattened }

func (t *Table) isCompacted() bool { return strings.Contains(t.cleanupPolicy, "compact") }

func (t *Table) isDebezium() bool { return t.Envelope == envelope.Debezium }

// hasPrimaryKey reports whether the table gets a PRIMARY KEY. It does if the key columns are known
// and rows can change, which is always so for change events.
func (t *Table) hasPrimaryKey() bool { return t.key.columns != nil && (t.hasUpserts || t.isDebezium()) }

// registryFormats gives the option 'format' for each format with schemas.
var registryFormats = map[string]string{
	serde.Avro: connector.Avro, serde.Protobuf: connector.Protobuf, serde.JSONSchema: connector.JSONSchema,
}

// format returns the option 'format'.
func (t *Table) format() string {
	switch {
	case t.isDebezium() && t.Format == serde.Avro:
		return connector.DebeziumAvro
	case t.isDebezium():
		return connector.Debezium
	case registryFormats[t.Format] != "":
		return registryFormats[t.Format]
	case t.hasObjects:
		return connector.JSON
	}
	return connector.Raw
}

// Columns returns the names and the SQL types of the columns.
func (t *Table) Columns() (fields []Field) {
	for _, c := range t.columns {
		fields = append(fields, Field{c.Name, c.Type.Declared()})
	}
	return fields
}
