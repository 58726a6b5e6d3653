package decode

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/dbcolumn"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/rowkey"
)

// This file finds the old and the new primary key in a Debezium event, for a source that declares
// one. The old row is often incomplete: a database may log only some of its columns, and a
// tombstone has none. The Kafka key fills those gaps where it can.

// errNullOldKey is the error of an event whose old row has null in its key. Debezium also writes null
// for a column that the database has not logged.
var errNullOldKey = fmt.Errorf("%w; if the row really had null there, let on_error take the event", rowkey.ErrNoOldKey)

// rowKeys finds the primary keys in one change event at a time.
type rowKeys struct {
	columns rowkey.Columns
	// inNew and inOld find the columns in the two rows of an event, and inKafkaKey in its key.
	inNew, inOld, inKafkaKey *lazyjson.Finder
	// kafkaKey is the Kafka key as JSON, or nil. inKey has its members for the columns.
	kafkaKey []byte
	inKey    [][]byte
	// covered is true if the Kafka key is an object with all columns of the primary key, and exact
	// if it also has no other member. bare is true if the Kafka key is no object, and equals the
	// value of the primary key's only column, as 7 does for id = 7. That may also be a coincidence.
	covered, exact, bare bool
	// conversions has an entry for each key column whose Debezium encoding must be converted, and
	// converter does that.
	converter   *dbcolumn.Converter
	conversions map[string]string
	// values has the JSON value of each column for the key that is being made, or nil where it is
	// unknown. text is scratch memory.
	values [][]byte
	text   []byte
	// newValues has the columns as the new row of the event has them.
	newValues [][]byte
}

func newRowKeys(columns rowkey.Columns, converter *dbcolumn.Converter, conversions map[string]string) *rowKeys {
	return &rowKeys{
		converter: converter, conversions: conversions,
		columns: columns, inNew: lazyjson.NewFinder(columns), inOld: lazyjson.NewFinder(columns),
		inKafkaKey: lazyjson.NewFinder(columns), inKey: make([][]byte, len(columns)),
		values: make([][]byte, len(columns)), newValues: make([][]byte, len(columns)),
	}
}

// begin starts an event with the given Kafka key. listed has the members of that key, or is nil.
func (k *rowKeys) begin(kafkaKey []byte, listed *lazyjson.Listing) {
	others := 0
	if listed != nil && len(listed.Names) == len(k.columns) {
		// If this key has all columns, it has no other member. A listed object gives no error.
		_ = k.inKafkaKey.FieldsListed(kafkaKey, listed, k.inKey)
	} else {
		others = k.columns.Find(kafkaKey, k.inKey)
	}

	k.kafkaKey = kafkaKey
	k.covered = !slices.ContainsFunc(k.inKey, func(value []byte) bool { return value == nil })
	k.exact = k.covered && others == 0
	k.bare = false
}

// newKey returns the key of the new row.
func (k *rowKeys) newKey(b *record.Batch, e *envelope.Event, row []byte) ([]byte, error) {
	if err := k.inNew.FieldsListed(row, e.Columns(), k.newValues); err != nil {
		return nil, err
	}
	copy(k.values, k.newValues)
	if i := k.complete(); i >= 0 {
		return nil, fmt.Errorf("the row has no value in the column %s of its PRIMARY KEY; "+
			"choose columns that every row has", k.columns[i])
	}
	return k.build(b)
}

