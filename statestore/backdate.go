package statestore

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// Backdated returns h in a form that any checkpoint after the first can continue, although h has files of
// checkpoints with higher numbers. It must be applied only once, and is for Weir's own packages.
func Backdated(h record.StateHandle) record.StateHandle {
	h.Paths = slices.Clone(h.Paths)
	for i, file := range h.Paths {
		h.Paths[i] = layout.Backdated(file)
	}
	return h
}
