package relation

import (
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// Process is the call of a function of the script that has state and timers for each key. The timers
// go by event time if the relation is Timed, and otherwise by the wall clock.
type Process struct {
	Declared *syntax.Function
	// Tables has an element for each of Call.Inputs.
	Tables []ProcessTable
	// Sorts is true if the rows must be sorted by event time although the timers go by the wall clock.
	Sorts bool
	// ThenBy orders the rows of one time. It reads the fields of ProcessTable.Value.
	ThenBy []Term
}

// ProcessTable tells how the rows of one table become the events of a Process.
type ProcessTable struct {
	// Retime is nil unless the call goes by a time other than the event time. It comes first.
	Retime *eventtime.Retime
	// Key is a ROW of the partition. Value has the fields of the object that the function gets.
	Key   *expr.Expr
	Value []Column
}

// Delay is the built-in function DELAY. It goes by event time if the relation is Timed, and otherwise
// by the wall clock.
type Delay struct {
	// Retime is as in ProcessTable.
	Retime *eventtime.Retime
	// Key is a ROW of the partition. Until is the time of a row's release, in milliseconds.
	Key, Until *expr.Expr
}

// HasTimers reports whether r is a Process or a Delay.
func (r *Relation) HasTimers() bool {
	return r.Call != nil && (r.Call.Process != nil || r.Call.Delay != nil)
}

// CallByWallClock returns a Process or Delay at or upstream of r that goes by the wall
// clock, or nil. Its results can get no event time.
func (r *Relation) CallByWallClock() *Call {
	if r.HasTimers() && !r.Timed {
		return r.Call
	}
	for _, in := range r.Inputs() {
		if call := in.CallByWallClock(); call != nil {
			return call
		}
	}
	return nil
}

// Keys returns the key of each input of a Process or a Delay.
func (c *Call) Keys() (keys []*expr.Expr) {
	if c.Delay != nil {
		return []*expr.Expr{c.Delay.Key}
	}
	for _, t := range c.Process.Tables {
		keys = append(keys, t.Key)
	}
	return keys
}
