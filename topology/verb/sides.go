package verb

import (
	"time"

	"github.com/weirstream/weir/topology/format"
)

// The indexes of the two inputs of a verb with [Verb.Second]. Left is the input that from names.
const (
	Left = iota
	Right
)

// SecondInput tells where the section of a verb describes its second input. The entry "key" of that
// section, if the verb has it, is the key expression of the second input.
type SecondInput struct {
	// Name is the key that names a source or an operator. It must be required.
	Name string
}

// Side describes one input of a verb with two.
type Side struct {
	// Name is the source or operator. It lists all names if from has several.
	Name string
	// Shape describes the records as they come from there, with their own keys.
	Shape format.Shape
	// Key is the key expression, and nil if the records keep their key.
	Key Expression
	// File is true if the input is a table that is loaded from a file. It sends no records: the
	// operator reads its rows with Context.Lookup. Only the verb join gets such an input.
	File bool
	// FinalAfter is the age after which a row of the table no longer changes, or zero for never.
	// The operator that has made the table sets it; see [TwoInputs.FinalAfter].
	FinalAfter time.Duration
}

// TwoInputs is the part of [Compiled] for a verb with two inputs. Weir adds no step that changes
// the key for such a verb. Each input instead passes a stateless step that the verb builds, and the
// results of those steps meet in the keyed operator. Those results are in the verb's own encoding,
// which Weir cannot read. Before the operator rejects such a record, it must therefore convert it
// back to the format of its input.
type TwoInputs struct {
	// NewSide builds the step for the source or operator called input. The step must run
	// ctx.Validator on every record, and set the key and record.Record.Side. ctx.Frame runs [Side.Key].
	NewSide func(ctx *Context, side int, input string) (Operator, error)
	// Watermarks is true for each side whose step implements [Timed]. Only such a step is given
	// the watermarks. The indexes are Left and Right.
	Watermarks [2]bool
	// Timed is true if the keyed operator and its results have event time.
	Timed bool
	// Preload concerns the source tables with event time that feed the second input. If it is true,
	// the rows that they have at the first start count as valid since the beginning of time, so
	// that a record of any time finds them. If it is false, they must not count so. It is nil if
	// the operator works either way.
	Preload *bool
	// AwaitsTable is for an operator that must wait for the tables that feed the second input. In
	// each attempt, the watermarks then have record.Watermark.Loading set until those tables are
	// read up to the end offsets that they had when the attempt began.
	AwaitsTable bool
	// ReadsVersions declares that an operator which makes a table reads its second input as of an
	// event time, as a join with at: as_of does. Weir then gives it the versions of the rows over
	// time. Other readers get the changes of the current rows, which differ if changes arrive out of
	// order.
	ReadsVersions bool
	// ByLeftKey declares that the results have the keys that the left records had before their
	// step. A foreign-key join of orders with shops runs under the key of the shop, but its results
	// have the key of the order. If an order moves to another shop, two subtasks may report on it.
	// The values of the results are therefore updates for a further stage, which merges those
	// reports.
	ByLeftKey bool
	// ByPair declares that the results are the rows of a table, under keys that name a row of each
	// side. Weir then moves the results to the subtasks that own those keys. A tombstone with
	// record.Record.Side 1 declares a row final, which is then no longer stored.
	ByPair bool
	// FinalAfter is the age after which a row of the table of results no longer changes. Zero means
	// never.
	FinalAfter time.Duration
	// Warnings describe arguments that do not have the effect which their author may expect.
	Warnings []string
	// Broadcast is for a broadcast join. It declares that the steps of the sides choose the keys,
	// so the operator needs no key in the pipeline file. Without ByPair, the results have the keys
	// of the left records.
	Broadcast bool
}
