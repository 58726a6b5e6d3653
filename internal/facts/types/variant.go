package types

import (
	"fmt"
	"slices"
)

// IsComposite reports whether a value of type t can have parts: t is nested, or a VARIANT.
func (t Type) IsComposite() bool { return t.IsNested() || t.Kind == Variant }

// CheckComparable fails if t has a VARIANT at any depth. Such a value has neither an equality nor an
// order, because it keeps the spelling of its JSON: 1.5 and 1.50 would be two keys.
func (t Type) CheckComparable() error {
	if !t.Holds(Variant) {
		return nil
	}
	return fmt.Errorf("a value of type %s cannot be compared, sorted, grouped or part of a key; "+
		"convert it first, as in CAST(v['id'] AS STRING) or JSON_STRING(v)", t)
}

// IsJSON reports whether JSON has a form of its own for every value of t, so that CAST converts
// between t and VARIANT. JSON has none for times, intervals, bytes and keys that are not strings.
func (t Type) IsJSON() bool {
	if t.IsNested() {
		return !t.HasTypedKeys() && !slices.ContainsFunc(t.Members(), func(m Member) bool { return !m.Type.IsJSON() })
	}
	return t.IsNumber() || t.Kind == Boolean || t.Kind == String || t.Kind == Variant
}

// WithDoubles returns t with DOUBLE in place of each Numeric VARIANT.
func (t Type) WithDoubles() Type {
	if t.Numeric {
		return Of(Double)
	}
	return t.withMembers(Type.WithDoubles)
}
