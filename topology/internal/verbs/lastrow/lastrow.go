// Package lastrow defines the verb last_row, which gives a table another key.
package lastrow

import (
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/verb"
)

// Name is the name of the verb.
const Name = "last_row"

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: Name, Enum: []string{"true", latest.Unique},
			Doc: "Gives a table the operator's key. If several rows have the same key, the result has " +
				"the latest of them. unique declares that they never do, so that no edit needs their order.",
		},
		Roles:    verb.Roles{Name: verb.RoleNone},
		Compile:  compile,
		NewState: func() verb.State { return new(State) },
	}
}

// compile compiles last_row. Several rows of the input may get the same new key. The operator,
// which is in package latest, stores them all as candidates and emits the latest. When that row is
// deleted or moves to another key, the latest of the remaining candidates takes its place.
func compile(c *verb.Compiler) verb.Compiled {
	if !c.In.Table {
		c.Errorf(c.Args.Get(Name), `needs a table; for the last record of each key of a stream, `+
			`use filter: "true" and table: true`)
	}

	return verb.Compiled{
		// Instances compare Does to find out whether they run the same pipeline. It says "true"
		// also for unique, so that both settings count as the same pipeline.
		Does:         args.Describe(Name, verb.Arg{Items: []verb.Arg{{Name: Name, Text: "true"}}}),
		State:        &State{Form: 1, Timed: c.In.Timed, Input: keyed.ValuesOf(&c.In)},
		PassesValues: true, Tables: verb.Changes, MakesTable: true, MakesFinal: c.In.Final,
		Time: latest.TimeUse(c),
		Traits: verb.Traits{
			Label: "last row", LatestWins: true, UniqueKey: c.Args.Get(Name).Text == latest.Unique,
			Pace: pace.Needs{Flexible: true},
		},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			table, err := ctx.Table(latest.Table)
			if err != nil {
				return nil, err
			}
			return latest.New(ctx, table, new(form))
		},
	}
}

// State describes the state. Package latest has the layout of the table "rows".
type State struct {
	// Form is the version of the stored bytes.
	Form int `json:"form"`
	// Timed is true if the input has event time.
	Timed bool `json:"timed,omitempty"`
	// Input describes the encoding of the stored rows.
	Input keyed.Values `json:"input"`
}

// Tables implements verb.State.
func (s *State) Tables() []verb.TableSpec {
	return append([]verb.TableSpec{
		keyed.QueueTable(keyed.Input{Values: s.Input, Changes: true}),
		{Name: latest.Table, Keys: verb.CompositeKeys, Unchecked: true, Render: s.render, Shown: btree.Shown(latest.Table)},
	}, latest.SavedTables()...)
}

// Waiting returns which records wait for the watermark: all if the input has event time, and
// otherwise none.
func (s *State) Waiting() ordering.Waiting { return ordering.Always.If(s.Timed) }

// Recomputable reports whether the current rows of the table determine the state.
func (*State) Recomputable() bool { return true }

// CompareArgument allows an edit between last_row: true and last_row: unique. It reports false for
// the path of any other argument, which it does not judge.
func (*State) CompareArgument(path, _, _ string, _ scriptnames.Terms) (verb.Comparison, bool) {
	return verb.Comparison{}, path == Name
}

// CarryFinal converts a stored final row to the new input columns after an edit of the pipeline. It
// returns the row to store and the row to emit. They are the same, because last_row emits rows
// unchanged.
func (*State) CarryFinal(in *keyed.Reshaping, stored []byte) (converted, result []byte, err error) {
	converted, err = in.Row(stored)
	return converted, converted, err
}

// render shows the rows in an entry of the state as {"candidates":[...]}. It shows nothing for an
// entry without rows.
func (s *State) render(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	rows, err := latest.Stored(e)
	if err != nil || rows == nil {
		return verb.Rendered{}, err
	}

	text := []byte(`{"candidates":[`)
	for _, row := range rows {
		if text, err = s.Input.AppendJSON(text, row); err != nil {
			return verb.Rendered{}, err
		}
		text = append(text, ',')
	}
	return verb.Rendered{JSON: append(text[:len(text)-1], "]}"...)}, nil
}

// form stores and emits rows unchanged.
type form struct{ id []byte }

// Store implements latest.Form. The ID is a digest of the row, so identical rows count as equal.
func (f *form) Store(_ *record.Record, row []byte) (id, stored []byte, err error) {
	f.id = latest.AppendDigest(f.id[:0], row)
	return f.id, row, nil
}

// Result implements latest.Form.
func (*form) Result(c *keyed.Call, stored []byte) ([]byte, error) {
	return append(c.Batch.Alloc(len(stored))[:0], stored...), nil
}
