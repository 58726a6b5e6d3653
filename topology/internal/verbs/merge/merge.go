// Package merge defines the verb merge, which makes one table of several tables and streams.
//
// The planner puts a Tagger after each input, which begins each key with the input's tag. The verb
// then numbers the rows of streams, and the stage after it stores all rows.
//
// A record of a stream has no identity, so its key is made of its origin, the input record that it
// comes from, and a number that tells the records of one origin apart. See Tagger for the keys.
package merge

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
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
				"The key of a row is a list of its tag and its former key. A record of a stream is a row that is never deleted.",
		},
		Options:  []verb.Property{expiry.Property()},
		Compile:  compile,
		NewState: func() verb.State { return new(State) },
	}
}

func compile(c *verb.Compiler) verb.Compiled {
	state := &State{Form: 1, Timed: c.In.Timed}
	for _, tag := range c.Args.Get(Name).Items {
		if slices.Contains(state.Tags, tag.Text) {
			c.Errorf(tag, "%s is listed twice, expected a different tag for each input", tag.Text)
		}
		state.Tags = append(state.Tags, tag.Text)
	}

	ttl := expiry.Compile(c)
	return verb.Compiled{
		PassesValues: true, State: state, MakesTable: true, MakesFinal: c.In.Final || ttl.Expires(), Time: ttl.TimeUse(),
		Traits: verb.Traits{RejectsCleanly: true, OpaqueValues: true, Pace: ttl.Pace(pace.ByTime)},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			table, err := ctx.Table(originsTable)
			if err != nil {
				return nil, err
			}
			options := keyed.Options{Ordered: state.Timed, Estimates: ttl.Estimated()}
			return keyed.New(ctx, options, &numberer{table: table, ttl: ttl.In(ctx)})
		},
	}
}

// State describes the state. The table "origins" has the number of rows (uvarint) for each origin
// in a stream, which is the input record that a row comes from. Several records have one origin
// downstream of flat_map or a join.
type State struct {
	// Form is the version of the stored bytes.
	Form int `json:"form"`
	// Tags has the tag of each input.
	Tags []string `json:"tags"`
	// Timed is true if rows wait for the watermark.
	Timed bool `json:"timed,omitempty"`
	// Streams is true if an input is a stream. BindInputs sets it.
	Streams bool `json:"streams,omitempty"`
}

// BindInputs implements dag.Merger. It checks that there are at least two inputs, each with a tag,
// and that the operator has no key. tables tells for each input whether it is a table.
func (s *State) BindInputs(operator verb.Arg, tables []bool, hasKey bool, errorf func(verb.Arg, string, ...any)) {
	switch n := len(tables); {
	case n < 2:
		errorf(operator.Get("from"), "merge needs at least two inputs, expected a list such as [a, b]")
	case n != len(s.Tags):
		errorf(operator.Get(Name), "expected %d tags, one for each input in from, and found %d", n, len(s.Tags))
	case hasKey:
		errorf(operator.Get("key"), "merge makes its own keys; remove key")
	}
	s.Streams = slices.Contains(tables, false)
}

// InputStep implements dag.Merger.
func (s *State) InputStep(i int, table bool) (does string, build func() step.Func) {
	return "tag the keys with " + s.Tags[i], func() step.Func { return &Tagger{Tag: s.Tags[i], Table: table} }
}

// KeyMeans implements dag.Merger. It describes the new keys, given the description of the former
// ones. Checkpoints store that text to detect a change of the key, so it must not be reworded.
func (*State) KeyMeans(former string) string { return "a tag and " + former }

// Waiting tells whether records wait for the watermark.
func (s *State) Waiting() ordering.Waiting { return ordering.Always.If(s.Timed) }

// Recomputable reports whether the current rows of the inputs determine the state.
func (s *State) Recomputable() bool { return !s.Streams }

const originsTable = "origins"

var errCorrupt = step.Fatal(errors.New("a count of merged rows in the state is corrupt"))

// Tables implements verb.State.
func (*State) Tables() []verb.TableSpec {
	return []verb.TableSpec{keyed.QueueTable(), {Name: originsTable, Render: render}}
}

func render(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	rows, n := binary.Uvarint(e.Value)
	if n <= 0 {
		return verb.Rendered{}, errCorrupt
	}
	return verb.Rendered{JSON: fmt.Appendf(nil, `{"rows":%d}`, rows)}, nil
}

// numberer completes the keys of the rows of streams. The Tagger ends each such key with the number
// 1, so the key of a call stands for one origin. The numberer replaces that 1 by the number of rows
// that the origin has had, including this one.
type numberer struct {
	table verb.Table
	ttl   expiry.TTL
	buf   []byte
}

// Record implements keyed.Handler. A row of a table passes unchanged. With a TTL, the first row of
// an origin sets the timer that makes all its rows final.
func (n *numberer) Record(c *keyed.Call, r *record.Record) error {
	if _, ofStream := cutNumber(c.Key); !ofStream {
		c.Forward()
		return nil
	}

	rows, err := n.count(c)
	if err == nil && rows == 0 && n.ttl.Expires() {
		err = n.ttl.Start(c)
	}
	if err != nil {
		return step.Fatal(err)
	}

	c.EmitRecord(n.numbered(c, *r, rows+1))
	n.buf = binary.AppendUvarint(n.buf[:0], rows+1)
	return step.Fatal(n.table.Put(c.Group, c.Key, n.buf))
}

// count returns the number of rows with the origin of the call.
func (n *numberer) count(c *keyed.Call) (uint64, error) {
	stored, found, err := n.table.Get(c.Group, c.Key)
	rows, size := binary.Uvarint(stored)
	if err == nil && found && size <= 0 {
		return 0, errCorrupt
	}
	return rows, err
}

// numbered returns r with the key of one row of the call's origin.
func (n *numberer) numbered(c *keyed.Call, r record.Record, number uint64) record.Record {
	prefix, _ := cutNumber(c.Key)
	n.buf = append(strconv.AppendUint(append(n.buf[:0], prefix...), number, 10), ']')
	r.Key, r.Group = format.Copy(c.Batch, n.buf), record.NoGroup
	return r
}

// Timer implements keyed.Handler. It makes the rows of an origin final once their TTL has ended. It
// begins with the last row, so that the stored count is always that of the rows still to do. If
// there are too many for one call (c.Full), c.Resume asks for another call.
func (n *numberer) Timer(c *keyed.Call, _ []byte) error {
	rows, err := n.count(c)
	// If an edit has removed the TTL since the timer was set, the rows must not become final.
	if err != nil || !n.ttl.Expires() {
		return step.Fatal(err)
	}

	for ; rows > 0 && !c.Full(); rows-- {
		c.EmitTo(keyed.FinalSide, n.numbered(c, c.Blank(), rows))
	}
	if rows == 0 {
		return step.Fatal(n.table.Delete(c.Group, c.Key))
	}

	n.buf = binary.AppendUvarint(n.buf[:0], rows)
	c.Resume(n.buf)
	return step.Fatal(n.table.Put(c.Group, c.Key, n.buf))
}
