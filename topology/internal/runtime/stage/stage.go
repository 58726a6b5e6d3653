// Package stage holds the keyed steps that the planner adds around an operator or after a source.
// Each has state of its own, under a name such as totals.order, so an operator keeps its state when
// a stage is added.
//
// Most files belong to the stage Rows, which stores a table. If the row of a key goes from 5 to 7,
// Rows receives only the 7, and emits the change from 5 to 7. Its readers, the operators and sinks
// downstream, can then take back the 5.
//
// The due time of a record is the time by which steps sort it: its event time, or later if it was
// behind the watermark. A backfill sends all stored rows to readers that an edit has added or
// changed. A source is preloaded if the rows that it has at the job's first start count as valid
// since the beginning of time, so that they are due at record.Beginning. ../../compile/doc.go
// defines the other terms.
package stage

import (
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/keylist"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/internal/runtime/squeeze"
	"github.com/weirstream/weir/topology/verb"
)

// The kinds of stages. No verb can have such a name.
const (
	// Order buffers records and passes them on in the order of their due times.
	Order = "stage.order"
	// Rows stores the rows of a table, and turns new rows and tombstones into changes.
	Rows = "stage.rows"
	// Merge turns the updates of a foreign-key join into new rows and tombstones.
	Merge = "stage.merge"
	// Sequence makes the due times and origins of each key's rows ascend; see NewSequence.
	Sequence = "stage.sequence"
)

// State is the verb.State of a stage.
type State struct {
	Kind string `json:"kind"`
	// Form is the version of the stored bytes.
	Form int `json:"form"`
	// Values describes the values that the stage stores.
	Values keyed.Values `json:"values"`
	// Timed is true if the input has event time.
	Timed bool `json:"timed,omitempty"`
	// Changes is true if each buffered value holds the old and the new row of a table.
	Changes bool `json:"changes,omitempty"`
	// Pairs is true for the results of a regular join. If an edit changes their columns, the restore
	// converts the stored rows, whereas most derived tables are computed again. Such rows may also
	// expire without a message to the readers.
	Pairs bool `json:"pairs,omitempty"`
	// Final is true if the stage Rows emits final changes: a row whose TTL has ended leaves the stage,
	// but stays in the results. A binary that knows no final changes could not continue from such
	// state. It does not know this JSON member either, and so refuses the state.
	Final bool `json:"final,omitempty"`
	// Borrowed is true if the operator before the stage Rows stores the rows; see borrowed.go.
	Borrowed bool `json:"borrowed,omitempty"`
	// Encoded is set if the stage Order holds records that are already encoded for a sink's topic. It
	// describes the encoding of the records that arrive now; stored ones may have an earlier one.
	Encoded string `json:"encoded,omitempty"`
	// Destination and DeliveredTable describe where the sink of those records delivers them, and
	// the exact database table if it has one.
	Destination    string `json:"destination,omitempty"`
	DeliveredTable string `json:"delivered_table,omitempty"`
}

// Forgets reports whether rows leave the stage while its readers keep them, as final rows do.
// Package migrate/recompute tests for this method, because such a stage no longer has all the rows
// from which a reader could be computed again.
func (s *State) Forgets() bool { return s.Final }

// NewState describes the state of a stage that receives records of the given shape.
func NewState(kind string, in *format.Shape) *State {
	if kind == Sequence { // it stores no values
		return &State{Kind: kind, Form: 1, Timed: true}
	}
	return &State{Kind: kind, Form: 1, Values: keyed.ValuesOf(in), Timed: in.Timed, Changes: in.Table}
}

// IsKind reports whether kind names a stage.
func IsKind(kind string) bool {
	return kind == Order || kind == Rows || kind == Merge || kind == Sequence
}

// Waiting tells whether records wait for the watermark in the stage. Package migrate/inspect tests for
// this method, to find the steps whose waiting records an edit must take into account.
func (s *State) Waiting() ordering.Waiting {
	if s.Kind == Order {
		return ordering.UnlessArrival
	}
	return ordering.Always.If(s.Timed && s.Kind != Sequence)
}

