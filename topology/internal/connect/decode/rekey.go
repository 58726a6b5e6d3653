package decode

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/scanshare"
	"github.com/weirstream/weir/topology/internal/runtime/rowkey"
	"github.com/weirstream/weir/topology/step"
)

// A source of Debezium events may declare a primary key that differs from its Kafka key. Each event
// then gets the key of its row. An update that changes this key becomes two records: a tombstone
// for the old key, and the row under the new one.

// rekeyer gives the change events of a source with primary_key the keys of their rows.
type rekeyer struct {
	keys   *rowKeys
	reject step.Reject
	// kept counts the records of the current batch that apply has kept.
	kept int
	// deletes has a tombstone for each update in the batch that has changed a key.
	deletes []addedDelete
	// noEvent is an empty event. It stands in for a Kafka tombstone, which has no envelope.
	noEvent envelope.Event
}

// addedDelete is a tombstone to insert into the batch. The field before is the index, among the
// kept records, of the record that the tombstone precedes.
type addedDelete struct {
	before    int
	tombstone record.Record
}

// Process implements verb.Operator. It calls Apply for each record, inserts the tombstones that the
// rekeyer has added, and registers the decoded values in o.Scans, so that the later steps can
// share one JSON parse of each value; see package scanshare.
func (o *Operator) Process(b *record.Batch) error {
	o.compared = false // checkKeptKey checks one row of each batch
	err := o.Each.Process(b)
	if err == nil && o.rekeyer != nil {
		b.Records = o.rekeyer.finish(b.Records)
	}
	scanshare.Renew(o.Scans, b)
	return err
}

// apply gives r the primary key of its row, and reports whether r stays in the batch. row is the
// new row as it was before Operator.adjustFields checked and converted its fields, or nil for a
// delete or a tombstone. unfit is the error with which adjustFields has refused the row, or nil.
//
// An update that changes the key adds a tombstone for the old key. It does so even if its new row
// is refused, because no later event names that key. An update whose old key is null goes to
// on_error, and still inserts its new row.
func (k *rekeyer) apply(
	o *Operator, b *record.Batch, r *record.Record, row []byte, unfit error,
) (keep bool, err error) {
	event := k.eventOf(o, r)
	kafkaKey, err := o.keyJSON(r)
	if err != nil {
		return false, fmt.Errorf("key: %w", err)
	}
	k.keys.begin(kafkaKey, o.keyMembers.Listed(kafkaKey))

	var newKey []byte
	if row != nil {
		newKey, err = k.keys.newKey(b, event, row)
		unfit = cmp.Or(unfit, err)
	}
	// A refused row ends the work here, except in an update, whose old key may still need a tombstone.
	if unfit != nil && !event.Updates() {
		return false, unfit
	}

	oldKey, deletion, err := k.keys.oldKey(b, event, newKey)
	if oldKey != nil && row != nil {
		k.addDelete(o, b, *r, oldKey, deletion)
	}
	err = cmp.Or(unfit, err)
	fromNull := newKey != nil && errors.Is(err, errNullOldKey)
	// Returning errNullOldKey would send the event to on_error, but would also drop its new row. So
	// reject is called here. It returns an error if on_error does not take the event, and Fatal keeps
	// the caller from passing that error to on_error again.
	if fromNull {
		err = step.Fatal(k.reject(r, err))
	}
	// Without an error and without either key, the record is a tombstone whose Kafka key does not
	// give the primary key. It is dropped, because the delete event before it has removed the row.
	if err != nil || oldKey == nil && newKey == nil {
		return false, err
	}

	o.setHeaders(r)
	r.Group = record.NoGroup
	if newKey != nil {
		o.markUnchanged(b, r)
	}
	switch {
	case newKey == nil:
		o.attachDeletedRow(b, r)
		k.setKey(o, b, r, oldKey, deletion)
		o.dateDelete(r)
	// The row is new under this key: it was inserted, or an update has moved it here.
	case oldKey != nil, event.Inserts(), fromNull:
		k.setKey(o, b, r, newKey, rowkey.Insert)
	default:
		k.setKey(o, b, r, newKey, rowkey.Change)
	}

	k.kept++
	return true, nil
}

func (k *rekeyer) eventOf(o *Operator, r *record.Record) *envelope.Event {
	if r.Value == nil {
		return &k.noEvent
	}
	return o.envelope.Event()
}

// addDelete puts a tombstone for the old key of an update before the next kept record.
func (k *rekeyer) addDelete(o *Operator, b *record.Batch, update record.Record, key []byte, kind rowkey.Kind) {
	o.setHeaders(&update)
	o.attachDeletedRow(b, &update)
	k.setKey(o, b, &update, key, kind)
	o.dateDelete(&update)

	update.Group = record.NoGroup
	update.Value = nil
	k.deletes = append(k.deletes, addedDelete{k.kept, update})
}

// setKey sets the key of r. If a table stores the rows, it also tells the table the kind of the
// change.
func (k *rekeyer) setKey(o *Operator, b *record.Batch, r *record.Record, key []byte, kind rowkey.Kind) {
	r.Key = key
	if o.source.KeepsRows {
		k.keys.describe(b, r, kind)
	}
}

// finish returns the kept records of a batch with the added deletes in their places, and resets k
// for the next batch. It works in place, from the last delete to the first, so that each record
// moves once.
func (k *rekeyer) finish(records []record.Record) []record.Record {
	end := len(records)
	records = slices.Grow(records, len(k.deletes))[:end+len(k.deletes)]
	for i, d := range slices.Backward(k.deletes) {
		copy(records[d.before+i+1:], records[d.before:end])
		records[d.before+i] = d.tombstone
		end = d.before
	}

	clear(k.deletes)
	k.deletes = k.deletes[:0]
	k.kept = 0
	return records
}

// keyJSON returns the Kafka key of a change event as JSON, or nil. Plain text becomes a string.
func (o *Operator) keyJSON(r *record.Record) (text []byte, err error) {
	switch keyFormat := o.source.key.format; {
	case len(r.Key) == 0:
		return nil, nil
	case keyFormat == schemas.BytesKey:
		text = logical.AppendBytes(o.canonical[:0], r.Key)
	case fixedwidth.IsFormat(keyFormat):
		text, err = decodeBinaryKey(o.canonical[:0], keyFormat, r.Key)
	case o.keys != nil:
		text, err = o.keys.Decode(o.canonical[:0], r)
	default:
		text, err = o.envelope.Key(o.canonical[:0], r.Key)
	}
	if err != nil {
		return nil, err
	}
	o.canonical = text
	if _, _, isObject := o.keyMembers.List(text); isObject {
		return text, nil
	}

	switch value, invalid := lazyjson.Value(text); {
	case invalid != nil:
		o.canonical = lazyjson.AppendQuoted(text[:0], r.Key)
		return o.canonical, nil //nolint:nilerr // a key that is not JSON is a string
	case isNull(value):
		return nil, nil
	default:
		return value, nil
	}
}

// dateDelete is called for a record that is about to become a tombstone. If Source.DatesDeletes is
// set, later steps need the time at which the database deleted the row. A tombstone has no fields
// to hold that time, so dateDelete stores it as the timestamp. A record that was already a tombstone
// in Kafka carries no change event, and keeps its timestamp.
func (o *Operator) dateDelete(r *record.Record) {
	if o.source.DatesDeletes && r.Value != nil {
		r.Timestamp = o.envelope.Event().Time(r.Timestamp)
	}
}
