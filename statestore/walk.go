package statestore

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/chain"
)

// Entry is one key of stored state. Its slices are valid during the call that it is given to.
type Entry struct {
	Table      string
	Group      record.KeyGroup
	Key, Value []byte
}

// Walk calls visit once for every key in the stored state of one operator, with its latest value.
// The order is by table, key group and key, regardless of the backends and the parallelism that
// wrote the state. Handles of other operators are ignored.
//
// Walk empties o.Dir and restores the state there, which needs as much disk space as the state. It
// ignores o.Backend.
func Walk(
	ctx context.Context, o Options, handles []record.StateHandle, fetch Fetcher, visit func(Entry) error,
) (err error) {
	a, err := Assemble(ctx, o, handles, fetch)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.Close()) }()
	for _, table := range slices.Sorted(slices.Values(a.store.cache.TableNames())) {
		for e, err := range a.Scan(ctx, table) {
			if err == nil {
				err = visit(e)
			}
			if err != nil {
				return err
			}
		}
	}
	return a.store.Err()
}

// Assembly is the stored state of one operator, restored into a directory for reading. One
// goroutine at a time uses it.
type Assembly struct {
	store   *Store
	backend groupScanner
}

// groupScanner hides a *chain.Backend behind an interface, to save build time. Otherwise Go would
// compile Pebble's generic types again in each package that uses an Assembly.
type groupScanner interface {
	Scan(table uint32, group record.KeyGroup, visit func(key, value []byte) error) error
}

// Assemble restores state for reading, as Walk does.
func Assemble(ctx context.Context, o Options, handles []record.StateHandle, fetch Fetcher) (*Assembly, error) {
	o.Backend = Pebble
	s, err := Open(ctx, o, handles, fetch, nil)
	if err != nil {
		return nil, err
	}
	b, ok := s.backend.(*chain.Backend)
	if !ok {
		return nil, errors.Join(fmt.Errorf("%s: scanning stored state requires the pebble backend", o), s.Close())
	}
	if err := b.FlushRestored(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return &Assembly{s, b}, nil
}

// Close ends the use of the directory, which may be removed then.
func (a *Assembly) Close() error { return a.store.Close() }

// Scan iterates over a table, ordered by key group and key. A missing table is empty. An error is
// yielded last, without an entry.
func (a *Assembly) Scan(ctx context.Context, table string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		i := slices.Index(a.store.cache.TableNames(), table)
		if i < 0 {
			return
		}
		//nolint:gosec // tables are few
		if err := a.walk(ctx, uint32(i), table, untilEnough(yield)); err != nil && !errors.Is(err, errEnough) {
			yield(Entry{}, err)
		}
	}
}

// untilEnough adapts yield to a visit function, which returns errEnough when yield returns false.
func untilEnough(yield func(Entry, error) bool) func(Entry) error {
	return func(e Entry) error {
		if !yield(e, nil) {
			return errEnough
		}
		return nil
	}
}

// walk calls visit for the entries of the table with the given ID, key group by key group. Assemble
// has flushed all entries, so the database alone has the whole state.
func (a *Assembly) walk(ctx context.Context, id uint32, table string, visit func(Entry) error) error {
	for group := range a.store.options.Groups {
		if err := ctx.Err(); err != nil {
			return err
		}
		e := Entry{Table: table, Group: record.KeyGroup(group)}
		err := a.backend.Scan(id, e.Group, func(key, value []byte) error {
			e.Key, e.Value = key, value
			return visit(e)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// errEnough ends an iteration early.
var errEnough = errors.New("iteration stopped")
