package view

import (
	"bytes"
	"context"
	"errors"
	"iter"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// A top operator, which keeps the first N rows of each key, can store all rows of a key in one
// entry, a packed list. The table of its results may then not be stored at all, because the lists
// have the same rows. This file computes the entry of each row from the lists. The keeper is the
// operator that stores the lists.

// unpackedState shows a top operator with packed lists, and the table of its results, as if both
// had stored each row on its own.
type unpackedState struct {
	state
	view *View
}

// keys implements state. If the step needs unpacking, it reads the keeper's entries instead.
func (s unpackedState) keys(ctx context.Context, step string, tables []verb.TableSpec) (keyed, func(), error) {
	unpacker, keeper, err := topology.UnpackerOf(s.view.blueprint, step, s.view.groups)
	if err != nil {
		return nil, nil, err
	}
	if unpacker == nil {
		return s.state.keys(ctx, step, tables)
	}

	r, err := s.view.reader(keeper)
	if err != nil {
		return nil, nil, err
	}

	stored, done, err := s.state.keys(ctx, keeper, r.tables)
	return unpackedKeys{stored: stored, unpacker: unpacker, groups: s.view.groups, isKeeper: step == keeper}, done, err
}

// scans implements state. If the step needs unpacking, its table of rows comes from the keeper's
// lists. The keeper's other tables are read as stored, and those of another step are empty.
func (s unpackedState) scans(ctx context.Context, step, dir string, each func(scan) error) error {
	unpacker, keeper, err := topology.UnpackerOf(s.view.blueprint, step, s.view.groups)
	if err != nil {
		return err
	}
	if unpacker == nil {
		return s.state.scans(ctx, step, dir, each)
	}

	_, rows := unpacker.Tables()
	return s.state.scans(ctx, keeper, dir, func(stored scan) error {
		return each(func(ctx context.Context, table string) iter.Seq2[statestore.Entry, error] {
			switch {
			case table == rows:
				return unpackAll(unpacker, stored.within(ctx))
			case step == keeper:
				return stored(ctx, table)
			}
			return func(func(statestore.Entry, error) bool) {}
		})
	})
}

// errScanEnded stops a scan with callbacks when the consumer of its iterator has stopped.
var errScanEnded = errors.New("the reader has ended the scan")

// unpackAll returns the entries of all lists, in the order of the lists.
func unpackAll(u topology.Unpacker, stored verb.Scan) iter.Seq2[statestore.Entry, error] {
	return func(yield func(statestore.Entry, error) bool) {
		visit := func(e verb.Entry) error {
			if !yield(statestore.Entry(e), nil) {
				return errScanEnded
			}
			return nil
		}

		lists, _ := u.Tables()
		err := stored(lists, func(list verb.Entry) error { return u.Rows(list, visit) })
		if err != nil && !errors.Is(err, errScanEnded) {
			yield(statestore.Entry{}, err)
		}
	}
}

// unpackedKeys finds the entries of the keeper, or of the step whose table the keeper's lists
// replace.
type unpackedKeys struct {
	stored   keyed
	unpacker topology.Unpacker
	groups   int
	// isKeeper is true if the step is the keeper itself. Only then does it have tables besides the
	// unpacked rows.
	isKeeper bool
}

// Get implements keyed.
func (k unpackedKeys) Get(
	ctx context.Context, table string, group record.KeyGroup, key []byte,
) (value []byte, found bool, err error) {
	switch _, rows := k.unpacker.Tables(); {
	case table == rows:
		err = k.unpack(ctx, key, func(e verb.Entry) error {
			if bytes.Equal(e.Key, key) {
				value, found = e.Value, true
			}
			return nil
		})
	case k.isKeeper:
		return k.stored.Get(ctx, table, group, key)
	}
	return value, found, err
}

// Scan implements keyed.
func (k unpackedKeys) Scan(
	ctx context.Context, table string, group record.KeyGroup, prefix []byte, visit func(key, value []byte) error,
) error {
	switch _, rows := k.unpacker.Tables(); {
	case table == rows:
		key, _, _ := verb.SplitKey(prefix)
		return k.unpack(ctx, key, func(e verb.Entry) error { return visit(e.Key, e.Value) })
	case k.isKeeper:
		return k.stored.Scan(ctx, table, group, prefix, visit)
	}
	return nil
}

// unpack finds the list that holds the rows of a record key, and visits all entries that the list
// stands for. They may include those of other keys.
func (k unpackedKeys) unpack(ctx context.Context, key []byte, visit func(verb.Entry) error) error {
	lists, _ := k.unpacker.Tables()
	key = k.unpacker.ListOf(key)
	group := record.GroupOf(key, k.groups)

	value, found, err := k.stored.Get(ctx, lists, group, key)
	if err != nil || !found {
		return err
	}
	return k.unpacker.Rows(verb.Entry{Table: lists, Group: group, Key: key, Value: value}, visit)
}
