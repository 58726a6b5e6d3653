package statestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/snapfile"
)

// ErrInlineLimit means that the state outgrew what the Memory back end may put into a manifest.
var ErrInlineLimit = fmt.Errorf("state is over the %d MiB that back end memory can snapshot: set state.backend to pebble",
	InlineLimit>>20)

// inline is the Memory back end: the snapshot is a dump within the handle.
type inline struct {
	groups int
}

func (inline) absorb(context.Context, *Snapshot) error { return nil }

func (b inline) persist(_ context.Context, s *Snapshot, _ Uploader) (record.StateHandle, error) {
	var out bounded
	if err := s.dumpAll(&out, b.groups); err != nil {
		return record.StateHandle{}, err
	}
	return record.StateHandle{Format: snapfile.Version, Inline: out.Bytes()}, nil
}

func (inline) committed(record.CheckpointID) error { return nil }
func (inline) close() error                        { return nil }

// bounded is a buffer that refuses to outgrow InlineLimit.
type bounded struct{ bytes.Buffer }

func (b *bounded) Write(p []byte) (int, error) {
	if b.Len()+len(p) > InlineLimit {
		return 0, ErrInlineLimit
	}
	return b.Buffer.Write(p)
}

// dumps is the FS back end: the snapshot is a dump in one file, which is uploaded.
type dumps struct {
	groups  int
	dir     string
	prefix  string // of names in the checkpoint store
	pending string // written and not yet uploaded: the file of the snapshot that is tried again
}

func (*dumps) absorb(context.Context, *Snapshot) error { return nil }

func (d *dumps) persist(ctx context.Context, s *Snapshot, up Uploader) (record.StateHandle, error) {
	name := fmt.Sprintf("%08d.dump", s.n)
	path := filepath.Join(d.dir, name)
	if d.pending != path {
		if err := diskio.WriteFile(path, func(w io.Writer) error { return s.dumpAll(diskio.WithContext(ctx, w), d.groups) }); err != nil {
			return record.StateHandle{}, errors.Join(err, diskio.Remove(path))
		}
		d.pending = path
	}
	blob, err := up.Upload(ctx, d.prefix+name, path)
	if err != nil {
		return record.StateHandle{}, err
	}
	d.pending = ""
	return record.StateHandle{Format: snapfile.Version, Blobs: []record.Blob{blob}, Paths: []string{name}}, diskio.Remove(path)
}

func (*dumps) committed(record.CheckpointID) error { return nil }
func (*dumps) close() error                        { return nil }

// dumpAll writes all of the snapshot.
func (s *Snapshot) dumpAll(w io.Writer, groups int) error {
	return new(snapfile.Writer).WriteFile(w, groups, s.frozen.WriteAll)
}
