package handlescan

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/internal/snapfile"
)

// Uploading a file for every small checkpoint would cost many requests. So the newest small changes
// of a store, its tail, get no file of their own. The latest are inside the handle, and earlier
// ones are in journal files that all stores of the job share. An extent is one store's range in
// such a file. This file reads a tail back.

// ReadTail calls visit for the owned entries in the tail of a Pebble handle, and returns the whole
// tail, including the entries that are not owned. The journal files stay on disk until Close,
// because they are shared, and another handle that this Reader reads may need them too.
func (r *Reader) ReadTail(ctx context.Context, h record.StateHandle, visit snapfile.Visitor) (snapfile.Page, error) {
	extents := layout.ExtentsOf(h)
	if err := r.downloadJournal(ctx, extents); err != nil {
		return nil, err
	}
	var tail snapfile.Page
	for _, e := range extents {
		page, err := r.readExtent(e)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.File.Name, err)
		}
		tail = append(tail, page...)
	}
	newest, err := snapfile.CheckPage(h.Inline)
	if err != nil {
		return nil, err
	}
	tail = append(tail, newest...)
	return tail, tail.Visit(r.Config.Groups, r.owned(visit))
}

// downloadJournal downloads the files of extents that the Reader does not have yet.
func (r *Reader) downloadJournal(ctx context.Context, extents []layout.Extent) (err error) {
	var missing record.StateHandle
	for _, e := range extents {
		if !slices.Contains(r.journal, e.File) {
			r.journal = append(r.journal, e.File)
			missing.Blobs = append(missing.Blobs, e.File)
			missing.Paths = append(missing.Paths, r.localName(e.File))
		}
	}
	if len(missing.Blobs) == 0 {
		return nil
	}
	if r.journalDir == "" {
		if r.journalDir, err = os.MkdirTemp(r.Config.Dir, "restore-"); err != nil {
			return err
		}
	}
	return r.Files.Download(ctx, missing, r.journalDir)
}

// localName returns the name of a downloaded journal file in journalDir, which is made from its
// index in r.journal.
func (r *Reader) localName(file record.Blob) string {
	return fmt.Sprint(slices.Index(r.journal, file), layout.JournalSuffix)
}

// readExtent reads an extent from its downloaded journal file, and verifies the checksums. A
// snapfile.Page is a run of blocks of entries.
func (r *Reader) readExtent(e layout.Extent) (snapfile.Page, error) {
	f, err := os.Open(filepath.Join(r.journalDir, r.localName(e.File)))
	if err != nil {
		return nil, err
	}
	content := make([]byte, e.Size)
	_, err = io.ReadFull(io.NewSectionReader(f, e.Offset, e.Size), content)
	if err := errors.Join(layout.AsTruncated(err), f.Close()); err != nil {
		return nil, err
	}
	return snapfile.CheckPage(content)
}

// Close removes the journal files that the Reader has downloaded.
func (r *Reader) Close() error { return os.RemoveAll(r.journalDir) }
