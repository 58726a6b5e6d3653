// Package planted holds the switches of bugs that are planted on purpose, to show that the checks
// find them. A binary that is built with the tag planted has the one that WEIR_PLANTED names;
// without the tag Is is constant and false, so nothing of a bug is left in the binary.
// tests/real/planted runs each bug until the checker detects it.
package planted

import (
	"math/rand/v2"
	"time"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/record"
)

// Bug is a fault that can be planted.
type Bug uint8

// The bugs.
const (
	// None is what an ordinary build has.
	None Bug = iota
	// CommitBeforeDurable commits a checkpoint while its manifest is still being written.
	CommitBeforeDurable
	// SkipAlignment does not hold a channel that has delivered its barrier.
	SkipAlignment
	// DropBuffered loses a record on its way between subtasks now and then.
	DropBuffered
	// ReuseLocalStore continues with the state that a killed process left, instead of the
	// checkpoint's.
	ReuseLocalStore
	// IgnoreFencing takes new transactional ids at each start and leaves the old ones alone.
	IgnoreFencing
	// InvalidStateIsSuccess treats any response to EndTxn as a commit.
	InvalidStateIsSuccess
	// LoseDelta leaves the last change out of a snapshot.
	LoseDelta
	// WriteAhead sends records of the next transaction before those of the current one are
	// acknowledged.
	WriteAhead
	// StaleBase keeps the old base when a new one is due.
	StaleBase
	// RemoveShared deletes the files of a removed checkpoint, even if other checkpoints need them.
	RemoveShared
	// ForgetWatermark restores a partition without its watermark.
	ForgetWatermark
	// FireEarly processes what is due at the watermark, although more of that time may come.
	FireEarly
	// LoseTimers leaves the newest timers and buffered records out of a checkpoint.
	LoseTimers
	// WindowEndInclusive counts a record at the end of a window into that window.
	WindowEndInclusive
	// CountMoves lets the end of one change of a foreign key cancel the beginning of another.
	CountMoves
	// OvertakeTable reads the stream of a lookup without waiting for its table.
	OvertakeTable
	// ForgetDeletions lets a lookup miss a row that was deleted just after the record was written.
	ForgetDeletions
	// ReleaseByKey releases the records that have waited for a loading table key by key.
	ReleaseByKey
	// IgnoreKeyOrder lets a lookup reorder the records of a declared key.
	IgnoreKeyOrder
	// ForgetFormerInput rebuilds a query as if it had always read its current topic.
	ForgetFormerInput
	// IgnoreNewerQuery rebuilds a query from a savepoint that lacks its state.
	IgnoreNewerQuery
	// RollBackAllQueries also replays the unchanged queries in a rollback, and asks for no consent.
	RollBackAllQueries
	// StoreHeldLast stores held records after the newer in-flight records of their target.
	StoreHeldLast
	// OvertakeParked lets a watermark pass the records that a graceful stop has parked.
	OvertakeParked
	// ForgetUpdates lets a lookup see an update that was written just after the record.
	ForgetUpdates
)

// Is reports whether bug b is planted in this binary.
func Is(b Bug) bool { return active == b }

// Later serves CommitBeforeDurable. It runs do, which writes content to the file called name, after
// two seconds, so that a kill can come first. It returns at once, with the blob that content will
// become.
func Later(name string, content []byte, do func()) record.Blob {
	time.AfterFunc(2*time.Second, do)
	return record.Blob{Name: name, Size: int64(len(content)), Digest: digest.Of(content)}
}

// Now reports true for one call in 500, at random. DropBuffered loses a record then.
func Now() bool { return rand.IntN(500) == 0 }
