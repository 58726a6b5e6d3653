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
	// Places and Names replace those of the Spec.
	Places map[string]string
	Names  *scriptnames.Names
	// SameResults is false if a TTL, a time bound or an error can tell the two orders apart.
	SameResults bool
}

// Reordered applies spec.Reordering. ok is false if there is none, or if a program has changed an
// operator of the script.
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
	return spec, ok
}