// Tables implements verb.State.
func (s *State) Tables() []verb.TableSpec {
	if s.Kind == Sequence {
		timers := keyed.QueueTable()
		timers.Hidden = true
		return []verb.TableSpec{timers, {Name: latestTable, Render: renderLatest}}
	}
	in := keyed.Input{Values: s.Values, Changes: s.Changes}
	if s.Kind == Merge {
		in.Row = updatedRow
	}
	tables := []verb.TableSpec{keyed.QueueTable(in)}
	// Without event time, records normally do not wait in the queue of these stages. "weir state"
	// then does not show it.
	tables[0].Hidden = !s.Timed && s.Kind != Order
	if s.Kind == Rows {
		tables = append(tables, verb.TableSpec{Name: rowsTable, Render: s.renderRow}, keylist.Table(unscannedTable))

		// Only a stage with event time writes this table. It is always declared, because its entries
		// stay when an edit removes the event time of the source.
		disorder := verb.TableSpec{Name: disorderTable, Keys: verb.GroupKey, Merge: greater, Hidden: !s.Timed}
		names := verb.TableSpec{Name: namesTable, Keys: verb.GroupKey, Merge: squeeze.MergeLists, Hidden: true}
		tables = append(tables, disorder, names, queue.Table(deletedTable))
	}
	if s.Kind == Merge {
		tables = append(tables, verb.TableSpec{Name: mergeTable, Render: s.renderOwners})
	}
	return tables
}

// Compare implements verb.Comparer.
func (s *State) Compare(stored verb.State) verb.Comparison {
	return s.CompareIn(scriptnames.Terms{}, stored)
}

// CompareIn tells whether the stored state fits s, in the terms of a SQL script.
func (s *State) CompareIn(terms scriptnames.Terms, stored verb.State) verb.Comparison {
	was, ok := stored.(*State)
	switch {
	case !ok || was.Form != s.Form:
		return verb.Comparison{Refusal: verb.UnknownFormat}
	case was.Values.String() != s.Values.String():
		return verb.Comparison{Refusal: was.Values.MismatchIn(s.Values, terms)}
	case (was.Encoded == "") != (s.Encoded == ""):
		return verb.Comparison{Refusal: "only one of the two pipelines encodes its records before they wait"}
	case was.Changes != s.Changes:
		return verb.Comparison{
			Refusal: "it holds records that wait for the watermark, and its input has changed between a stream and a table",
		}
	case was.Final && !s.Final:
		return verb.Comparison{Refusal: "its rows no longer become final, but it lacks those that did; " +
			"to keep all further rows, use a long TTL such as 36500d"}
	case was.Timed && !s.Timed:
		return verb.Comparison{
			Refusal: "it holds changes that wait for the watermark, and its input no longer has event time",
		}
	}
	return verb.Comparison{}
}

// NewOrder returns the operator of the stage Order. Passes lets the keyed operator emit records
// that are sorted already without calling the handler, so the handler must do nothing else.
func NewOrder(ctx *verb.Context) (verb.Operator, error) {
	return keyed.New(ctx, keyed.Options{Ordered: true, Passes: true}, pass{})
}

// NewArrivalOrder returns the operator of the stage Order for order: arrival. It passes on the
// records that NewOrder has buffered, and then all others as they arrive.
func NewArrivalOrder(ctx *verb.Context) (verb.Operator, error) {
	return keyed.New(ctx, keyed.Options{Arrival: true}, pass{})
}

// pass is the handler of the stage Order. The keyed operator does the sorting, so the handler only
// passes each record on.
type pass struct{}

// Record implements keyed.Handler.
func (pass) Record(c *keyed.Call, r *record.Record) error {
	c.Pass(r.Value)
	return nil
}

// Timer implements keyed.Handler.
func (pass) Timer(*keyed.Call, []byte) error { return nil }
