package functions

import (
	"time"

	"github.com/weirstream/weir"
)

// Count returns the option for the Go function "count". This file is also compiled with the
// releases, so it uses only the API of release 0.2.0 (commit 049076b), and no other file of the
// package.
func Count() weir.Option { return weir.WithFunc("count", count) }

// event is an input value. V is added to the sum. RingAt, unless it is 0, sets the timer "ring" to
// that time, in Unix milliseconds.
type event struct {
	V      int
	RingAt int64 `json:"ring_at"`
}

// tally is the state of a key, and also a result. In a result, Timer names the timer that caused
// it.
type tally struct {
	Count, Sum int
	Timer      string `json:",omitempty"`
}

// count emits the tally of the key for each record and each timer. Each record with a value
// restarts the timer "quiet", which clears the tally after two hours without such a record.
func count(c *weir.Context[tally, tally], e weir.Event[event]) error {
	state, _ := c.State()
	if e.Value != nil {
		state.Count, state.Sum = state.Count+1, state.Sum+e.Value.V
		c.SetState(state)
		c.SetTimer("quiet", c.Now().Add(2*time.Hour+time.Millisecond))
		if e.Value.RingAt != 0 {
			c.SetTimer("ring", time.UnixMilli(e.Value.RingAt))
		}
	}
	if e.Timer == "quiet" {
		c.ClearState()
	}
	state.Timer = e.Timer
	c.Emit(state)
	return nil
}
