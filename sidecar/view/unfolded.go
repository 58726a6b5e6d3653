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

// A star join runs a chain of foreign-key joins as a unit, and stores only the results of the last;
// see package topology/internal/runtime/star. The step that stores them is called the home of the
// star. Each of its entries describes one row of the leftmost table, which is called a fact. To
// unfold means to compute from those entries what another step of the chain would have stored.

// unfoldedState shows a star join as if each of its joins had stored its own results.
type unfoldedState struct {
	state
	view *View
}

// shownState returns the state with the entries that the steps would have without shortcuts. The
// shortcuts are star joins (this file) and packed lists (unpacked.go).
func (v *View) shownState() state { return unfoldedState{unpackedState{v.state, v}, v} }

func (s unfoldedState) keys(ctx context.Context, step string, tables []verb.TableSpec) (keyed, func(), error) {
	unfold, home := topology.UnfolderOf(s.view.blueprint, step)
	if unfold == nil {
		return s.state.keys(ctx, step, tables)
	}

	r, err := s.view.reader(home)
	if err != nil {
		return nil, nil, err
	}

	stored, done, err := s.state.keys(ctx, s.view.storedAs(home), r.tables)
	return unfoldedKeys{stored, unfold}, done, err
}

func (s unfoldedState) scans(ctx context.Context, step, dir string, each func(scan) error) error {
	unfold, home := topology.UnfolderOf(s.view.blueprint, step)
	if unfold == nil {
		return s.state.scans(ctx, step, dir, each)
	}

	return s.state.scans(ctx, s.view.storedAs(home), dir, func(stored scan) error {
		return each(func(ctx context.Context, table string) iter.Seq2[statestore.Entry, error] {
			return unfoldAll(unfold, stored.within(ctx), table)
		})
	})
}

// unfoldAll unfolds all stored entries of the home, and returns the results that belong to table.
func unfoldAll(unfold topology.Unfolder, stored verb.Scan, table string) iter.Seq2[statestore.Entry, error] {
	return func(yield func(statestore.Entry, error) bool) {
		err := unfold(stored, func(e verb.Entry) error {
			if e.Table == table && !yield(statestore.Entry(e), nil) {
				return errScanEnded
			}
			return nil
		})
		if err != nil && !errors.Is(err, errScanEnded) {
			yield(statestore.Entry{}, err)
		}
	}
}

// unfoldedKeys finds the entry of a stage in the entry that the last join has for the same key.
type unfoldedKeys struct {
	stored keyed
	unfold topology.Unfolder
}

// Get implements keyed.
func (k unfoldedKeys) Get(
	ctx context.Context, table string, group record.KeyGroup, key []byte,
) (value []byte, found bool, err error) {
	fact := func(table string, visit func(verb.Entry) error) error {
		stored, exists, err := k.stored.Get(ctx, table, group, key)
		if err != nil || !exists {
			return err
		}
		return visit(verb.Entry{Table: table, Group: group, Key: key, Value: stored})
	}

	err = k.unfold(fact, func(e verb.Entry) error {
		if e.Table == table {
			value, found = bytes.Clone(e.Value), true
		}
		return nil
	})
	return value, found, err
}

// Scan implements keyed. The stages of a star have only one entry for each key, which Get finds.
func (unfoldedKeys) Scan(context.Context, string, record.KeyGroup, []byte, func(key, value []byte) error) error {
	return nil
}
