package statestore

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/lsm"
	"github.com/weirstream/weir/statestore/internal/snapfile"
)

// Files reads the files of a checkpoint where they lie. What is read is checked by the files' own checksums.
type Files interface {
	// Open reads a file from its beginning.
	Open(ctx context.Context, blob record.Blob) (io.ReadCloser, error)
	// OpenAt reads parts of a file; ctx holds for the reading as well.
	OpenAt(ctx context.Context, blob record.Blob) (File, error)
}

// File is a file that is read in parts.
type File = interface {
	io.ReaderAt
	io.Closer
}

// Find looks up one key in a table of a stored operator, without restoring anything: it reads the changes of the subtask that has the key
// group, from the newest on, and where they do not have the key a few blocks of that subtask's database. Of o only Groups, Operator and Log are
// looked at.
func Find(ctx context.Context, o Options, handles []record.StateHandle, files Files, table string, group record.KeyGroup, key []byte) (
	value []byte, found bool, err error) {
	f := &finder{ctx: ctx, options: o.withDefaults(), files: files, table: table, group: group, key: key}
	f.options.CacheBytes = 0 // blocks are read once
	for _, h := range handles {
		if h.Operator != o.Operator || !slices.Contains(h.KeyGroups, group) {
			continue
		}
		if err := f.handle(h); err != nil {
			return nil, false, err
		}
	}
	return f.value, f.found, nil
}

// finder is one lookup.
type finder struct {
	ctx     context.Context //nolint:containedctx // it lives as long as one call
	options Options
	files   Files
	table   string
	group   record.KeyGroup
	key     []byte
	// known says that it is known what has become of the key: found, with a value, or not.
	known, found bool
	value        []byte
}

func (f *finder) handle(h record.StateHandle) error {
	if err := layout.CheckHandle(h); err != nil {
		return err
	}
	if h.Backend == string(Memory) {
		return f.dump(io.NopCloser(bytes.NewReader(h.Inline)))
	}
	base, deltas := layout.SplitHandle(h)
	if h.Backend == string(FS) {
		base, deltas = deltas, base
	}
	for _, blob := range slices.Backward(deltas.Blobs) {
		if f.known {
			return nil
		}
		in, err := f.files.Open(f.ctx, blob)
		if err == nil {
			err = f.dump(in)
		}
		if err != nil {
			return err
		}
	}
	for _, d := range layout.DatabasesOf(base) {
		if !f.known && slices.Contains(d.KeyGroups, f.group) {
			return f.database(d)
		}
	}
	return nil
}

// dump looks through a dump, in which the last entry of a key counts.
func (f *finder) dump(in io.ReadCloser) error {
	s, err := snapfile.NewScanner(in, f.options.Groups)
	if err != nil {
		return err
	}
	for err == nil {
		var table string
		var group record.KeyGroup
		if table, group, err = s.Next(); err != nil || table == "" {
			break
		}
		if group != f.group || table != f.table {
			err = s.Skip()
		} else {
			err = s.Visit(func(e snapfile.Entry) error {
				if bytes.Equal(e.Key, f.key) {
					f.settle(e.Value, !e.Deleted)
				}
				return f.ctx.Err()
			})
		}
	}
	return errors.Join(err, s.Close())
}

func (f *finder) settle(value []byte, found bool) {
	f.known, f.found, f.value = true, found, nil
	if found {
		f.value = bytes.Clone(value)
	}
}

// database looks the key up in a stored database.
func (f *finder) database(base record.StateHandle) error {
	value, found, err := lsm.Find(f.ctx, base, f.options.lsmConfig(), f.files, f.table, f.group, f.key)
	if err == nil {
		f.settle(value, found)
	}
	return err
}
