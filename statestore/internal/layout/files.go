package layout

import (
	"fmt"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/weirstream/weir/record"
)

// Suffixes of the files that Weir writes into a checkpoint.
const (
	// DeltaSuffix marks a snapshot file with the changes of one checkpoint.
	DeltaSuffix = ".delta"
	// MergedSuffix marks a snapshot file that replaces several deltas.
	MergedSuffix = "-merged" + DeltaSuffix
	// IngestedSuffix marks an SSTable that Weir wrote and that Pebble ingests on top of a base.
	IngestedSuffix = ".layer"
	// SeparatedInfix precedes IngestedSuffix if all values of the SSTable are in blob files.
	SeparatedInfix = "-large"
	// BlobSuffix marks a blob file, which holds large values outside of Pebble.
	BlobSuffix = ".values"
	// JournalSuffix marks a journal file, which holds the newest changes (the tails) of many
	// stores; see extent.go.
	JournalSuffix = ".journal"
)

// DeltaFile returns the name of the delta of checkpoint n.
func DeltaFile(n record.CheckpointID) string { return fmt.Sprintf("%08d%s", n, DeltaSuffix) }

// MergedFile returns the name of the file that replaces the deltas up to checkpoint n.
func MergedFile(n record.CheckpointID) string { return fmt.Sprintf("%08d%s", n, MergedSuffix) }

// AsMerged returns the name of a single checkpoint's delta with MergedSuffix. Package chain renames
// a delta that is too large to be worth copying, because merges skip the files with that suffix.
func AsMerged(delta string) string { return strings.TrimSuffix(delta, DeltaSuffix) + MergedSuffix }

// IsDelta reports whether file is a delta, merged or not.
func IsDelta(file string) bool { return filepath.Ext(file) == DeltaSuffix }

// IsIngested reports whether file is an SSTable for Pebble to ingest.
func IsIngested(file string) bool { return filepath.Ext(file) == IngestedSuffix }

// IsBlob reports whether file is a blob file.
func IsBlob(file string) bool { return filepath.Ext(file) == BlobSuffix }

// Immutable reports whether a checkpoint file is never written again, so that it may be
// hard-linked.
func Immutable(file string) bool {
	switch filepath.Ext(file) {
	case ".sst", ".dump", DeltaSuffix, IngestedSuffix, BlobSuffix, JournalSuffix:
		return true
	}
	return false
}

// CheckpointOf returns the checkpoint that wrote a delta or an ingested SSTable, and 0 for any
// other file.
func CheckpointOf(file string) (n record.CheckpointID) {
	if IsIngested(file) || IsDelta(file) {
		_, _ = fmt.Sscanf(path.Base(file), "%d", &n) // both names begin with the checkpoint ID
	}
	return n
}

// Backdated returns a name under which file counts as written by checkpoint 1, for example
// "1-00000042.delta" for "00000042.delta". Files of checkpoints with up to eight digits keep their
// order. A file without a checkpoint number keeps its name. statestore.Backdated gives the purpose.
func Backdated(file string) string {
	if CheckpointOf(file) == 0 {
		return file
	}
	dir, name := path.Split(file)
	return dir + "1-" + name
}

// DatabaseDir returns the subdirectory with the files of a database, both in a local copy and in
// the paths of a handle. A store can have several Pebble databases after rescaling. The files of
// the first one are at the top level, so its subdirectory is "".
func DatabaseDir(database int) string {
	if database == 0 {
		return ""
	}
	return strconv.Itoa(database)
}
