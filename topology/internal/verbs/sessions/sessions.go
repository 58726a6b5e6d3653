// Package sessions defines the verb sessions, which gives each row the bounds of its session.
//
// The records of a key are processed in event time, so a key has at most one open session. Its rows
// wait in state until the watermark has passed its end.
package sessions

import (
	"math"
	"time"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

const defaultMaxRows = 1_000_000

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
	gap     int64
	maxRows uint64
}

func compile(c *verb.Compiler) verb.Compiled {
	section := c.Args.Get("sessions")
	if !c.In.Timed {
		c.Errorf(section, "needs an input with event time; give its sources the key time")
	}
	if c.In.Format != format.Row {
		c.Errorf(section, "needs rows; select the fields to keep with a map before this operator")
	}

	s := settings{input: c.In.Fields, maxRows: defaultMaxRows}
	s.gap = c.Duration(section.Get("gap"), time.Millisecond).Milliseconds()
	if limit := section.Get("max_rows"); limit.Given() {
		s.maxRows = uint64(c.Int(limit, 1, math.MaxInt32))
	}

	output := &verb.Output{Format: format.Row}
	for _, column := range s.input.Columns {
		output.Columns = append(output.Columns, verb.Column{Name: column.Name, Type: column.Type})
	}
	for _, name := range []string{window.StartColumn, window.EndColumn} {
		if s.input.Index(name) >= 0 {
			c.Errorf(section, "the input has a field %s already; rename it with a map before this operator", name)
		}
		output.Columns = append(output.Columns, verb.Column{Name: name, Type: row.Int})
	}

	return verb.Compiled{
		Output: output, State: &State{Form: 1, Input: keyed.ValuesOf(&c.In)}, Time: verb.OnArrival, ReportsLate: true,
		Traits: verb.Traits{RejectsCleanly: true}, New: s.newOperator,
	}
}
