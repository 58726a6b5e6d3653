package stage

import "github.com/weirstream/weir/record"

// Each stage prefetches the stored entries for the keys of the next records, and returns the number
// of records that it has covered.

// Ahead implements step.Ahead.
func (h *rows) Ahead(records []record.Record) int { return h.table.Warm(records, h.group) }

// Ahead implements step.Ahead.
func (h *merge) Ahead(records []record.Record) int { return h.table.Warm(records, h.group) }

// Ahead implements step.Ahead.
func (h *sequence) Ahead(records []record.Record) int { return h.table.Warm(records, h.group) }
