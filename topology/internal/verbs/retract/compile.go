// Package retract implements the verb aggregate for an input that is a table. Each change takes the
// old row out of its group and adds the new one, so the results always describe the current rows.
//
// A sum or a count can subtract the old value. Other functions must remember their values in a
// tree: min, max, percentiles and the distinct functions are called counted fields (counted.go),
// and first and last are called edges (edge.go).
//
// A row of the input becomes final when it can no longer change, as after a TTL upstream. It stays
// in the result of its group, but will never be taken back. final.go uses that to free state.
//
// A change has the old and the new row of a key of the input; see package change. A group is what
// the aggregate stores for one of its own keys. Its accumulator has the intermediate state of all
// fields; see package accumulate. A weight is 1 for a row that is added, and -1 for one that is
// retracted.
package retract

import (
	"encoding/binary"
	"errors"
	"reflect"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Kind is the verb.Compiled.StateKind of State.
const Kind = "table"

// asStream is the fix for whatever cannot be done with a table.
const asStream = `to aggregate its changes as a stream, put an operator with filter: "true" and table: false in between`

// Compile compiles the verb aggregate for a table.
func Compile(c *verb.Compiler) verb.Compiled {
	aggregates := c.Args.Get("aggregate")
	columns, results := accumulate.Compile(c, aggregates)
	check(c, results)
	shape := format.Shape{Format: format.Row}
	output := results.Output(c)
	for _, column := range output {
		shape.Fields.Columns = append(shape.Fields.Columns, row.Column{Name: column.Name, Type: column.Type})
	}
	timed, ttl := c.In.Timed, expiry.Compile(c)
	// These two calls only validate: ttl needs an input whose rows become final, and final: true
	// needs an expiry. A group that expires always becomes final, so the result of Final is not needed.
	expiry.RequireFinalRows(c)
	expiry.Final(c, ttl.Expires())

	does := "aggregate " + accumulate.Describe(aggregates) + ", retracting old rows"
	// A deadline is the option final_at, which gives the time at which a group becomes final.
	if keys := ttl.State(); keys.HasDeadline() {
		does += ", " + keys.DeadlineText()
	} else if ttl.Expires() {
		does += ", final after " + c.Args.Get("ttl").Text
	}

	// A formula is an expression over aggregates. It is evaluated after the accumulators have taken
	// the change, so a record for which it fails has already had an effect.
	traits := verb.Traits{Results: verb.RunningRows, RejectsCleanly: !results.HasFormulas(), OpaqueValues: true}
	traits.Pace = ttl.Pace(pace.ByTime)
	if hasEdge(columns.Fields()) && !timed {
		traits.Nondeterminism = &verb.Nondeterminism{
			Kind: "arrival_order", Cause: aggregates,
			Text: "first and last follow the order in which changes arrive, so even the final rows can differ.",
		}
	}
	return verb.Compiled{
		Output: &verb.Output{Format: format.Row, Columns: output},
		State: &State{
			Form: 1, Timed: timed, Fields: columns.Fields(), Results: keyed.ValuesOf(&shape), Formulas: results.Formulas(),
			KeysState: ttl.State(),
		},
		StateKind: Kind,
		Does:      does,
		// With event time, changes wait in the state for the watermark. The operator then stores
		// whole input values, and cannot declare OnlyExpressions.
		OnlyExpressions: !timed, Time: ttl.TimeUse(), Tables: verb.Changes, MakesTable: true, MakesFinal: ttl.Expires(),
		Traits: traits,
		New: func(ctx *verb.Context) (verb.Operator, error) {
			h, err := newHandler(ctx, columns, ttl)
			if err != nil {
				return nil, err
			}
			h.formulas = results.Evaluator()
			h.formulas.Follow(ctx.Frame) // turns their fast path off if that of the operator is off
			// With Merges, only the last result of each key before a barrier is needed; see open.go.
			// With IsDimension, a join downstream awaits the first result of a key, so that one passes.
			if ctx.Merges {
				h.open = newOpenGroups(tables.MergeLimit(h.groups), ctx.IsDimension)
			}
			return keyed.New(ctx, keyed.Options{Ordered: timed, Estimates: ttl.Estimated()}, h)
		},
	}
}

// check reports the functions and options that cannot be used with a table.
func check(c *verb.Compiler, results accumulate.Results) {
	for name, f := range results.Functions {
		switch arg := c.Args.Get("aggregate").Get(name); {
		case f == accumulate.ApproxDistinct:
			c.Errorf(arg, "the input is a table, and %s cannot retract a row that changes; use count_distinct", f)
		case f.Ordered() && !isEdge(f):
			c.Errorf(arg, "the input is a table, whose rows have no order for %s; use collect_sorted, or, %s", f, asStream)
		}
	}
	if emit := c.Args.Get("emit"); emit.Given() && emit.Text != "every_update" {
		c.Errorf(emit, "the input is a table, and its aggregate emits every change; remove emit, or, %s", asStream)
	}
	if arg := c.Args.Get("ttl_time"); arg.Given() {
		c.Errorf(arg, "the input is a table, whose rows become final by event time; remove ttl_time, or, %s", asStream)
	}
}

// State describes the state. The table "groups" has a group for each key. The table "counted" has
// the btrees of each key: those of its counted fields and those of its edges.
type State struct {
	// Form is the version of the stored bytes.
	Form int `json:"form"`
	// Timed is true if changes wait for the watermark.
	Timed  bool              `json:"timed,omitempty"`
	Fields accumulate.Fields `json:"fields"`
	// Results describes the stored result of a group.
	Results keyed.Values `json:"results"`
	// Formulas are the results that are expressions over Fields.
	Formulas []string `json:"formulas,omitempty"`
	expiry.KeysState
}

const groupsTable, countedTable = "groups", "counted"

// Waiting tells whether records wait for the watermark.
func (s *State) Waiting() ordering.Waiting { return ordering.Always.If(s.Timed) }

// Recomputable reports whether the current rows of the table determine the state.
func (s *State) Recomputable() bool { return !hasEdge(s.Fields) }

// hasEdge reports whether a result depends on the order of the changes.
func hasEdge(fields accumulate.Fields) bool {
	return slices.ContainsFunc(fields, func(field accumulate.Field) bool {
		f, _ := accumulate.Parse(field.Function)
		return isEdge(f)
	})
}

// Sorting implements ordering.Sorter. inStep is true because each result has the key and the due
// time of the change that causes it.
func (s *State) Sorting() (sorts, inStep bool) { return s.Timed, true }

// Tables implements verb.State.
func (s *State) Tables() []verb.TableSpec {
	tables := []verb.TableSpec{
		keyed.QueueTable(), {Name: groupsTable, Render: s.render},
		{Name: countedTable, Keys: verb.CompositeKeys, Hidden: true},
	}
	return append(tables, s.ExpiryTables()...)
}

func (s *State) render(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	g, err := readGroup(e.Value)
	if err != nil {
		return verb.Rendered{}, err
	}
	text, err := s.Results.AppendJSON(nil, g.result)
	return verb.Rendered{JSON: text}, err
}

// Compare implements verb.Comparer. It refuses a change of the aggregates, because an old row must
// later be retracted from the same accumulators to which it was added.
func (s *State) Compare(stored verb.State) verb.Comparison {
	was, ok := stored.(*State)
	switch {
	case !ok || was.Form != s.Form:
		return verb.Comparison{Refusal: verb.UnknownFormat}
	case was.Timed != s.Timed:
		return verb.Comparison{Refusal: "its input has gained or lost event time"}
	case s.ExpiryRefusal(was.KeysState) != "":
		return verb.Comparison{Refusal: s.ExpiryRefusal(was.KeysState)}
	case was.Formulas != nil || s.Formulas != nil:
		return s.compareFormulas(was)
	}
	if changed := s.Fields.Changes(was.Fields); changed != "" {
		return verb.Comparison{Refusal: changed + mustRetract}
	}
	return verb.Comparison{}
}

const mustRetract = ", and an aggregate over a table must retract each row as it was added"

// compareFormulas is Compare for states with formulas, whose accumulators may change their names.
func (s *State) compareFormulas(was *State) verb.Comparison {
	same := func(a, b accumulate.Field) bool { return a.SameCall(b) && a.Type == b.Type }
	switch {
	case !slices.EqualFunc(was.Fields, s.Fields, same):
		return verb.Comparison{Refusal: s.Fields.Changes(was.Fields) + mustRetract}
	case !reflect.DeepEqual(was.Results, s.Results):
		return verb.Comparison{
			Refusal: "the names or types of its fields have changed, and its stored rows have the old ones",
		}
	case !slices.EqualFunc(was.Formulas, s.Formulas, expression.SameTokens):
		return verb.Comparison{
			Refusal: "an expression over its aggregates has changed, and its stored rows have the old results",
		}
	}
	return verb.Comparison{}
}

// group is the state of a key. It is stored as the number of rows (varint), the accumulator as
// sized.Append writes it, and the result as the new row of a change. If the group has final
// rows, their number (varint) takes the place of the old row.
type group struct {
	// rows includes the final ones.
	rows, final int64
	accumulator []byte
	// result is the last row that was emitted, or nil.
	result []byte
}

var errCorrupt = step.Fatal(errors.New("a group of an aggregate in the state is corrupt"))

func (g *group) append(dst []byte) []byte {
	var final []byte
	if g.final > 0 {
		final = binary.AppendVarint(make([]byte, 0, binary.MaxVarintLen64), g.final)
	}
	return change.Append(sized.Append(binary.AppendVarint(dst, g.rows), g.accumulator), final, g.result)
}

// readGroup returns a group with views into stored.
func readGroup(stored []byte) (g group, err error) {
	rows, n := binary.Varint(stored)
	if n <= 0 {
		return g, errCorrupt
	}
	accumulator, rest, ok := sized.Cut(stored[n:])
	if !ok {
		return g, errCorrupt
	}
	counted, result, err := change.Rows(rest)
	final, _ := binary.Varint(counted)
	return group{rows, final, accumulator, result}, err
}

// Requote replaces the text of each expression in s. Before an edit is compared, package match uses
// it to give equal expressions of the stored and the new State one spelling, so that a mere
// respelling keeps the state.
func (s *State) Requote(replace func(string) string) {
	s.DeadlineState.Requote(replace)
	s.Fields.Requote(replace)
}

// ListColumnsAs copies Formulas from other. Package match calls it after Requote, for the same
// purpose, if both states compute the same columns.
func (s *State) ListColumnsAs(other verb.State) { s.Formulas = other.(*State).Formulas }
