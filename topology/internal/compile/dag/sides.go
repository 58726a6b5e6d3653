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
// ../doc.go defines "stage".

// SideNode is one input of an operator with two.
type SideNode struct {
	From []string
	// Shape is that of the records before the step of the side.
	Shape format.Shape
	// Key is nil if the records keep their key. Scope is that of Key, or an empty one.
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

// InputsOf returns the names of the streams that an operator of a pipeline file reads. Those are
// From, and the value of the option that the verb names in Second, such as join.with.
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
// "value". edit.Describe adds what verbs such as set have done to them.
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

// BuildSide returns the builder of the step through which the stream called input enters o.
func (o *OperatorNode) BuildSide(side int, input string) func(OperatorContext) (Operator, error) {
	return func(ctx OperatorContext) (Operator, error) {
		return o.Compiled.TwoInputs.NewSide(ctx.verbContext(o.Verb, nil, NewFrame(o.Sides[side].Scope, ctx)), side, input)
	}
}

// MergesOnArrival reports whether the stage Merge, which follows a foreign-key join, has event time
// and does not sort. It usually does as the join does. A lookup never sorts, so there it does as
// the stage Rows does.
func (o *OperatorNode) MergesOnArrival() bool {
	return o.Pace.Immediate || o.looksUp() && o.Pace.ImmediateRows
}
