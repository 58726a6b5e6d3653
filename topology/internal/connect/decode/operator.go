package decode

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/dbcolumn"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/scanshare"
	"github.com/weirstream/weir/topology/internal/runtime/rowkey"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
)

// Operator decodes the records of one subtask. It implements topology.Gated: the subtask calls
// Ready before Process, and holds a batch back until the registry has returned its schemas.
type Operator struct {
	*step.Each
	// Scans lets the later steps find their fields in a decoded value with one shared pass over its
	// JSON, instead of one pass each. It may be nil.
	Scans   *scanshare.Table
	source  *Source
	notices *notice.Counters
	// values and keys are nil for a format without schemas, and envelope is nil without an envelope.
	values, keys *serde.Decoder
	envelope     *envelope.Unwrapper
	// columns and keyColumns are nil unless column_types may change a row or a flattened key.
	columns, keyColumns *dbcolumn.Converter
	// ambiguous names a decimal field of the current record whose string is valid both as digits
	// and as base64, for a notice. It is empty if there is none.
	ambiguous string
	// The decoder of values may skip unused fields, but a dead letter needs them all. For that,
	// whole decodes all fields, and batch holds the records before decoding; see Complete. Both are
	// nil unless Source.Completes is true.
	whole *serde.Decoder
	batch []record.Record
	// marks decodes the op and the source of a snapshot's rows into marked, so that no other event
	// pays for those fields. It is nil for JSON, and without change events.
	marks  *serde.Decoder
	marked []byte
	// decodedValue is the last result of values. The change event points into it, and is still read
	// after the key has been decoded.
	decodedValue []byte
	// decodedKey, unwrapped and canonical hold the other intermediate forms of one key or value.
	decodedKey, unwrapped, canonical []byte
	// converted and field are the scratch memory of convertDeclared and withMetadata.
	converted, field []byte
	// originals holds the headers of serde.Decoder.Original and Trace for the current record.
	originals []record.Header
	// csv decodes CSV values, and is created at the first one. csvKeys is nil without key_format:
	// csv.
	csv, csvKeys *csvtext.Decoder
	// validator and fields check the values for null_unless.
	validator *lazyjson.Finder
	fields    *lazyjson.Lister
	// keyMembers lists the members of the last result of keyJSON.
	keyMembers *lazyjson.Lister
	// required is nil without the option required.
	required *presence
	// rekeyer replaces the Kafka key of each change event by the primary key of its row. It is nil
	// without primary_key. KeepKafkaKeys also sets it to nil, for a job whose rows are already
	// stored under their Kafka keys.
	rekeyer *rekeyer
	// compared is true once checkKeptKey has compared a row's Kafka key with its primary key in the
	// current batch. It does so only once for each batch.
	compared bool
	// logsWholeRows has the partitions whose old rows have proved to be whole; see whole_rows.go.
	logsWholeRows map[sourcePartition]bool
}

// New returns the operator of one subtask. It calls wake when a schema has arrived.
func (s *Source) New(reject step.Reject, wake func(), notices *notice.Counters) (o *Operator, err error) {
	o = &Operator{source: s, notices: notices, csvKeys: s.newCSVKeys(), required: newPresence(s.required)}
	o.validator, o.fields, o.keyMembers = lazyjson.NewFinder(nil), lazyjson.NewLister(), lazyjson.NewLister()
	o.Each, o.logsWholeRows = step.NewEach(o, reject), map[sourcePartition]bool{}
	fields := s.Fields
	if s.Envelope != "" {
		fields = s.envelopeFields()
	}
	if o.values, err = s.value.decoder(fields, wake); err != nil {
		return nil, err
	}
	if o.keys, err = s.key.decoder(nil, wake); err != nil {
		return nil, err
	}
	if s.Completes {
		o.whole = s.value.reader.NewDecoder(nil, wake)
	}
	if s.IsTable() && o.values != nil {
		o.marks = s.value.reader.NewDecoder([]string{"op", "source"}, wake)
	}
	if s.Envelope != "" {
		if err := o.addEnvelope(); err != nil {
			return nil, err
		}
	}
	if s.primaryKey != nil {
		o.rekeyer = &rekeyer{keys: newRowKeys(s.primaryKey, o.columns, s.keyConversions()), reject: reject}
	}
	return o, nil
}

