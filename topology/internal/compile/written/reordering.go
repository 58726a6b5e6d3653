package written

import (
	"reflect"
	"slices"

	"github.com/weirstream/weir/internal/report/scriptnames"
)

// Reordering has the operators of a script whose comma joins follow their equalities.
type Reordering struct {
	// Written has the operators of the script as it is written, and Operators replaces them.
	Written, Operators []OperatorSpec
	// Sinks replaces WrittenSinks, element by element.
	WrittenSinks, Sinks []SinkSpec
	// Places and Names replace those of the Spec.
	Places map[string]string
	Names  *scriptnames.Names
	// Preferred is true if this order saves work, and no row, key or error can tell it from the written one.
	Preferred bool
	// RulesOutEdits is true if only the written order can follow some edit of an equality.
	RulesOutEdits bool
}

// Reordered applies spec.Reordering. ok is false if there is none, or if a program has changed an
// operator of the script, or the input or the key of a sink.
func Reordered(spec Spec) (_ Spec, ok bool) {
	r := spec.Reordering
	if r == nil {
		return spec, false
	}

	others := slices.DeleteFunc(slices.Clone(spec.Operators), func(o OperatorSpec) bool {
		return slices.ContainsFunc(r.Written, func(w OperatorSpec) bool { return reflect.DeepEqual(w, o) })
	})
	ok = len(others)+len(r.Written) == len(spec.Operators)
	spec.Operators = slices.Concat(others, r.Operators)
	spec.Places, spec.Names, spec.Reordering = r.Places, r.Names, nil
	spec.Sinks, spec.InMillis = slices.Clone(spec.Sinks), nil
	return spec, ok && r.rewire(spec.Sinks)
}

// rewire connects sinks to the reordered operators, and reports whether all were as written.
func (r *Reordering) rewire(sinks []SinkSpec) bool {
	for i, was := range r.WrittenSinks {
		at := slices.IndexFunc(sinks, func(s SinkSpec) bool {
			return s.Name == was.Name && s.Key == was.Key && slices.Equal(s.From, was.From)
		})
		if at < 0 {
			return false
		}
		sinks[at].From, sinks[at].Key = r.Sinks[i].From, r.Sinks[i].Key
	}
	return true
}
