package stage

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// UnknownDeletions tells what the table of a source does with the deletion of a key that it has
// never had; see unknown.go in package change.
type UnknownDeletions struct {
	// Passes is true if a copy of the table wants them. Counts is true if some sink will miss them.
	Passes, Counts bool
}

// isUnknown reports whether the table has neither a row nor a deletion for a key, whose entry is s.
// A repeated delete is thus known while the first one is remembered, and so is the tombstone that
// Debezium writes after each delete.
func (h *rows) isUnknown(key []byte, s *storedRow) bool {
	return s.row == nil && s.version == noVersion && h.deleted.find(key) == noVersion
}

// applyTombstone is applyFromSource for a tombstone, which may carry the deleted row.
func (h *rows) applyTombstone(c *keyed.Call, r *record.Record, s *storedRow) error {
	unknown := h.unknown != UnknownDeletions{} && h.isUnknown(c.Key, s)
	if err := h.applyFromSource(c, r, s); err != nil {
		return err
	}

	row := change.DetachDeletedRow(r)
	if unknown && h.unknown.Counts {
		change.CountUnknownDeletion(h.notices, r)
	}
	if unknown && h.unknown.Passes {
		headers := r.Headers
		change.AttachDeletedRow(c.Batch, r, row)
		h.pass(c, r, nil, nil)
		r.Headers = headers
	}
	return nil
}
