package lsm

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// Stored is a database of a checkpoint that is read in place, which means without downloading its
// SSTables first. Any goroutine may use it.
type Stored struct {
	db     *DB
	tables []string
}

// OpenStored opens one database of a checkpoint. base lists the files of that database only, and is
// one of the handles that layout.DatabasesOf returns. ctx applies to all reads of files until Close.
func OpenStored(ctx context.Context, base record.StateHandle, o Config, files Files) (*Stored, error) {
	db, err := openInPlace(ctx, base, o, files)
	if err != nil {
		return nil, err
	}
	tables, err := db.TableNames(o.Groups)
	if err != nil {
		return nil, errors.Join(inPlaceError(err), db.Close())
	}
	return &Stored{db, tables}, nil
}

// Get returns the value of a key, which the caller may keep.
func (s *Stored) Get(table string, group record.KeyGroup, key []byte) (value []byte, found bool, err error) {
	id := slices.Index(s.tables, table)
	if id < 0 {
		return nil, false, nil
	}
	//nolint:gosec // tables are few
	_, value, found, err = s.db.get(nil, append(layout.AppendPrefix(nil, uint32(id), group), key...), nil)
	if err != nil {
		return nil, false, inPlaceError(err)
	}
	return value, found, nil
}

// Scan calls visit for the entries of a key group whose keys begin with prefix, in order. It returns
// an error of visit unchanged.
func (s *Stored) Scan(table string, group record.KeyGroup, prefix []byte, visit func(key, value []byte) error) error {
	id := slices.Index(s.tables, table)
	if id < 0 {
		return nil
	}
	lower := append(layout.AppendPrefix(nil, uint32(id), group), prefix...) //nolint:gosec // tables are few
	var stopped error
	err := s.db.scanValues(lower, prefixEnd(lower), func(key, value []byte) error {
		stopped = visit(key, value)
		return stopped
	})
	if err == nil || stopped != nil {
		return stopped
	}
	return inPlaceError(err)
}

// prefixEnd returns the least key above all that begin with prefix, or nil if there is none.
func prefixEnd(prefix []byte) []byte {
	for i, b := range slices.Backward(prefix) {
		if b < 0xff {
			return append(prefix[:i:i], b+1)
		}
	}
	return nil
}

// Close closes the database. No read may be in progress.
func (s *Stored) Close() error { return s.db.Close() }
