package stage

import (
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/verb"
)

// Some verbs cannot compute a result a second time, as when it comes from a service. If their input
// is a table, they could not take back the result of an old row. A stage Rows after the verb
// therefore stores each result.

// StoreResults puts the stage Rows after a verb if its input is a table. The operator
// must then use OpenChange.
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

// Recomputable reports whether the results can be computed from the current rows of the input.
func (*TableState) Recomputable() bool { return true }

// HasEventTime implements dag.TimeNeutral.
func (s *TableState) HasEventTime() bool { return s.Timed }

// WithEventTime implements dag.TimeNeutral.
func (s *TableState) WithEventTime(timed bool) verb.State {
	return &TableState{Form: s.Form, Timed: timed}
}
