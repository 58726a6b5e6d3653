package serde

import (
	"slices"
	"sync"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/registry"
)

// maxWarnings is the number of warnings about removed fields that one Reader logs at most.
const maxWarnings = 1000

// removedFields decides when to warn of a field that a newer writer schema lacks.
type removedFields struct {
	// newest is the highest ID of the versions that the reader has loaded, and guids has their GUIDs.
	// They do not change once the reader is loaded.
	newest int32
	guids  []registry.ID

	// mu guards warned.
	mu     sync.Mutex
	warned map[removedField]bool
}

// removedField identifies a warning, so that it is logged once. The warnings of ambiguous.go use it
// too, with an empty field.
type removedField struct {
	id            registry.ID
	record, field string
}

// loaded notes a version that the reader has loaded at startup.
func (f *removedFields) loaded(e registry.Entry) {
	f.newest = max(f.newest, e.ID)
	if guid, ok := registry.ParseGUID(e.GUID); ok {
		f.guids = append(f.guids, guid)
	}
}

// mayBeNewer reports whether the schema of id may be newer than the reader's. A registry gives out
// ascending numbers, so those can be compared. GUIDs have no order, so any that the reader has not
// loaded may be newer. So may any ID if the reader's schema is a local file, which has no ID.
func (f *removedFields) mayBeNewer(id registry.ID) bool {
	if id.IsGUID {
		return !slices.Contains(f.guids, id)
	}
	return id.Number > f.newest
}

// first reports whether a warning is to be logged: it is new, and maxWarnings is not reached. It
// records the warning.
func (f *removedFields) first(field removedField) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.warned[field] || len(f.warned) == maxWarnings {
		return false
	}
	if f.warned == nil {
		f.warned = map[removedField]bool{}
	}
	f.warned[field] = true
	return true
}

// warnOfRemoved logs each field of reader that the job reads and that writer lacks. id is the schema
// ID of writer. fields are the fields that the job reads, or nil for all. An older schema gives no
// warning, because it is normal for old records to lack a field that was added later.
func (r *Reader) warnOfRemoved(id registry.ID, reader, writer schema.Message, fields []string) {
	if r.writers == nil || !r.removed.mayBeNewer(id) {
		return
	}
	for _, field := range reader.Missing(writer) {
		if (fields == nil || slices.Contains(fields, field)) && r.removed.first(removedField{id, reader.Name(), field}) {
			r.writers.catalog.log.Warn("a producer's schema lacks a field that the pipeline reads; "+
				"its records get the default, or null",
				"topic", r.options.Topic, "record", reader.Name(), "field", field, "schema_id", id.String())
		}
	}
}
