package pgsink

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/internal/formats/notation"
	"github.com/weirstream/weir/record"
)

// respelledColumn returns the name of a key column in which the tombstone r could delete the row of another
// key, or "". row has the key of r.
func (b *batch) respelledColumn(t *table, row []cell, r *record.Record) string {
	for _, i := range t.key {
		c := &t.columns[i]
		hasValue := func(h record.Header) bool {
			if string(h.Key) != notation.RespelledHeader {
				return false
			}
			text, err := c.appendText(nil, h.Value)
			return err == nil && bytes.Equal(text, b.textOf(row[i]))
		}
		if !c.isText && c.class != bytesClass && slices.ContainsFunc(r.Headers, hasValue) {
			return c.name
		}
	}
	return ""
}

func (s *Sink) warnOfRespelling(t *table, column string) {
	s.keepingRespelled.Do(func() {
		s.logger.Warn("the rows of former keys are not deleted, because the new keys may spell the same values "+
			"differently; to drop rows that the job no longer has, write to a new topic and table",
			"table", t.name.String(), "column", column)
	})
}
