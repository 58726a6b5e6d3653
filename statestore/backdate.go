package statestore

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// Backdated renames the files in h, so that they count as written by checkpoint 1. The name of a
// state file has the number of its checkpoint, and those numbers must grow from file to file. But a
// job may continue from state that another run has computed, such as the replay of a rebuild, which
// may have taken more checkpoints than the job. Any checkpoint after the first can continue from
// the result.
//
// Backdated must be applied only once.
func Backdated(h record.StateHandle) record.StateHandle {
	h.Paths = slices.Clone(h.Paths)
	for i, file := range h.Paths {
		h.Paths[i] = layout.Backdated(file)
	}
	return h
}
