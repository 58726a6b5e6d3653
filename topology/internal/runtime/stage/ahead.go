package stage

import "github.com/weirstream/weir/record"

// Ahead implements step.Ahead.
func (h *rows) Ahead(records []record.Record) int { return h.table.Warm(records, h.group) }

// Ahead implements step.Ahead.
func (h *merge) Ahead(records []record.Record) int { return h.table.Warm(records, h.group) }

// Ahead implements step.Ahead.
func (h *sequence) Ahead(records []record.Record) int {
	if h.passes {
		return len(records)
	}
	return h.table.Warm(records, h.group)
}
