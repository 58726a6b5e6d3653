// Package sqltable describes the table that a sink writes, in any database. It does no I/O.
package sqltable

import (
	"time"

	"github.com/weirstream/weir/internal/formats/schema"
)

// OffsetsTable is the table in which sinks store how far they have written each Kafka partition. It
// is in the schema of the sink's table.
const OffsetsTable = "weir_offsets"

// ClustersTable is the table that holds the Kafka cluster of each topic. It is beside OffsetsTable.
const ClustersTable = "weir_clusters"

// Spec has the checked database settings of a sink, without the address of the database.
type Spec struct {
	Table Name
	// Rejects is the table for refused records. If it is zero, such a record blocks its partition.
	Rejects Name
	// Key has the columns that take the record's key. Without any, the sink appends.
	Key []schema.Field
	// KeepsRows (ON CONFLICT DO NOTHING) makes the sink only insert, and skip a record for which a
	// unique index already has a row.
	KeepsRows bool
	// Statement, unless it is nil, takes the place of the sink's INSERT. Key is then empty, and Table
	// only names the stored offsets. Update, unless it is nil, takes the place of the upsert's
	// assignments. With either, the sink skips tombstones.
	Statement *Statement
	Update    *Update
	// KeyFormat is json, int32 or int64. With any other, the keys arrive as text.
	KeyFormat string
	// TextKey is true if the pipeline computes the keys as strings. A single key column then takes
	// the whole key, even if it looks like a JSON object such as {"id":7}.
	TextKey bool
	// Fields are the known fields of the values. Open is true if a value may have others.
	Fields []schema.Field
	Open   bool
	// Declared is true if Fields come from the declarations of the job's sources. A record may then
	// have an undeclared field for which the table has no column. The sink drops that field with a
	// warning, where it would otherwise refuse the record.
	Declared bool
	// CutsTimes (excess_digits: cut) drops the micro- and nanoseconds that a column outside the key
	// cannot keep.
	CutsTimes bool
	// RefusesTimes (excess_digits: refuse) refuses a record with a fraction of a second that its
	// column cannot keep. If neither is set, a time outside the key is rounded.
	RefusesTimes bool
	// Create permits creating Table and adding columns to it.
	Create bool
	// SeveralClusters permits writing a table that has records of a topic of the same name in another
	// Kafka cluster.
	SeveralClusters bool
	OnCycle         OnCycle
	// Batch is the greatest number of records in a transaction, and Timeout limits its duration.
	Batch   int
	Timeout time.Duration
}

// OnCycle tells how far the sink may go to write changes that wait for each other, if the application
// could notice it. A greater value allows more.
type OnCycle uint8

// The values of the option on_cycle.
const (
	// ParkOnCycle leaves such changes parked.
	ParkOnCycle OnCycle = iota
	// UpdateOnCycle allows a temporary value in a unique column.
	UpdateOnCycle
	// DeleteOnCycle also allows deleting a row and inserting it again.
	DeleteOnCycle
)

// HasRejects reports whether refused records go to a table. s may be nil.
func (s *Spec) HasRejects() bool { return s != nil && s.Rejects.Table != "" }

// Upserts reports whether a record replaces or deletes the row of its key. s may be nil.
func (s *Spec) Upserts() bool { return s != nil && len(s.Key) > 0 && !s.KeepsRows && s.Update == nil }

// KeyNames returns the names of the key columns. s may be nil.
func (s *Spec) KeyNames() (names []string) {
	if s == nil {
		return nil
	}
	for _, f := range s.Key {
		names = append(names, f.Name)
	}
	return names
}
