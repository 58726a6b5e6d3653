package diff

import (
	"cmp"
	"fmt"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// State is found by its key, so it is useless once the same record gets another key. That can
// happen in three ways:
//
//   - The expression changes: "key: shop" becomes "key: city".
//   - Its meaning changes: a map upstream now computes the field shop in another way.
//   - The format of a source changes: "key: value" now reads the same bytes as a number.
//
// Package migrate/match runs first, and has removed the differences that are only spelling.

// KeyComparison tells whether an operator computes the keys that its stored state has.
type KeyComparison struct {
	// Differ is true if the keys are computed in another way.
	Differ bool
	// Reformatted explains why the same computation gives other keys, such as a changed format of a
	// source. It is empty if no such cause was found.
	Reformatted string
}

// CompareKeys compares the keys of is, an operator of now, with those of was, which may be nil. Key
// is the key expression, and KeyMeans is its meaning in terms of source fields. Older plans lack
// KeyMeans. An added or removed input changes that text, but not the keys of the other inputs, so
// it is no difference.
func CompareKeys(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) KeyComparison {
	if was == nil {
		return KeyComparison{}
	}
	k := KeyComparison{Reformatted: reformatted(before, now, is)}
	if k.Reformatted == "" && unlistedColumnsChanged(before, now, was, is) {
		k.Reformatted = "the steps that compute the columns of value[...] have changed"
	}
	switch {
	case was.Key != is.Key:
		k.Differ = true
	case was.KeyMeans != "" && was.KeyMeans != is.KeyMeans:
		k.Differ = !addsInput(before, now, was, is) && !addsInput(now, before, is, was)
	}
	return k
}

// addsInput reports whether b, an operator of the plan large, has a further input compared with a,
// an operator of the plan small, while the common inputs keep their keys.
//
// KeyMeans joins the keys of the inputs with the separator dag.OrElse. A single key expression can
// contain that text too, and would look like two inputs. A longer list is therefore evidence only
// if the graph shows that an input was added and that no other has changed.
//
// For example, take an aggregate with the key k, whose only input is "map: {k: x}". Its KeyMeans is
// "x". With "map: {k: y}" as a second input, KeyMeans is "x or y", but the stored keys stay valid.
func addsInput(small, large *blueprint.Blueprint, a, b *blueprint.OperatorBlueprint) bool {
	return GainsInput(small, large, a, b) && dag.AmongMeanings(a.KeyMeans, b.KeyMeans)
}

// GainsInput reports whether b, an operator of the plan large, has all inputs of a, an operator of
// the plan small, and at least one more.
func GainsInput(small, large *blueprint.Blueprint, a, b *blueprint.OperatorBlueprint) bool {
	forward, back := Paths{From: small, To: large}, Paths{From: large, To: small}
	return forward.SameInputs(a.From, b.From) && !back.SameInputs(b.From, a.From)
}

// unlistedColumnsChanged reports whether the key of is picks a column by a computed name, as in
// value[kind], and the steps upstream have changed. KeyMeans cannot list the formula of such a
// column, so it would hide the change.
func unlistedColumnsChanged(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) bool {
	if !dag.Mentions(is.KeyMeans, now.ColumnPickers()) {
		return false
	}
	a, b := before.Operator(stepname.Owner(was.Name)), now.Operator(stepname.Owner(is.Name))
	// A filter changes no column, so SkipSelections ignores it.
	contents := Paths{From: before, To: now, SkipSelections: true}
	return a != nil && b != nil && !contents.SameInputs(a.From, b.From)
}

// reformatted returns a reason such as "the format of orders was string and is now json", if the
// key of o reads the value of a source whose format has changed. Otherwise it returns "". The
// formats raw and string count as one.
func reformatted(before, now *blueprint.Blueprint, o *blueprint.OperatorBlueprint) string {
	bytes := func(f string) bool { return f == format.Raw.String() || f == format.String.String() }
	for _, was := range before.Sources {
		is := now.Source(was.Name)
		// Skip a source that is removed, that gives the same values as before, or that does not
		// feed o.
		if is == nil || was.Format == is.Format || bytes(was.Format) && bytes(is.Format) ||
			!now.Reaches(is.Name, o.From) {
			continue
		}
		// Between two formats with fields, a field such as value.id stays the same, so only a use of
		// the whole value counts. Raw and string values have no fields. If either format is one of
		// those, a part such as value[0:2] changes too, so any use of the value counts.
		if dag.ReadsValue(cmp.Or(o.KeyMeans, o.Key), bytes(was.Format) || bytes(is.Format)) {
			return fmt.Sprintf("the format of %s was %s and is now %s", is.Name, was.Format, is.Format)
		}
	}
	return ""
}
