package sqltable

import (
	"context"

	"github.com/weirstream/weir/record"
)

// RedriveOptions controls a redrive. A sink can put the records that its table refuses into a second
// table, the table of rejects (Spec.Rejects). A redrive tries to write them to the sink's table
// again, for example after that table was corrected.
type RedriveOptions struct {
	// DryRun rolls back each write.
	DryRun bool
	// Overwrite also writes the records that would count as RedriveReport.Unverified.
	Overwrite bool
}

// RedriveReport counts the records in a table of rejects by what a redrive has done with them. Only
// the written ones leave that table.
type RedriveReport struct {
	// Written records are in the sink's table now.
	Written int `json:"written"`
	// Superseded records are outdated, because a newer record of their key follows them.
	Superseded int `json:"superseded"`
	// Unverified records might overwrite a newer row, and are not written. Weir cannot rule that
	// out if the topic no longer has a record with the same offset and value, if other topics write
	// the table too, or if the sink has not reached the record's offset.
	Unverified int `json:"unverified"`
	// Refused records still do not fit the table. FirstRefusal names one of them, with the reason.
	Refused      int    `json:"refused"`
	FirstRefusal string `json:"first_refusal,omitempty"`
}

// Redriver is implemented by every destination that is a database table. The command that redrives
// rejects relies on that, and asserts the type without a check.
type Redriver interface {
	// Redrive moves the rejected records of a topic to the sink's table. The parameter topic gives
	// only the name and the ID of the topic.
	Redrive(ctx context.Context, topic record.Position, log Log, o RedriveOptions) (RedriveReport, error)
}

// Log is the topic of a sink.
type Log interface {
	// Read visits the committed records in [from, to) that the topic still has, in order and in the
	// form in which a writer gets them.
	Read(ctx context.Context, partition int32, from, to int64, visit func(*record.Record)) error
}
