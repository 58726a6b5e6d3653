package statestore

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/chain"
	"github.com/weirstream/weir/statestore/internal/journal"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// Journal stores the small changes of all stores of an attempt together; see Options.TailBytes. Its
// method Append turns the results of Persist into the handles for a manifest. Files and NoteLost
// serve the repair of lost files. Any goroutine may call them.
type Journal = journal.Journal

// NewJournal returns the Journal of an attempt that begins with the given checkpoint. put must store
// a file durably, in a directory of the attempt.
func NewJournal(first record.CheckpointID, put journal.PutFunc) *Journal {
	return journal.New(first, put)
}

// Volume adds up the changes of several stores in each checkpoint; see Options.Volume.
type Volume = chain.Volume

// FileBytes returns the size of the files of a handle. A journal file counts with the handle's part.
func FileBytes(h record.StateHandle) int64 { return layout.FileBytes(h) }

// DeltaBytes returns the part of FileBytes that is in deltas, which may be compressed.
func DeltaBytes(h record.StateHandle) int64 {
	if layout.CheckHandle(h) != nil {
		return 0
	}
	_, deltas := layout.SplitHandle(h)
	return layout.FileBytes(deltas)
}
