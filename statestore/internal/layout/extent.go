package layout

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/weirstream/weir/record"
)

// The small changes of all stores of a job go into shared journal files, which saves uploads. A
// store's changes that are kept in that way are its tail. This file encodes how a handle names its
// part of a journal file.

// Extent is the range of a journal file that belongs to one store. A handle lists the file in
// Blobs, and encodes the range in the matching element of Paths. So any code that keeps, copies or
// verifies the files of a checkpoint includes the journal, even in a release that cannot restore a
// journal.
type Extent struct {
	File         record.Blob
	Offset, Size int64
}

// Path returns the path of the extent in a handle.
func (e Extent) Path() string { return fmt.Sprintf("%d-%d%s", e.Offset, e.Size, JournalSuffix) }

// IsExtent reports whether a path in a handle is that of an Extent.
func IsExtent(path string) bool { return strings.HasSuffix(path, JournalSuffix) }

// ParseExtent reads a result of Extent.Path. ok is false unless that is a range within file.
func ParseExtent(path string, file record.Blob) (e Extent, ok bool) {
	numbers, found := strings.CutSuffix(path, JournalSuffix)
	if !found {
		return Extent{}, false
	}
	first, second, _ := strings.Cut(numbers, "-")
	offset, offsetErr := strconv.ParseInt(first, 10, 32)
	size, sizeErr := strconv.ParseInt(second, 10, 32)
	return Extent{file, offset, size}, offsetErr == nil && sizeErr == nil && size > 0 && offset+size <= file.Size
}

// ExtentsOf returns the extents of a handle that has passed CheckHandle, oldest first.
func ExtentsOf(h record.StateHandle) (extents []Extent) {
	for i, path := range h.Paths {
		if e, ok := ParseExtent(path, h.Blobs[i]); ok {
			extents = append(extents, e)
		}
	}
	return extents
}

// checkTail rejects a handle whose tail is incomplete or lies outside its files. A subtask omits
// from its handle the changes that it has reported before, and statestore.Journal puts them back.
// So a handle that still has Omitted bytes is incomplete. Only a handle of FormatJournaled may have
// extents.
func checkTail(h record.StateHandle) error {
	if h.Omitted != 0 {
		return fmt.Errorf("state handle lacks %d bytes of the journal: %w", h.Omitted, ErrCorrupt)
	}
	for i, path := range h.Paths {
		if _, ok := ParseExtent(path, h.Blobs[i]); IsExtent(path) && (!ok || h.Format != FormatJournaled) {
			return fmt.Errorf("state handle has the invalid range %q of %s: %w", path, h.Blobs[i].Name, ErrCorrupt)
		}
	}
	return nil
}
