package statestore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/snapfile"
)

// Sorted reads the state of one operator in place, from files that together are sorted by table,
// key group and key, as in a savepoint. Any goroutine may use it.
type Sorted struct {
	groups int
	open   func(context.Context, record.Blob) (io.ReadCloser, error)
	files  []sortedFile
}

// sortedFile is a file with entries, and the first of them.
type sortedFile struct {
	record.Blob
	first Entry
}

// OpenSorted indexes files by reading the first entry of each. groups is the job's number of key
// groups. files must be in the order of their entries. Files without entries are left out.
func OpenSorted(
	ctx context.Context, groups int, files []record.Blob, open func(context.Context, record.Blob) (io.ReadCloser, error),
) (
	*Sorted, error) {
	s := &Sorted{groups: groups, open: open}
	for _, blob := range files {
		f := sortedFile{Blob: blob}
		err := s.read(ctx, blob, Entry{}, func(e Entry) error {
			f.first = Entry{Table: e.Table, Group: e.Group, Key: bytes.Clone(e.Key)}
			return errEnough
		})
		if errors.Is(err, errEnough) {
			s.files = append(s.files, f)
		} else if err != nil {
			return nil, err
		}
	}
	return s, nil
}

// compare orders entries by table, key group and key.
func (e *Entry) compare(o *Entry) int {
	return cmp.Or(strings.Compare(e.Table, o.Table), cmp.Compare(e.Group, o.Group), bytes.Compare(e.Key, o.Key))
}

// Scan goes through a table in the order of key group and key. An error comes last, with no entry.
func (s *Sorted) Scan(ctx context.Context, table string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		visit := untilEnough(yield)
		err := s.from(ctx, Entry{Table: table}, func(e Entry) error {
			if e.Table != table {
				return errEnough
			}
			return visit(e)
		})
		if err != nil && !errors.Is(err, errEnough) {
			yield(Entry{}, err)
		}
	}
}

// Get returns the value of a key. It reads one file at most, from its beginning up to the key.
func (s *Sorted) Get(
	ctx context.Context, table string, group record.KeyGroup, key []byte,
) (value []byte, found bool, err error) {
	wanted := Entry{Table: table, Group: group, Key: key}
	err = s.from(ctx, wanted, func(e Entry) error {
		if found = e.compare(&wanted) == 0; found {
			value = bytes.Clone(e.Value)
		}
		return errEnough
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return value, found, err
}

// from visits the entries at or after start.
func (s *Sorted) from(ctx context.Context, start Entry, visit func(Entry) error) error {
	at, exact := slices.BinarySearchFunc(s.files, start, func(f sortedFile, e Entry) int { return f.first.compare(&e) })
	if !exact {
		at = max(0, at-1) // start can only lie in the last file that begins below it
	}
	for _, f := range s.files[at:] {
		if err := s.read(ctx, f.Blob, start, visit); err != nil {
			return err
		}
	}
	return nil
}

// read visits the entries of one file at or after start. A file consists of blocks, each with
// entries of one table and key group. Blocks before the key group of start are skipped whole.
func (s *Sorted) read(ctx context.Context, blob record.Blob, start Entry, visit func(Entry) error) (err error) {
	file, err := s.open(ctx, blob)
	if err != nil {
		return err
	}
	d, err := snapfile.NewScanner(file, s.groups)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		table, group, err := d.Next()
		if err != nil || table == "" { // an empty name marks the end of the file
			return err
		}
		if cmp.Or(strings.Compare(table, start.Table), cmp.Compare(group, start.Group)) < 0 {
			err = d.Skip()
		} else {
			err = d.Visit(func(e snapfile.Entry) error {
				entry := Entry{Table: e.Table, Group: e.Group, Key: e.Key, Value: e.Value}
				if entry.compare(&start) < 0 {
					return nil
				}
				return visit(entry)
			})
		}
		if err != nil {
			return err
		}
	}
}
