package layout

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/record"
)

// A handle describes the stored state of one operator in one subtask. With Pebble, it lists a base,
// which is a copy of the database, and the files with the changes since then. This file checks a
// handle, and splits it into those parts.

// Names of the backends in a handle.
const (
	BackendPebble = "pebble"
	BackendMemory = "memory"
	BackendFS     = "fs"
)

// Formats of a handle.
const (
	// FormatSnapshotFile is the format of the memory and fs backends: one snapshot file, whose
	// header repeats this version.
	FormatSnapshotFile = 2
	// FormatChain is a Pebble database and deltas. Each backend numbers its formats separately.
	FormatChain = 2
	// FormatIngested is a Pebble database, followed by ingested SSTables and then by deltas.
	FormatIngested = 3
	// FormatMultiDB is several databases, each with or without ingested SSTables, and deltas. A
	// store can have several after rescaling.
	FormatMultiDB = 4
	// FormatJournaled is any of those three, followed by a tail. The tail has the newest changes,
	// encoded like the blocks of a snapshot file. Its older blocks are in extents, which are this
	// store's byte ranges in shared journal files. The rest are in the manifest
	// (StateHandle.Inline).
	FormatJournaled = 5
)

// CheckHandle rejects handles that this version cannot read, and file names that would escape the
// state directory.
func CheckHandle(h record.StateHandle) error {
	formats := map[string][]int{
		BackendMemory: {FormatSnapshotFile},
		BackendFS:     {FormatSnapshotFile},
		BackendPebble: {FormatChain, FormatIngested, FormatMultiDB, FormatJournaled},
	}
	if !slices.Contains(formats[h.Backend], h.Format) {
		return fmt.Errorf("state backend %q, handle format %d: %w", h.Backend, h.Format, ErrFormat)
	}
	if len(h.Paths) != len(h.Blobs) {
		return fmt.Errorf("state handle has %d files but %d file names: %w", len(h.Blobs), len(h.Paths), ErrCorrupt)
	}
	// Several databases need FormatMultiDB, and that format needs several. A handle with a tail may
	// have any number.
	if h.Format != FormatJournaled && (h.Format == FormatMultiDB) != (len(h.Databases) > 1) {
		return fmt.Errorf("state handle of format %d lists %d databases: %w", h.Format, len(h.Databases), ErrCorrupt)
	}
	for _, p := range h.Paths {
		folder, name := path.Split(p)
		number, err := strconv.Atoi(strings.TrimSuffix(folder, "/"))
		// A file lies at the top, or in the subdirectory of one of the handle's other databases.
		inside := folder == "" || err == nil && number > 0 && number < len(h.Databases) && folder == DatabaseDir(number)+"/"
		if !inside || name == "" || name != path.Base(name) || name == ".." || name == "." {
			return fmt.Errorf("state handle has the invalid file name %q: %w", p, ErrCorrupt)
		}
	}
	return checkTail(h)
}

// SplitHandle returns two handles: the base with its ingested SSTables, and the deltas. Neither has
// the extents of the tail.
func SplitHandle(h record.StateHandle) (base, deltas record.StateHandle) {
	base, deltas = h, h
	base.Paths, base.Blobs, deltas.Paths, deltas.Blobs = nil, nil, nil, nil
	for i, file := range h.Paths {
		if IsExtent(file) {
			continue
		}
		to := &base
		if IsDelta(file) {
			to = &deltas
		}
		to.Paths, to.Blobs = append(to.Paths, file), append(to.Blobs, h.Blobs[i])
	}
	return base, deltas
}

// DatabasesOf returns one handle for each database of a base, as SplitHandle returns it. Each has
// the key groups of base that the database serves, and the database's files without their
// subdirectory. A base without files has no database.
func DatabasesOf(base record.StateHandle) []record.StateHandle {
	if len(base.Blobs) == 0 {
		return nil
	}
	if len(base.Databases) == 0 { // a handle lists its databases only if there are several
		base.KeyGroups = slices.Clone(base.KeyGroups)
		return []record.StateHandle{base}
	}
	list := make([]record.StateHandle, len(base.Databases))
	for i := range list {
		d := base
		d.KeyGroups = slices.DeleteFunc(slices.Clone(base.Databases[i]), func(g record.KeyGroup) bool {
			return !slices.Contains(base.KeyGroups, g)
		})
		d.Databases, d.Paths, d.Blobs = nil, nil, nil
		for n, file := range base.Paths {
			if folder, name := path.Split(file); path.Clean(folder) == path.Join(".", DatabaseDir(i)) {
				d.Paths, d.Blobs = append(d.Paths, name), append(d.Blobs, base.Blobs[n])
			}
		}
		list[i] = d
	}
	return list
}

// FileBytes returns the size of the files of a handle. Of a journal file, only the handle's own
// extent counts. h need not have passed CheckHandle.
func FileBytes(h record.StateHandle) (size int64) {
	for _, file := range h.Blobs {
		size += file.Size
	}
	if h.Format == FormatJournaled && len(h.Paths) == len(h.Blobs) {
		for _, e := range ExtentsOf(h) {
			size -= e.File.Size - e.Size
		}
	}
	return size
}