// decoder returns the decoder of one subtask, or nil for a format without schemas. It decodes only
// the given top-level fields, or all if fields is nil. It fails if the schemas were never loaded.
func (p *part) decoder(fields []string, wake func()) (d *serde.Decoder, err error) {
	if p.reader != nil {
		d = p.reader.NewDecoder(fields, wake)
		d.KeepOriginalsFor(p.copiedTo)
		d.TraceFor(p.source, p.tracedFor)
	} else if schemas.IsFormat(p.format) {
		err = step.Stop(schemas.ErrUnresolved)
	}
	return d, err
}

// Ready reports whether the schemas of all records are known, and starts the lookups of the others.
func (o *Operator) Ready(records []record.Record) bool {
	ready := true
	for _, d := range [...]*serde.Decoder{o.keys, o.values, o.whole, o.marks} {
		// Each decoder is asked even after one has said no, so that all lookups start at once.
		ready = (d == nil || d.Ready(records)) && ready
	}
	if o.whole != nil {
		o.batch = append(o.batch[:0], records...)
	}
	return ready
}

// Complete returns r with all fields of its value, for a dead letter. It finds the undecoded record
// in the current batch by its offset. If a skipped field is corrupt, the value has the bytes of the
// topic instead.
func (o *Operator) Complete(r *record.Record) *record.Record {
	i, found := slices.BinarySearchFunc(o.batch, r.Offset,
		func(r record.Record, offset int64) int { return cmp.Compare(r.Offset, offset) })
	if !found || r.Value == nil {
		return r
	}
	complete := *r
	var err error
	if complete.Value, err = o.whole.Decode(nil, &o.batch[i]); err != nil {
		complete.Value, complete.Headers = o.batch[i].Value, o.batch[i].Headers
	}
	return &complete
}

// Apply implements step.Func. It decodes the value, checks and sets single fields, and then gives
// the record its key: the primary key of its row if there is a rekeyer, and else the decoded Kafka
// key. After an error r is unchanged, so its dead letter has the record as it was in the topic.
func (o *Operator) Apply(b *record.Batch, r *record.Record) (keep bool, err error) {
	value := r.Value
	o.originals, o.ambiguous = o.originals[:0], ""
	if value != nil && o.source.DecodesValues() {
		value, keep, err = o.value(b, r)
		if !keep {
			return false, err
		}
	}
	unconverted := value
	if value != nil {
		value, err = o.adjustFields(b, r, value, o.listedColumns())
	}
	// The rekeyer also gets a row that adjustFields has refused, because the old key of an update
	// must still be deleted.
	if o.rekeyer != nil {
		keep, err = o.rekeyer.apply(o, b, r, unconverted, err)
		if keep {
			r.Value = value
		}
		return keep, err
	}
	if err != nil {
		return false, err
	}

	key, err := o.kafkaKey(b, r, unconverted)
	if err != nil {
		return false, err
	}
	o.setHeaders(r)
	if value == nil {
		o.attachDeletedRow(b, r)
		o.dateDelete(r)
	} else {
		o.markUnchanged(b, r)
	}
	r.Key, r.Value = key, value
	return true, nil
}

// listedColumns returns the members of the row that o.value has just returned, or nil.
func (o *Operator) listedColumns() *lazyjson.Listing {
	if o.envelope == nil {
		return nil
	}
	return o.envelope.Event().Columns()
}

// adjustFields checks and sets single fields of value, which is the JSON of r. listed has the members
// of value, or is nil.
func (o *Operator) adjustFields(
	b *record.Batch, r *record.Record, value []byte, listed *lazyjson.Listing,
) ([]byte, error) {
	if o.required != nil {
		if err := o.required.check(lazyjson.Trim(lazyjson.TrimBOM(value))); err != nil {
			return nil, err
		}
	}

	value, err := o.convertColumns(b, r, value, listed)
	if err == nil {
		value, err = o.nullUnfit(r, value)
	}
	if err == nil && o.source.metadata.fields != nil {
		value, err = o.withMetadata(b, r, value)
	}
	if err == nil && o.source.declared.Fields != nil {
		value, err = o.convertDeclared(b, value)
	}
	return value, err
}

