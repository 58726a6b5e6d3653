package sqlsink

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/deletion"
	"github.com/weirstream/weir/record"
)

// constraint is a unique index, an exclusion constraint or a foreign key to another table.
type constraint struct {
	description string
	columns     []string
	isUnique    bool
}

// constraintsOf reads rows with the kind of a constraint, its name, one of its columns, and whether
// it is unique. The column is empty for an expression. The rows of a constraint are adjacent.
func constraintsOf(rows [][]string) []constraint {
	var all []constraint
	for _, r := range rows {
		description := "the " + r[0] + " " + r[1]
		if len(all) == 0 || all[len(all)-1].description != description {
			all = append(all, constraint{description: description, isUnique: isTrue(r[3])})
		}
		last := &all[len(all)-1]
		last.columns = append(last.columns, r[2])
	}
	return all
}

func (t *table) setNeedsDeletes(all []constraint) {
	if i := slices.IndexFunc(all, t.canBlock); i >= 0 {
		t.needsDeletes = all[i].description
	}
}

// canBlock reports whether the order of the records of different keys matters to c.
func (t *table) canBlock(c constraint) bool {
	if c.isUnique && t.coversKey(c) {
		return false
	}
	return slices.ContainsFunc(c.columns, t.mayWrite)
}

// coversKey reports whether c has all columns of the key.
func (t *table) coversKey(c constraint) bool {
	isOutside := func(i int) bool { return !slices.Contains(c.columns, t.columns[i].name) }
	return !slices.ContainsFunc(t.key, isOutside)
}

// mayWrite reports whether the records can affect the value of a column, or of an expression for "".
func (t *table) mayWrite(name string) bool {
	i := slices.IndexFunc(t.columns, func(c column) bool { return c.name == name })
	if i < 0 || t.target.Open {
		return true
	}
	c := &t.columns[i]
	return c.known || c.generated || t.hasTriggers && !c.hasDefault
}

// skips reports whether r is a provisional tombstone that the table does not need. With mergesKeys,
// batch.admit decides.
func (t *table) skips(r *record.Record) bool {
	return deletion.IsProvisional(r, t.topic) && t.needsDeletes == "" && !t.mergesKeys
}

// transientDeletes tells why t can lose a row that the query still has, or returns "".
func (s *Sink) transientDeletes(t *table) string {
	switch of := s.tombstones; {
	case len(t.key) == 0:
	case of.Transient && of.Shared:
		return "several inputs write the topic; combine them with UNION ALL or merge"
	case of.Transient && !of.AllHeld:
		return "the sink has emit: every_update, or the job has at_least_once"
	case of.Transient && t.needsDeletes != "":
		return t.needsDeletes + " may need each DELETE in its place"
	case of.OfErrors && t.needsDeletes != "":
		return "a row on which an expression fails is deleted even if it is corrected at once, because of " + t.needsDeletes
	}
	return ""
}

// warnOfDeletes warns once of each way in which t can lose a row that the query still has.
func (s *Sink) warnOfDeletes(t *table) {
	if because := s.transientDeletes(t); because != "" {
		s.deletingTransiently.Do(func() {
			s.logger.Warn("an update can delete a row and insert it again, which resets its other columns and cascades",
				"table", t.name.String(), "because", because,
				"remedy", "set emit ('weir.emit' in SQL) to on_checkpoint, if no unique value passes "+
					"from one row to another and no row refers to another of the table")
		})
	}
	if t.looseColumn != "" {
		s.warnOfSpellings(t, "different texts can be equal in the column "+t.looseColumn,
			"give the key the type of that column, or make the column plain text; "+
				"if each key has one spelling, emit ('weir.emit' in SQL) on_checkpoint also avoids the deletes")
	}
}
