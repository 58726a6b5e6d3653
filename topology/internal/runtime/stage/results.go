package stage

import (
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/verb"
)

// Some verbs cannot compute a result a second time, as when it comes from a service. If their input
// is a table, they could not take back the result of an old row. A stage Rows after the verb
// therefore stores each result.

// StoreResults puts the stage Rows after a verb if its input is a table. The operator then receives
// changes, and must call OpenChange on each to get the new row.
func StoreResults(compiled *verb.Compiled, in *format.Shape) {
	if in.Table {
		compiled.Tables, compiled.MakesTable, compiled.MakesFinal = verb.Changes, true, in.Final
		compiled.State, compiled.Time = &TableState{Form: 1, Timed: in.Timed}, verb.OnArrival
	}
}

// TableState describes a verb with StoreResults. Its rows are all in the stage Rows. The description
// ties them to the input and to the arguments, so that an edit of either computes them again.
type TableState struct {
	Form  int  `json:"form"`
	Timed bool `json:"timed,omitempty"`
}

// Tables implements verb.State, which needs one table. It stays empty.
func (*TableState) Tables() []verb.TableSpec { return []verb.TableSpec{{Name: "none", Hidden: true}} }

// Recomputable reports that the results can be computed from the current rows of the input. The
// planner of backfills tests for this method, and recomputes only the steps that return true.
func (*TableState) Recomputable() bool { return true }

// HasEventTime implements dag.TimeNeutral. That interface declares that the stored entries stay
// valid if an edit gives the input event time, or takes it away.
func (s *TableState) HasEventTime() bool { return s.Timed }

// WithEventTime implements dag.TimeNeutral. It describes the same state after such an edit.
func (s *TableState) WithEventTime(timed bool) verb.State {
	return &TableState{Form: s.Form, Timed: timed}
}
