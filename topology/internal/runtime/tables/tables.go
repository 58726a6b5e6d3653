// Package tables has helpers for the state tables of a verb. Checked makes a table follow its
// declaration. The other files prefetch keys, reach the optional methods of a table, and size the
// buffers in front of one.
package tables

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Find returns the table called name, or nil.
func Find(tables []verb.TableSpec, name string) *verb.TableSpec {
	if i := slices.IndexFunc(tables, func(t verb.TableSpec) bool { return t.Name == name }); i >= 0 {
		return &tables[i]
	}
	return nil
}

// Checked returns a table that refuses to write an entry under a key group other than that of its
// record key (see TableSpec.RecordKey), or under one that another subtask owns. A restore could
// give such an entry to another subtask than the records of its key.
//
// It also marks every error of the table as fatal. Otherwise on_error would take a failure of the
// state for a bad record, and might drop that record.
func Checked(t verb.Table, spec *verb.TableSpec, groups int, owns func(record.KeyGroup) bool) verb.Table {
	return &checkedTable{Table: t, spec: spec, groups: groups, owns: owns}
}

type checkedTable struct {
	verb.Table
	spec   *verb.TableSpec
	groups int
	owns   func(record.KeyGroup) bool
}

func (t *checkedTable) check(group record.KeyGroup, key []byte) error {
	if _, err := t.spec.RecordKey(group, key, t.groups); err != nil {
		return err
	}
	if !t.owns(group) {
		return fmt.Errorf("key %q of table %s is in key group %d, which belongs to another subtask", key, t.spec.Name, group)
	}
	return nil
}

// Upsert implements verb.Table.
func (t *checkedTable) Upsert(group record.KeyGroup, key []byte, size int) (value []byte, found bool, err error) {
	if err = t.check(group, key); err == nil {
		value, found, err = t.Table.Upsert(group, key, size)
	}
	return value, found, step.Fatal(err)
}

// Put implements verb.Table.
func (t *checkedTable) Put(group record.KeyGroup, key, value []byte) error {
	err := t.check(group, key)
	if err == nil {
		err = t.Table.Put(group, key, value)
	}
	return step.Fatal(err)
}

// Get implements verb.Table.
func (t *checkedTable) Get(group record.KeyGroup, key []byte) ([]byte, bool, error) {
	value, found, err := t.Table.Get(group, key)
	return value, found, step.Fatal(err)
}

// Delete implements verb.Table.
func (t *checkedTable) Delete(group record.KeyGroup, key []byte) error {
	return step.Fatal(t.Table.Delete(group, key))
}

// Changed implements verb.Table.
func (t *checkedTable) Changed(group record.KeyGroup, f func(key, value []byte) error) error {
	return step.Fatal(t.Table.Changed(group, f))
}
