// Package sessions defines the verb sessions, which gives each row the bounds of its session.
//
// The records of a key are processed in event time, so a key has at most one open session. Its rows
// wait in state until the watermark has passed its end.
package sessions

import (
	"math"
	"time"

	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

const defaultMaxRows, defaultMaxBytes = 1_000_000, 1 << 30

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: "sessions", Form: verb.Section,
			Doc: "Emits each row when its session ends, with the further fields window_start and window_end " +
				"in epoch milliseconds. The end becomes the event time. Tombstones are ignored.",
			Keys: []verb.Property{{
				Name: "gap", Required: true,
				Doc: "How long a session stays open after the last record of its key, such as 30m.",
			}, {
				Name: "max_rows", Changeable: true,
				Doc: "The most rows of one session; 1000000 by default. A further record goes to on_error.",
			}, {
				Name: "max_bytes", Changeable: true,
				Doc: "The most bytes that the stored rows of one session may have; 1073741824 (1GiB) by default. " +
					"A record that does not fit goes to on_error.",
			}},
		},
		Compile:  compile,
		NewState: func() verb.State { return new(State) },
	}
}

// settings describe a compiled operator.
type settings struct {
	input row.Schema
	// gap is in milliseconds.
	gap               int64
	maxRows, maxBytes uint64
}

func compile(c *verb.Compiler) verb.Compiled {
	section := c.Args.Get("sessions")
	output := window.RowsWithBounds(c, section)

	s := settings{input: c.In.Fields, maxRows: defaultMaxRows, maxBytes: defaultMaxBytes}
	s.gap = c.Duration(section.Get("gap"), time.Millisecond).Milliseconds()
	if limit := section.Get("max_rows"); limit.Given() {
		s.maxRows = uint64(c.Int(limit, 1, math.MaxInt32))
	}
	if limit := section.Get("max_bytes"); limit.Given() {
		s.maxBytes = uint64(c.Int(limit, 1, math.MaxInt64))
	}

	return verb.Compiled{
		Output: output, State: &State{Form: 1, Input: keyed.ValuesOf(&c.In)}, Time: verb.OnArrival, ReportsLate: true,
		Traits: verb.Traits{RejectsCleanly: true}, New: s.newOperator,
	}
}
