package dag

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/eval/edit"
	"github.com/weirstream/weir/topology/verb"
)

// A join has two inputs, called sides. In
//
//	{from: orders, key: shop, join: {with: shops, select: {city: right.city}}}
//
// orders is the left side and gets the key shop. shops is the right side and keeps its key. Each
// side has a step of its own, which sets the key and marks the record with its side.
//
// This file also derives the meanings of a join's expressions. A meaning is a text that says what
// an expression computes from the fields of the sources. If an operator upstream has set city to
// upper(town), the meaning of right.city mentions upper(town). Checkpoints store these texts, so an
// edit of that operator shows as a change of the join too.

// SideNode is one input of an operator with two.
type SideNode struct {
	// From names the streams that make up the input.
	From []string
	// Shape has the format, the columns and the key of the records as they reach the side.
	Shape format.Shape
	// Key computes the key by which the side is joined. It is nil if the records keep their key.
	// Scope is the scope in which that expression was compiled, or an empty one.
	Key   *KeyChange
	Scope *expression.Scope
}

// SideNames are the names that expressions use for the two inputs of a verb.
var SideNames = [2]string{"left", "right"}

// Describe returns the side as its verb sees it.
func (s *SideNode) Describe() verb.Side {
	side := verb.Side{Name: strings.Join(s.From, ", "), Shape: s.Shape}
	if s.Key != nil {
		side.Key = s.Key.Program
	}
	return side
}

// KeyMeans returns the meaning of the key by which the side is joined.
func (s *SideNode) KeyMeans() string {
	if s.Key == nil {
		return Meaning(&s.Shape, RecordKey)
	}
	return MeaningOf(&s.Shape, s.Key.Program)
}

// InputsOf returns the names of all streams that an operator of a pipeline file reads: those under
// from, and the second input of a verb that has one, such as join.with.
func (r *Registry) InputsOf(o written.OperatorSpec) []string {
	names := slices.Clone(o.From)
	for _, a := range o.Args {
		if v := r.Find(a.Name); v != nil && v.Second != nil && a.Get(v.Second.Name).Text != "" {
			names = append(names, a.Get(v.Second.Name).Text)
		}
	}
	return names
}

// sidesMeaning returns the meaning of an expression of a join. A name such as right.city gets the
// meaning that city has in that side.
func (o *OperatorNode) sidesMeaning(p *expression.Program) string {
	both := format.Shape{Made: map[string]string{RecordKey: Meaning(&o.In, RecordKey)}}
	for _, name := range p.Names() {
		if side, field := expression.SideOf(name); side >= 0 {
			both.Made[name] = SideNames[side] + "." + o.Sides[side].fieldMeans(field)
		}
	}
	return MeaningOf(&both, p)
}

// fieldMeans returns the meaning of a field of the side, or of all fields if field is "" or
// "value". It includes what verbs such as set have done to them.
func (s *SideNode) fieldMeans(field string) string {
	if field != "" && field != WholeValue {
		return Meaning(&s.Shape, field) + edit.Describe(s.Shape.Made, []string{field})
	}
	means := Meaning(&s.Shape, WholeValue) + edit.Describe(s.Shape.Made, nil)
	if s.Shape.Format == format.Row {
		for _, c := range s.Shape.Fields.Columns {
			means += "; " + c.Name + " = " + Meaning(&s.Shape, c.Name)
		}
	}
	return means
}

// BuildSide returns a function that creates the step of one side, for the stream called input. Each
// subtask calls that function.
func (o *OperatorNode) BuildSide(side int, input string) func(OperatorContext) (verb.Operator, error) {
	return func(ctx OperatorContext) (verb.Operator, error) {
		return o.Compiled.TwoInputs.NewSide(ctx.verbContext(o.Verb, nil, NewFrame(o.Sides[side].Scope, ctx)), side, input)
	}
}

// MergesOnArrival reports whether the stage Merge takes records with event time as they arrive,
// without sorting them. That stage follows a foreign-key join, and unites the results for the old
// and the new foreign key of a row.
//
// The stage does not sort if the join has been told not to (Pace.Immediate). A lookup never sorts
// anyway, so for a lookup a second flag counts too: Merge does not sort if the stage Rows, which
// stores the results, does not (Pace.ImmediateRows).
func (o *OperatorNode) MergesOnArrival() bool {
	return o.Pace.Immediate || o.looksUp() && o.Pace.ImmediateRows
}
