// Package sessions defines the verb sessions, which gives each row the bounds of its session.
//
// The records of a key are processed by due time, so a key has at most one open session. Its rows
// wait in state until the watermark has passed its end.
package sessions

import (
	"time"

	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: "sessions", Form: verb.Section,
			Doc: "Emits each row when its session ends, with the further fields window_start and window_end " +
				"in epoch milliseconds. The end becomes the event time. Tombstones are ignored.",
			Keys: append([]verb.Property{{
				Name: "gap", Required: true,
				Doc: "How long a session stays open after the last record of its key, such as 30m.",
			}}, window.SessionLimitKeys()...),
		},
		Compile:  compile,
		NewState: func() verb.State { return new(State) },
	}
}

// settings describe a compiled operator.
type settings struct {
	// input has the columns of the input rows.
	input row.Schema
	// gap is in milliseconds.
	gap int64
	// limit bounds the rows and the bytes of one session.
	limit window.SessionLimit
}

func compile(c *verb.Compiler) verb.Compiled {
	section := c.Args.Get("sessions")
	output := window.RowsWithBounds(c, section)

	s := settings{input: c.In.Fields, limit: window.CompileSessionLimit(c, section)}
	s.gap = c.Duration(section.Get("gap"), time.Millisecond).Milliseconds()

	return verb.Compiled{
		Output: output, State: &State{Form: 1, Input: keyed.ValuesOf(&c.In)}, Time: verb.OnArrival, ReportsLate: true,
		Traits: verb.Traits{Label: "window", RejectsCleanly: true}, New: s.newOperator,
	}
}