// kafkaKey returns the decoded and checked Kafka key of r. newRow is the decoded value, which is
// nil for a delete or a tombstone.
func (o *Operator) kafkaKey(b *record.Batch, r *record.Record, newRow []byte) (key []byte, err error) {
	key = r.Key
	if key != nil && o.source.decodesKafkaKeys() {
		if key, err = o.key(b, r); err != nil {
			return nil, fmt.Errorf("key: %w", err)
		}
		r.Group = record.NoGroup
	}
	// With primary_key, this function runs only after KeepKafkaKeys.
	if o.source.primaryKey != nil {
		if err := o.checkKeptKey(r, key, newRow); err != nil {
			return nil, err
		}
	}
	if key == nil && o.source.IsTable() {
		// An event with a value and without a new row is a delete.
		if err := o.source.checkKeyless(r.Value != nil && newRow == nil); err != nil {
			return nil, err
		}
	}
	return key, nil
}

// setHeaders removes the schema IDs, and adds the original payloads.
func (o *Operator) setHeaders(r *record.Record) {
	if len(r.Headers) > 0 {
		r.Headers = schemas.WithoutIDs(r.Headers, o.keys != nil, o.values != nil)
	}
	if len(o.originals) > 0 {
		r.Headers = slices.Concat(r.Headers, o.originals)
	}
}

// keepOriginal notes the payload that d has just decoded to text, and its trace, if a sink
// needs them.
func (o *Operator) keepOriginal(d *serde.Decoder, b *record.Batch, r *record.Record, text []byte) {
	if h, needed := d.Original(b, r, text); needed {
		o.originals = append(o.originals, h)
	}
	if h, needed := d.Trace(b, r); needed {
		o.originals = append(o.originals, h)
	}
}

const keylessFix = "because the database table has no primary key; " +
	"name its unique columns in message.key.columns of the connector, " +
	"set REPLICA IDENTITY FULL in PostgreSQL, and take a new snapshot"

var (
	errKeylessRow    = errors.New("the change event has no key for its row, " + keylessFix)
	errKeylessDelete = errors.New("the change event deletes a row and has no key, " + keylessFix)
)

// checkKeyless returns the error of a change event without a key, or nil if the pipeline can use
// the event. deletes is true if the event deletes a row.
func (s *Source) checkKeyless(deletes bool) error {
	switch {
	case s.KeepsRows:
		return errKeylessRow
	case deletes && s.NeedsDeletes:
		return errKeylessDelete
	}
	return nil
}

// value returns the JSON of r's value, or nil for a tombstone. keep is false if the record is
// dropped, because of an error or because its schema or its envelope says to skip it.
func (o *Operator) value(b *record.Batch, r *record.Record) (value []byte, keep bool, err error) {
	if o.source.csv != nil {
		return o.csvValue(b, r)
	}
	value = r.Value
	if o.values != nil {
		value, err = o.values.Decode(o.decodedValue[:0], r)
		if errors.Is(err, serde.ErrSkipped) {
			return nil, false, nil
		} else if err != nil {
			return nil, false, err
		}
		o.decodedValue = value
		o.keepOriginal(o.values, b, r, value)
	}
	if o.envelope != nil {
		var action envelope.Action
		value, action, err = o.envelope.Value(o.unwrapped[:0], value)
		if err == nil && o.source.filtered != nil {
			o.noteOldRow(r)
		}
		if err != nil || action != envelope.Keep {
			return nil, err == nil && action == envelope.Tombstone, err
		}
		o.unwrapped = value
		o.noteSnapshot(r)
	}
	if string(value) == "null" {
		return nil, true, nil
	}
	return format.Copy(b, value), true, nil
}

// key returns the text of r's key, or nil for null.
func (o *Operator) key(b *record.Batch, r *record.Record) ([]byte, error) {
	v, err := o.keyValue(r)
	if err != nil || v.IsNull() {
		return nil, err
	}
	if o.keys != nil {
		o.keepOriginal(o.keys, b, r, o.decodedKey)
	}
	if o.canonical, err = rowkey.AppendValue(o.canonical[:0], v); err != nil {
		return nil, err
	}
	return format.Copy(b, o.canonical), nil
}

