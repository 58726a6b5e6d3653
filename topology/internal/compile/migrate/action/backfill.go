package action

import (
	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/topology/internal/compile/migrate/sinkkeys"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// These actions prepare a backfill, in which the job scans stored tables to compute their readers.
//
// Suppose that an edit changes a count over the table shops from key: city to key: country. The
// table gets Backfill and MarkRows, so it sends each stored row once more. The count gets
// Recompute, and starts empty. The actions called Keep... save the parts of a reader's state that
// the table cannot provide again. list.go explains the method effects. The Keep... actions declare
// none, because each comes together with a Migrate or MarkRows, which has the entries rewritten.
//
// ../../doc.go defines "final row" and "stage".

// Backfill makes the job run Work. Each table that Work scans has this action.
type Backfill struct{ Work *backfill.Work }

func (Backfill) effects() effects { return none }

// MarkRows marks the stored rows of a table for the scan, or removes the marks of an earlier scan.
type MarkRows struct{ Marking stage.Marking }

func (MarkRows) effects() effects { return rewrites }

// Recompute makes the step a reader of a backfill that starts.
type Recompute struct{ As ReaderKind }

func (Recompute) effects() effects { return none }

// ReaderKind classifies the operators that a backfill can compute.
type ReaderKind uint8

// The kinds of readers.
const (
	// NotRecomputable is an operator whose state does not follow from the current rows of tables.
	// As the zero value, it also stands for a step without the action Recompute.
	NotRecomputable ReaderKind = iota
	// TableMaker reads only tables, and its results are a table.
	TableMaker
	// Lookup joins a stream with a table. It holds the stream back while the table is loading.
	Lookup
	// TableWindow has the rows of a table in their open windows.
	TableWindow
)

// InheritKeys removes stale rows from a topic that another table has written before the edit. The
// scan of the step's table also visits the keys of the stored table Name, and writes a tombstone
// for each key without a row. A step has one such action for each topic.
type InheritKeys struct {
	Name, Topic string
	// FormerSink has written the topic, and Sink writes it now.
	FormerSink, Sink string
	// Keys turns a key of the stored table into one of the new table, such as 7 into [7]; see
	// package sinkkeys. Retired does so for the keys that an unfinished backfill was about to
	// delete from the topic.
	Keys, Retired sinkkeys.Translation
}

func (InheritKeys) effects() effects { return none }

// KeepFinalRows saves the final rows of a last_row operator, which keeps the latest of the rows
// that share a key. A final row has expired from the input table, so the scan will not send it
// again. If a key has only such a row, the operator forgets the key, and the sinks keep the row. If
// the key has other rows too, the final row goes into the new state. The step and the table of its
// results share one such action.
//
// Suppose that two users share an email, which is the sink's key, and the newer one has expired.
// The scan brings only the older one, which would wrongly win. ../convert/final_rows.go has the
// code.
type KeepFinalRows struct {
	// Operator is the name in the pipeline. Step and Results are the stored step and its stage Rows.
	Operator, Step, Results string
	// Carrier converts each final row, and computes its result.
	Carrier FinalCarrier
	// Columns converts the stored rows to the new input columns. It is nil if they cannot be
	// converted.
	Columns *keyed.Reshaping
	// Unfinished is true if an earlier backfill of the step was still running. A key that has only a
	// final row may then still get other rows, so that row goes into the new state too.
	Unfinished bool
	// Strict fails the restore if a change that makes a row final still waits in a queue, because
	// the backfill would drop that change. Aged makes the saved rows count as older than all new
	// ones, because the edit changes where times come from.
	Strict, Aged bool
}

func (*KeepFinalRows) effects() effects { return none }

// FinalCarrier is the part of the verb last_row that KeepFinalRows needs. Package latest implements
// it.
type FinalCarrier interface {
	// CarryFinal gives a stored final row the new input columns, which in describes. converted is
	// the row for the operator's state, and result is the row that the operator emits for it.
	CarryFinal(in *keyed.Reshaping, stored []byte) (converted, result []byte, err error)
}

// KeepPlaces is for a last_row operator, in which the row that changed last wins among those that
// share a key. The action saves each row's place in that order, so that the same row wins after a
// backfill.
type KeepPlaces struct {
	// Aged makes the stored rows count as older than all new ones, because the edit changes where
	// times come from.
	Aged bool
}

func (*KeepPlaces) effects() effects { return none }

// KeepStream saves the stream records that a join has stored, while a backfill replaces its table.
// Side is the side of the stream.
type KeepStream struct {
	Join Rejoiner
	Side int
}

func (*KeepStream) effects() effects { return none }

// Rejoiner is the description of the state (verb.State) of a join that can match the stored rows of
// a stream with a scanned table.
type Rejoiner interface {
	// RejoinedSide returns the side of the stream. ok is true if the stored state has all records
	// of that stream, in a form that the new join can use.
	RejoinedSide(stored verb.State) (side int, ok bool)
	// KeepStream is the verb.Migration.Value that keeps only the stored records of the stream.
	KeepStream(e verb.Entry) (value []byte, keep bool, err error)
	// WakeUnmatched sets the timers that emit the results of rows without a match. It gets each entry.
	WakeUnmatched(e verb.Entry, timers keyed.TimerWriter) error
}

// KeepHeldRecords saves the stream records that wait in a lookup, while a backfill replaces its
// table.
type KeepHeldRecords struct{}

func (KeepHeldRecords) effects() effects { return none }
