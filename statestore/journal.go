package statestore

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/chain"
	"github.com/weirstream/weir/statestore/internal/journal"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// Journal stores the small changes of all stores of an attempt together; see Options.TailBytes. Its
// method Append turns the results of Persist into the handles for a manifest. Files lists the
// journal files in use, and NoteLost reports one that the checkpoint store has lost, so that its
// content is stored again. Any goroutine may call them.
type Journal = journal.Journal

// NewJournal returns the Journal of an attempt that begins with the given checkpoint. put must store
// a file durably, in a directory of the attempt.
func NewJournal(first record.CheckpointID, put journal.PutFunc) *Journal {
	return journal.New(first, put)
}

// Volume adds up the changes of several stores in each checkpoint; see Options.Volume.
type Volume = chain.Volume

// FileBytes returns the size of the files of a handle. A journal file is shared with other stores,
// so only the range that belongs to h counts.
func FileBytes(h record.StateHandle) int64 { return layout.FileBytes(h) }

// DeltaBytes returns the part of FileBytes that is in deltas, which may be compressed. It returns 0
// for an invalid handle.
func DeltaBytes(h record.StateHandle) int64 {
	if layout.CheckHandle(h) != nil {
		return 0
	}
	_, deltas := layout.SplitHandle(h)
	return layout.FileBytes(deltas)
}
