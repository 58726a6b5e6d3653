package accumulate

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/verb"
)

// An edit may rename, add or remove the aggregates of an operator that already has state. This file
// decides which stored accumulator each new field continues, and describes the result for weir
// plan.
//
// A call is a function with its arguments, such as sum(amount). A formula computes a field from
// calls, such as sum(amount) / count(). Only its calls have accumulators. Each of them is a Field,
// whose UsedBy names the output fields whose formulas use it.

// Match returns, for each field, the index of the stored field whose accumulator it would continue,
// or -1. Fields match by their call, and else by name. A new field that repeats the call of an
// unchanged field starts empty, unless a formula uses it. Several fields may continue one stored
// field.
func (fs Fields) Match(stored Fields) (sources []int) {
	for _, is := range fs {
		sources = append(sources, fs.source(is, stored))
	}
	return sources
}

// source returns the index of the stored field whose state the given new field continues, or -1. It
// tries the rules in their order. If none applies, the name alone decides.
func (fs Fields) source(is Field, stored Fields) int {
	for _, matches := range []func(was Field) bool{
		// The field is unchanged.
		func(was Field) bool { return was.Name == is.Name && was.SameCall(is) },
		func(was Field) bool {
			// The stored call was part of a formula. The new one is part of a formula too, or it is
			// a plain field and no new field has the stored name.
			return was.UsedBy != "" && (is.UsedBy != "" || fs.Index(was.Name) < 0) && was.SameCall(is)
		},
		// A field that was one call has become a formula over that call.
		func(was Field) bool { return was.Name == is.UsedBy && was.SameCall(is) },
		// A formula may use any stored accumulator with its call.
		func(was Field) bool { return is.UsedBy != "" && was.SameCall(is) },
		// The field was renamed: no new field has both the stored name and the call.
		func(was Field) bool { return was.SameCall(is) && !fs.has(was) },
		// The edit has changed both the name and the argument, and package migrate has paired the
		// two fields nevertheless.
		func(was Field) bool { return was.Successor != "" && was.Successor == is.Name },
	} {
		if i := slices.IndexFunc(stored, matches); i >= 0 {
			return i
		}
	}
	return stored.Index(is.Name)
}

// has reports whether a field has the name and the call of f.
func (fs Fields) has(f Field) bool {
	i := fs.Index(f.Name)
	return i >= 0 && fs[i].SameCall(f)
}

// Index returns the index of the field called name, or -1.
func (fs Fields) Index(name string) int {
	return slices.IndexFunc(fs, func(f Field) bool { return f.Name == name })
}

// SameCall reports whether two fields have the same function and arguments. Their types may differ.
func (f Field) SameCall(g Field) bool {
	return f.Function == g.Function && f.Parameter == g.Parameter && expression.SameSyntax(f.Argument)(g.Argument)
}

// FormulaChanges returns the lines of a plan for the calls of formulas that start empty, and for
// the fields that continue one of another name. sources is the result of Match.
func (fs Fields) FormulaChanges(stored Fields, sources []int) (changes []verb.FieldChange) {
	for i, is := range fs {
		switch {
		case sources[i] < 0 && is.UsedBy != "":
			reason := fmt.Sprintf("its call %s covers only the records from now on, "+
				"while calls that were stored also cover the earlier ones", is)
			changes = append(changes, verb.FieldChange{Field: is.UsedBy, Fate: verb.New, Reason: reason})
		case sources[i] >= 0 && stored[sources[i]].Name != is.Name:
			reason := "it continues the state of " + stored[sources[i]].Name
			changes = append(changes, verb.FieldChange{Field: is.Name, Fate: verb.Kept, Reason: reason})
		}
	}
	return changes
}

// Dropped returns the reason why the state of a stored field is dropped.
func (f Field) Dropped() string {
	if f.UsedBy != "" {
		return fmt.Sprintf("the aggregate no longer has the call %s, which was used by %s", f, f.UsedBy)
	}
	return fmt.Sprintf("the aggregate no longer has this field; it was %s", f)
}

// Requote replaces the text of each argument by the result of replace. The comparison of plans uses
// it to give equivalent expressions the same spelling, so that they match.
func (fs Fields) Requote(replace func(string) string) {
	for i := range fs {
		fs[i].Argument = replace(fs[i].Argument)
	}
}
