package types

import "slices"

// MapOf returns the type of a MAP. key is scalar.
func MapOf(key, value Type) Type {
	l := link{Member: Member{Type: value}}
	// A link is a node of the list of a type's members. Its key stays nil for STRING, so that the
	// result is == to the same MAP from Nest.
	if key.Kind != String {
		l.key = key
	}
	return Type{Kind: Map, members: l}
}

// Key returns the type of the keys of a MAP.
func (t Type) Key() Type {
	l, _ := t.members.(link)
	if key, ok := l.key.(Type); ok {
		return key
	}
	return Of(String)
}

// HasTypedKeys reports whether t is a MAP whose keys are not strings.
func (t Type) HasTypedKeys() bool { return t.Key().Kind != String }

// withValues returns the MAP t with another type of values.
func (t Type) withValues(value Type) Type {
	l, _ := t.members.(link)
	l.Type = value
	t.members = l
	return t
}

// CountsOf returns the type of COLLECT, which is a MAP<STRING, INT> in scripts and stored plans.
// It remembers the type of the collected values for UNNEST.
func CountsOf(value Type) Type {
	return Type{Kind: Map, members: link{Member: Member{Type: Of(Int)}, counted: value}}
}

// Counted returns the type whose values t counts. It reports false unless CountsOf has made t.
func (t Type) Counted() (Type, bool) {
	l, _ := t.members.(link)
	value, ok := l.counted.(Type)
	return value, ok
}

// Same reports whether a and b are equal, at any depth, apart from the type that CountsOf
// remembers, and from Numeric. So the result of COLLECT and a declared MAP<STRING, INT> are the Same,
// although they differ for the operator ==.
func Same(a, b Type) bool {
	sameMember := func(x, y Member) bool { return x.Name == y.Name && Same(x.Type, y.Type) }
	return a == b || a.Kind == Variant && b.Kind == Variant ||
		a.IsNested() && a.Kind == b.Kind && a.Key() == b.Key() && slices.EqualFunc(a.Members(), b.Members(), sameMember)
}
