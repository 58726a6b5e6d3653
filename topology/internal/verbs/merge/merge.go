// Package merge defines the verb merge, which makes one table of several tables and streams.
//
// The planner puts a Tagger behind each input. The verb then numbers the rows of streams, and the
// stage behind it stores all rows.
package merge

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Name is the name of the verb.
const Name = "merge"

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: Name, Form: verb.Strings,
			Doc: "Makes one table of the tables and streams in from, and lists a tag for each. " +
				"The key of a row is a list of its tag and its former key. A record of a stream is a row that stays forever.",
		},
		Compile:  compile,
		NewState: func() verb.State { return new(State) },
	}
}

func compile(c *verb.Compiler) verb.Compiled {
	state := &State{Form: 1}
	for _, tag := range c.Args.Get(Name).Items {
		if slices.Contains(state.Tags, tag.Text) {
			c.Errorf(tag, "%s is listed twice, expected a different tag for each input", tag.Text)
		}
		state.Tags = append(state.Tags, tag.Text)
	}
	return verb.Compiled{
		PassesValues: true, State: state, MakesTable: true,
		Traits: verb.Traits{RejectsCleanly: true, OpaqueValues: true},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			table, err := ctx.Table(originsTable)
			return ctx.Each(&numberer{table: table, group: ctx.Group}), err
		},
	}
}

// State describes the state. The table "origins" has the number of rows (uvarint) for each origin in
// a stream. Several records have one origin behind flat_map or a join.
type State struct {
	Form int `json:"form"`
	// Tags has the tag of each input.
	Tags []string `json:"tags"`
}

const originsTable = "origins"

var errCorrupt = step.Fatal(errors.New("a count of merged rows in the state is corrupt"))

// Tables implements verb.State.
func (*State) Tables() []verb.TableSpec {
	return []verb.TableSpec{{Name: originsTable, Render: render}}
}

func render(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	rows, n := binary.Uvarint(e.Value)
	if n <= 0 {
		return verb.Rendered{}, errCorrupt
	}
	return verb.Rendered{JSON: fmt.Appendf(nil, `{"rows":%d}`, rows)}, nil
}

// numberer completes the keys of the rows of streams.
type numberer struct {
	table verb.Table
	group func(*record.Record) record.KeyGroup
	buf   []byte
}

// Apply implements step.Func.
func (n *numberer) Apply(b *record.Batch, r *record.Record) (bool, error) {
	prefix, ofStream := cutNumber(r.Key)
	if !ofStream {
		return true, nil
	}
	group := n.group(r)
	stored, found, err := n.table.Get(group, r.Key)
	if err != nil {
		return false, step.Fatal(err)
	}
	rows, size := binary.Uvarint(stored)
	if found && size <= 0 {
		return false, errCorrupt
	}
	n.buf = binary.AppendUvarint(n.buf[:0], rows+1)
	if err := n.table.Put(group, r.Key, n.buf); err != nil {
		return false, step.Fatal(err)
	}
	n.buf = append(strconv.AppendUint(append(n.buf[:0], prefix...), rows+1, 10), ']')
	r.Key, r.Group = format.Copy(b, n.buf), record.NoGroup
	return true, nil
}
