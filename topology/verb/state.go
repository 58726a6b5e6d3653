package verb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

// State describes the keyed state of one operator. Checkpoints store it as JSON, so it must be a
// pointer to a struct with exported fields. Stored state continues only if that JSON is unchanged,
// unless the State is a [Comparer].
type State interface {
	// Tables lists every table that the operator opens.
	Tables() []TableSpec
}

// Keys tells how the keys of a table relate to the keys of records. It determines where an entry
// goes when the number of key groups changes.
type Keys uint8

// The kinds of keys.
const (
	// RecordKeys are the keys of records.
	RecordKeys Keys = iota
	// CompositeKeys are made by [AppendKey], from the key of a record and a suffix.
	CompositeKeys
	// GroupKey is the empty key: the table has one entry for each key group, such as a clock.
	GroupKey
	// MixedKeys are entries that hold data of many record keys of one key group.
	MixedKeys
)

// Regrouper moves the entries of a table with MixedKeys to another number of key groups.
type Regrouper interface {
	// Add emits the entries that e becomes. Entries arrive in any order.
	Add(e Entry, emit func(Entry) error) error
	// Finish emits the remaining entries.
	Finish(emit func(Entry) error) error
}

// TableSpec describes one table.
type TableSpec struct {
	Name string
	Keys Keys
	// Merge combines the entries of two old key groups if the number of key groups changes, and a new
	// one gets keys from both. A table with GroupKey requires it. If a key group is only split, each
	// part gets a copy of its entry.
	Merge func(a, b []byte) []byte
	// Regroup returns the Regrouper for a new number of key groups. MixedKeys requires it.
	Regroup func(groups int) Regrouper
	// Render returns an entry for "weir state". By default the bytes are shown in base64.
	Render func(e Entry, group GroupValues) (Rendered, error)
	// Parts replaces Render in a table with MixedKeys. It divides an entry into the parts that
	// "weir state" shows under their record keys.
	Parts func(e Entry, group GroupValues) ([]Part, error)
	// Marker, if set, is a key that the table has in every key group with something to show. To show
	// one record key, "weir state" must scan a table with CompositeKeys or MixedKeys. It skips that
	// scan if the key group lacks the marker.
	Marker []byte
	// Hidden omits the table from "weir state". Tables with GroupKey are never shown.
	Hidden bool
	// Main marks the table with RecordKeys that has the operator's principal state. Render must return
	// an object. For an operator with several tables, "weir state" shows each key's value as an object
	// with a member for each table. The members of the main table's object also appear directly in it.
	Main bool
	// Occasional marks a last table that is usually empty. If "weir state" shows only one other table,
	// it shows that table's object as a key's value, as if there were no second table. The entries of
	// this one, if any, become a further member.
	Occasional bool
	// Unchecked turns off two safeguards, to save hashing the key of each write. By default, a write
	// fails if its key does not belong to its key group, and all errors of the table are fatal. With
	// Unchecked, the operator must wrap those errors with step.Fatal, or on_error could drop a record
	// because the state has failed.
	Unchecked bool
	// Shown, if set, visits the entries that "weir state" renders in place of the stored ones. It lets
	// a verb change its layout and keep its output. All tables involved must have CompositeKeys.
	Shown func(stored Scan, visit func(Entry) error) error
}

// Scan visits the entries of a table by key group and key, until visit fails. If "weir state" is
// asked for one record key, it visits only the entries of that key. Scans may be nested.
type Scan func(table string, visit func(Entry) error) error

// Entry is one entry of stored state. Its slices are valid during the call that receives it.
type Entry struct {
	Table      string
	Group      record.KeyGroup
	Key, Value []byte
}

// GroupValues holds the values of one key group in the tables with GroupKey, by table name.
type GroupValues map[string][]byte

// Rendered is an entry as "weir state" shows it.
type Rendered struct {
	// JSON is a JSON value on one line. An entry with nil, such as an expired one, is omitted.
	JSON []byte
	// LastRecord is the time of the key's last record, or zero if the state does not have it.
	LastRecord time.Time
}

// Part is the share of one record key in an entry. It is valid as long as the entry is.
type Part struct {
	Key []byte
	// Render is called only for the parts that are shown.
	Render func() (Rendered, error)
}

// AppendKey appends the composite key of a record's key and a suffix to dst.
func AppendKey(dst, recordKey, suffix []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(recordKey)))
	return append(append(dst, recordKey...), suffix...)
}

// SplitKey returns the parts of a composite key. It reports false if AppendKey did not make key.
func SplitKey(key []byte) (recordKey, suffix []byte, ok bool) {
	length, n := binary.Uvarint(key)
	if n <= 0 || length > uint64(len(key)-n) {
		return nil, nil, false
	}
	return key[n : n+int(length)], key[n+int(length):], true
}

// RecordKey returns the key of the records that an entry belongs to, and nil for GroupKey and
// MixedKeys. It fails if the key is not of the table's kind or does not belong to group. groups is
// the number of key groups.
func (t *TableSpec) RecordKey(group record.KeyGroup, key []byte, groups int) ([]byte, error) {
	recordKey, ok := key, true
	switch t.Keys {
	case GroupKey:
		if len(key) > 0 {
			return nil, fmt.Errorf("table %s has the key %q, but verb.GroupKey permits only the empty key", t.Name, key)
		}
		return nil, nil
	case MixedKeys:
		return nil, nil
	case CompositeKeys:
		recordKey, _, ok = SplitKey(key)
	}
	if !ok || record.GroupOf(recordKey, groups) != group {
		return nil, fmt.Errorf("key %q of table %s does not belong to key group %d: expected the key of the record, or "+
			"verb.AppendKey of it in a table with verb.CompositeKeys", key, t.Name, group)
	}
	return recordKey, nil
}

// CheckTables returns an error if the tables of a State are incomplete.
func CheckTables(tables []TableSpec) error {
	if len(tables) == 0 {
		return errors.New("the state has no tables")
	}
	for i, t := range tables {
		switch {
		case t.Name == "" || slices.ContainsFunc(tables[:i], func(other TableSpec) bool { return other.Name == t.Name }):
			return fmt.Errorf("the table name %q is empty or used twice", t.Name)
		case t.Keys == MixedKeys && t.Regroup == nil:
			return fmt.Errorf("table %s has verb.MixedKeys but no Regroup function", t.Name)
		case t.Keys > MixedKeys:
			return fmt.Errorf("table %s has an unknown kind of keys", t.Name)
		case t.Keys == GroupKey && t.Merge == nil:
			return fmt.Errorf("table %s has verb.GroupKey but no Merge function", t.Name)
		}
	}
	return nil
}