// oldKey returns the key that a record deletes and the kind of that deletion, or nil if it deletes
// none. newKey is nil if the record has no new row, or that row has no key. An insert deletes
// nothing, and neither does an update that keeps its key.
func (k *rowKeys) oldKey(b *record.Batch, e *envelope.Event, newKey []byte) ([]byte, rowkey.Kind, error) {
	if newKey != nil && !e.Updates() {
		return nil, 0, nil
	}
	if err := e.Before(k.inOld, k.values); err != nil {
		return nil, 0, err
	}
	if newKey != nil && slices.EqualFunc(k.values, k.newValues, bytes.Equal) {
		return nil, 0, nil // equal values give the same key
	}

	// The old key may be incomplete (i >= 0). That is an error, with two exceptions. A tombstone
	// needs no key, because Debezium sends a delete event before it. An update whose Kafka key is
	// the primary key (bare) has not changed that key, because Debezium sends a delete event for
	// each change of the Kafka key. listed is true if the old row names all key columns, so that
	// the missing value is an explicit null.
	tombstone := !e.Updates() && !e.Deletes()
	listed := !slices.ContainsFunc(k.values, func(value []byte) bool { return value == nil })
	switch i := k.complete(); {
	case i >= 0 && (tombstone || k.bare):
		return nil, 0, nil
	case i >= 0 && listed:
		return nil, 0, fmt.Errorf("column %w", columnerror.Wrap(k.columns[i], errNullOldKey))
	case i >= 0:
		return nil, 0, fmt.Errorf("column %w", columnerror.Wrap(k.columns[i], rowkey.ErrNoOldKey))
	}

	key, err := k.build(b)
	switch {
	case err != nil, newKey != nil && bytes.Equal(key, newKey):
		return nil, 0, err
	case tombstone:
		return key, rowkey.Tombstone, nil
	case k.blank():
		return key, rowkey.BlankDelete, nil
	}
	return key, rowkey.Change, nil
}

// complete fills the gaps in k.values from the Kafka key, and returns the index of a column that is
// still missing, or -1. Null counts as missing only in a primary key of one column.
//
// A Kafka key and a row may spell the same value differently, as for a time. If the Kafka key is
// the primary key (exact or bare), its spelling wins, because a tombstone has no other.
func (k *rowKeys) complete() int {
	single := len(k.columns) == 1
	for i, value := range k.values {
		switch {
		case isNull(value), k.exact && rowkey.Same(k.inKey[i], value):
			k.values[i] = k.inKey[i]
		case single && k.kafkaKey != nil && k.kafkaKey[0] != '{' && rowkey.Same(k.kafkaKey, value):
			k.values[i] = k.kafkaKey
			k.bare = true
		}

		if k.values[i] == nil || single && isNull(k.values[i]) {
			return i
		}
	}
	return -1
}

// build converts the columns in k.values that need it, and returns the text of the key in the
// memory of b. An empty text is not nil, because nil would mean no key.
func (k *rowKeys) build(b *record.Batch) (_ []byte, err error) {
	for i, name := range k.columns {
		if k.conversions[name] == "" {
			continue
		}
		if k.values[i], err = k.converter.Key(name, k.values[i]); err != nil {
			return nil, fmt.Errorf("PRIMARY KEY: column %w", columnerror.Wrap(name, err))
		}
	}

	text, err := k.columns.Append(k.text[:0], k.values)
	if err != nil {
		return nil, fmt.Errorf("PRIMARY KEY: %w", err)
	}
	if len(text) == 0 {
		return []byte{}, nil
	}

	k.text = text
	return format.Copy(b, text), nil
}

// blank reports whether the old key may be made up. For a column that the database has not logged,
// Debezium can write a substitute such as 0, "", false or 1970-01-01. blank is true if the Kafka
// key lacks some columns of the primary key, and all of those have such a value.
func (k *rowKeys) blank() bool {
	for i, value := range k.values {
		if k.inKey[i] == nil && !isBlank(value) {
			return false
		}
	}
	return !k.covered && !k.bare
}

// describe attaches the kind of the event and a hash of its Kafka key to r, for the operator that
// stores the table. Several Kafka keys can write one row, and that operator must not let the
// tombstone of one delete the row of another. It attaches nothing if the Kafka key is absent, or
// has exactly the columns of the primary key.
func (k *rowKeys) describe(b *record.Batch, r *record.Record, kind rowkey.Kind) {
	if k.exact || k.kafkaKey == nil {
		return
	}

	e := rowkey.Event{Kind: kind, Written: r.Timestamp}
	if !k.bare {
		e.KafkaKey = xxhash.Sum64(k.kafkaKey)
	}
	e.Attach(b, r)
}

func isNull(value []byte) bool { return value == nil || string(value) == "null" }
