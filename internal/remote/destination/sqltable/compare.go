package sqltable

import (
	"context"
	"time"

	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/record"
)

// Comparer is implemented by every destination that is a database table, and by those of files and Iceberg.
type Comparer interface {
	// Compare finds the rows in which the table differs from its topic, and adds them to result.
	// The sink's writers may be running. After an error, only result.Repair is meaningful.
	Compare(ctx context.Context, log WholeLog, o CompareOptions, result *verification.Output) error
}

// CompareOptions controls a comparison of a table with its topic.
type CompareOptions struct {
	// Topic gives only the name and the ID of the topic.
	Topic record.Position
	// Dir is the directory for temporary files.
	Dir string
	// Patience is how long the comparison waits for the writers to deliver the records that the
	// topic has at its start.
	Patience time.Duration
	// Repair also writes the missing and different rows, and deletes those that the topic has deleted.
	Repair bool
	// Since has the offset of each partition from which a destination that appends must have the records.
	// It is nil for all records. IgnoresForeign lets it have rows without a record.
	Since          []int64
	IgnoresForeign bool
	// IsCompacted is true if the topic has cleanup.policy=compact.
	IsCompacted bool
	// Progress gets a line every few seconds.
	Progress func(line string)
}

// WholeLog is a Log whose Read fails at a record that it cannot decode, instead of skipping it.
type WholeLog interface {
	Log
	// Spans returns the present extent of each partition.
	Spans(ctx context.Context) ([]Span, error)
}

// Span has the log start offset and the last stable offset of a partition.
type Span struct{ From, To int64 }
