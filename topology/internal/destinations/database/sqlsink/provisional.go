package sqlsink

import (
	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/record"
)

// An update inside the job can reach the topic as a tombstone that is followed by the new row.
// Applying that tombstone would reset the row's other columns and cascade to its children. So the
// job marks such a tombstone as provisional, and repeats it if the row does not return (see package
// deletion). This file skips provisional tombstones, and warns where the table may still see a row
// deleted and inserted again.

// skips reports whether r is a provisional tombstone that the table does not need. If different
// Kafka keys can write one row, it reports false, and batch.admit decides; see respelled.go.
func (t *table) skips(r *record.Record) bool {
	return !t.mergesKeys && deletion.IsProvisional(r, t.topic)
}

// transientDeletes tells why the job can send t a tombstone that is not provisional for a row that
// the query still has, or returns "". That needs a query that can remove a row for a moment
// (Transient). In addition, not every tombstone is sent as a provisional one first (AllHeld).
func (s *Sink) transientDeletes(t *table) string {
	if of := s.tombstones; t.target.Upserts() && of.Transient && !of.AllHeld {
		return "the sink has emit: every_update, or the job has at_least_once"
	}
	return ""
}

// warnOfDeletes warns once of each way in which t can lose a row that the query still has.
func (s *Sink) warnOfDeletes(t *table) {
	if because := s.transientDeletes(t); because != "" {
		s.deletingTransiently.Do(func() {
			s.logger.Warn("an update can delete a row and insert it again, which resets its other columns and cascades",
				"table", t.name.String(), "because", because, "remedy", "set emit ('weir.emit' in SQL) to on_checkpoint")
		})
	}
	// The job sends provisional tombstones for all deletions (AllHeld), or for rows on which an
	// expression fails (OfErrors). looseColumn names a key column in which the sink cannot tell
	// whether two Kafka keys are the same row. For such a table, the sink applies provisional
	// tombstones instead of skipping them; see respelled.go.
	if t.target.Upserts() && t.looseColumn != "" && (s.tombstones.AllHeld || s.tombstones.OfErrors) {
		s.mergingKeys.Do(func() {
			s.logger.Warn("two spellings of a key can be one row, so an update can delete a row and insert it again; "+
				"a change of the spelling can lose the row at a restart, after compaction, or with several partitions",
				"table", t.name.String(), "because", "different texts can be equal in the column "+t.looseColumn,
				"remedy", "give the key the type of that column, or make the column plain text; "+
					"if each key has one spelling, emit ('weir.emit' in SQL) on_checkpoint also avoids the deletes")
		})
	}
}
