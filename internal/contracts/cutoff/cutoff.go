// Package cutoff describes the event times at which the input of a window is incomplete, because
// the job reads only a part of a topic. Checkpoints store this description.
//
// If a source starts at 10:20, for example, the window from 10:00 to 11:00 lacks records. Such a
// window is either skipped, which means not written, or it is written and reported as incomplete.
package cutoff

import "math"

// Cutoff has the bounds of the complete input, as event times in milliseconds.
type Cutoff struct {
	// Skipped is the latest time of a record before the start of its source. A window that could
	// hold such a record is not written, because an earlier run may have written it whole.
	Skipped int64 `json:"skipped"`
	// Missed is the latest time at which a record may be missing for another reason: retention has
	// deleted it, or the job read it before it had the operator. Such a window is only reported.
	Missed int64 `json:"missed"`
	// Beyond is the earliest time of a record after the end of a bounded run. A window that could
	// hold such a record is only reported too.
	Beyond int64 `json:"beyond"`
}

// ByOperator has an entry for each operator with windows whose input is incomplete.
type ByOperator map[string]*Cutoff

// None returns the cutoff of a complete input.
func None() Cutoff {
	return Cutoff{Skipped: math.MinInt64, Missed: math.MinInt64, Beyond: math.MaxInt64}
}

// Merge returns the cutoff of two inputs together.
func (c Cutoff) Merge(other Cutoff) Cutoff {
	return Cutoff{
		Skipped: max(c.Skipped, other.Skipped),
		Missed:  max(c.Missed, other.Missed),
		Beyond:  min(c.Beyond, other.Beyond),
	}
}

// WithoutSkipping returns a cutoff under which the windows that c skips are written, and are
// reported as incomplete.
func (c Cutoff) WithoutSkipping() Cutoff {
	c.Missed = max(c.Missed, c.Skipped)
	c.Skipped = None().Skipped
	return c
}

// Delayer is implemented by the state of a verb whose results can be later than their records.
// The compiler tests for it when it follows a cutoff from the sources to the windows. Without it, a
// window downstream that lacks such a later result would count as complete.
type Delayer interface {
	// LastResult returns the latest event time of a result that depends on a record of the time t.
	LastResult(t int64) int64
}

// Through returns the cutoff of the results of an operator, where c is that of its input and d is
// its state. A missing record affects results up to d.LastResult, so Skipped and Missed move there.
func (c Cutoff) Through(d Delayer) Cutoff {
	if c.Skipped != None().Skipped {
		c.Skipped = d.LastResult(c.Skipped)
	}
	if c.Missed != None().Missed {
		c.Missed = d.LastResult(c.Missed)
	}
	return c
}

// Moved returns the cutoff of records whose times have moved by up to the given milliseconds.
func (c Cutoff) Moved(earlier, later int64) Cutoff {
	if c.Beyond != None().Beyond {
		c.Beyond -= earlier
	}
	return c.Through(delay(later))
}

// delay is a Delayer whose results are at most that many milliseconds later than their records.
type delay int64

// LastResult implements Delayer.
func (d delay) LastResult(t int64) int64 { return t + int64(d) }
