// Package planted holds the switches of bugs that are planted on purpose, to show that the checks
// find them. A binary that is built with the tag "planted" has the bug that the environment
// variable WEIR_PLANTED names. Without the tag, the function [Is] returns a constant false for each
// bug, so the compiler removes the faulty code. tests/real/planted runs each bug until the checker
// detects it.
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
	// StaleBase repeats the state files of the previous checkpoint when a new full snapshot (a
	// base) or a compaction of the deltas is due.
	StaleBase
	// RemoveShared deletes the files of a removed checkpoint, even if other checkpoints need them.
	RemoveShared
	// ForgetWatermark restores a partition without its watermark.
	ForgetWatermark
	// FireEarly processes the records and timers whose time equals the watermark, although more
	// records with that time may still arrive.
	FireEarly
	// LoseTimers leaves the newest timers and buffered records out of a checkpoint.
	LoseTimers
	// WindowEndInclusive counts a record at the end of a window into that window.
	WindowEndInclusive
	// CountMoves affects a foreign-key join, which sends two messages when a row's foreign key
	// changes, and waits for both. The bug only counts these messages, so that one half of a change
	// is paired with the other half of a later change.
	CountMoves
	// OvertakeTable reads the stream of a lookup without waiting for its table.
	OvertakeTable
	// ForgetDeletions lets a lookup miss a row that was deleted just after the record was written.
	ForgetDeletions
	// ReleaseByKey releases the records that have waited for a table to load one key after another,
	// instead of in the order of their arrival.
	ReleaseByKey
	// IgnoreKeyOrder lets a lookup reorder records that have the same key, although the SQL script
	// declares that key.
	IgnoreKeyOrder
	// ForgetFormerInput rebuilds a query as if it had always read its current topic.
	ForgetFormerInput
	// IgnoreNewerQuery rebuilds a query from a savepoint that lacks its state.
	IgnoreNewerQuery
	// RollBackAllQueries also replays the unchanged queries in a rollback, and asks for no consent.
	RollBackAllQueries
	// StoreHeldLast makes a checkpoint store the records that were waiting at a step after the
	// newer in-flight records for that step, so that a restore reorders them.
	StoreHeldLast
	// OvertakeParked lets a watermark pass the records that a graceful stop has left unprocessed
	// (parked) because it stopped waiting for a service.
	OvertakeParked
	// ForgetUpdates lets a lookup see an update that was written just after the record.
	ForgetUpdates
)

// Is reports whether bug b is planted in this binary.
func Is(b Bug) bool { return active == b }

// Later serves CommitBeforeDurable. It runs do, which writes content to the file called name, after
// two seconds, so that a kill can come first. It returns at once, with the name, size and digest
// that the file will have.
func Later(name string, content []byte, do func()) record.Blob {
	time.AfterFunc(2*time.Second, do)
	return record.Blob{Name: name, Size: int64(len(content)), Digest: digest.Of(content)}
}

// Now reports true for one call in 500, at random. DropBuffered loses a record then.
func Now() bool { return rand.IntN(500) == 0 }