// keyValue decodes the key of r, which is not nil, by the key_type or the key_format of the source.
func (o *Operator) keyValue(r *record.Record) (row.Value, error) {
	switch {
	case o.source.typedKey != nil:
		return o.typedKey(r)
	case o.source.key.format == schemas.BytesKey:
		o.decodedKey = logical.AppendBytes(o.decodedKey[:0], r.Key)
		return row.FromJSON(o.decodedKey)
	case fixedwidth.IsFormat(o.source.key.format):
		return o.fixedWidthKey(r.Key)
	case o.keys != nil:
		return o.schemaKey(r)
	case o.envelope != nil:
		return o.envelopeKey(r.Key)
	}
	text, err := lazyjson.Value(r.Key)
	if err != nil {
		return row.Value{}, fmt.Errorf("%w; for keys that are plain text, set key_format: string", err)
	}
	return row.FromJSON(onlyMember(text))
}

func (o *Operator) fixedWidthKey(key []byte) (_ row.Value, err error) {
	o.decodedKey, err = decodeBinaryKey(o.decodedKey[:0], o.source.key.format, key)
	if err != nil {
		return row.Value{}, err
	}
	return row.FromJSON(o.decodedKey)
}

// envelopeKey decodes a JSON key, which may have an envelope of its own. It also accepts a key that
// is not JSON, which a connector with a StringConverter writes.
func (o *Operator) envelopeKey(key []byte) (row.Value, error) {
	text, err := o.envelope.Key(o.decodedKey[:0], key)
	if err != nil {
		return row.Value{}, err
	}
	if isJSON := lazyjson.Fields(text, nil, nil) == nil; !isJSON {
		return row.OfText(key), nil
	}
	return row.FromJSON(onlyMember(lazyjson.Trim(text)))
}

// schemaKey decodes a key that has a schema. Unless the key schema has several fields, an object
// with one member gives the value of that member.
func (o *Operator) schemaKey(r *record.Record) (row.Value, error) {
	text, err := o.keys.Decode(o.decodedKey[:0], r)
	if err != nil {
		return row.Value{}, err
	}
	o.decodedKey = text
	if text[0] == '{' && o.source.KeyType.Kind == schema.Record {
		if text, err = appendKeyFields(o.unwrapped[:0], text, o.source.KeyType); err != nil {
			return row.Value{}, err
		}
		o.unwrapped = text
	}
	if !o.source.compositeKey() {
		text = onlyMember(text)
	}
	return row.FromJSON(text)
}

// appendKeyFields appends the JSON object key, with only the fields of the key type t. A newer key
// schema may have a further field. With it, the same key would get other bytes, and so a second
// state. Such a field is therefore left out if it is null, and is an error otherwise.
func appendKeyFields(dst, key []byte, t *schema.Type) ([]byte, error) {
	dst = append(dst, '{')
	start := len(dst)
	err := lazyjson.Members(key, func(name, value []byte) error {
		switch known := t.Field(string(name)) != nil; {
		case !known && string(value) == "null":
			return nil
		case !known:
			return fmt.Errorf("it has the field %s, which the source's key schema lacks; restart the job with the new schema, "+
				"which needs new state for everything that is kept by this key", name)
		case len(dst) > start:
			dst = append(dst, ',')
		}
		dst = append(append(lazyjson.AppendQuoted(dst, name), ':'), value...)
		return nil
	})
	return append(dst, '}'), err
}

// onlyMember returns the member of an object that has exactly one, and any other valid JSON as it
// is. The key {"id":17} of a table thus equals the field customer_id of a record that refers to it.
func onlyMember(text []byte) []byte {
	if text[0] != '{' {
		return text
	}
	members, last := 0, text
	_ = lazyjson.Members(text, func(_, value []byte) error { // text is valid
		members, last = members+1, value
		return nil
	})
	if members != 1 {
		return text
	}
	return last
}
