package types

import (
	"slices"
	"strings"
)

// Member is a field of a ROW. An ARRAY and a MAP have one member without a name, for their values.
type Member struct {
	Name string
	Type Type
}

// link is a node of the linked list of a type's members. With a slice in its place, == could not
// compare types. The fields are interfaces and not pointers, so that == compares the whole list by
// value. next is a link or nil.
type link struct {
	Member
	next any
	// key is the Type of the keys of a MAP, or nil for STRING. counted is nil unless CountsOf has
	// made the type, which is then a MAP from values to their counts. It is the Type of those values.
	key, counted any
}

// Nest returns an Array, a Map or a Struct.
func Nest(k Kind, members ...Member) Type {
	t := Type{Kind: k}
	for _, m := range slices.Backward(members) {
		t.members = link{Member: m, next: t.members}
	}
	return t
}

// ArrayOf returns the type of an ARRAY.
func ArrayOf(element Type) Type { return Nest(Array, Member{Type: element}) }

// IsNested reports whether t is an ARRAY, a MAP or a ROW with named fields.
func (t Type) IsNested() bool { return t.Kind >= Array && t.Kind <= Struct }

// Members returns a new list of the members of t.
func (t Type) Members() (members []Member) {
	for l, ok := t.members.(link); ok; l, ok = l.next.(link) {
		members = append(members, l.Member)
	}
	return members
}

// Element returns the type of the values of an ARRAY or a MAP.
func (t Type) Element() Type {
	l, _ := t.members.(link)
	return l.Type
}

// Holds reports whether t or one of its members, at any depth, is of kind k.
func (t Type) Holds(k Kind) bool {
	return t.Kind == k || slices.ContainsFunc(t.Members(), func(m Member) bool { return m.Type.Holds(k) })
}

// Written returns t with STRING in place of each temporal type and BYTES, as JSON output has them.
func (t Type) Written() Type {
	if t.IsTemporal() || t.Kind == Bytes {
		return Of(String)
	}
	return t.withMembers(Type.Written)
}

// withMembers returns t with the result of change in place of the type of each member.
func (t Type) withMembers(change func(Type) Type) Type {
	members := t.Members()
	for i, m := range members {
		members[i].Type = change(m.Type)
	}
	if t.Kind == Map {
		return t.withValues(members[0].Type)
	}
	t.members = Nest(t.Kind, members...).members
	return t
}

func (t Type) nestedText() string {
	switch t.Kind {
	case Array:
		return "ARRAY<" + t.Element().String() + ">"
	case Map:
		return "MAP<" + t.Key().String() + ", " + t.Element().String() + ">"
	}
	var fields []string
	for _, m := range t.Members() {
		fields = append(fields, "`"+strings.ReplaceAll(m.Name, "`", "``")+"` "+m.Type.String())
	}
	return "ROW<" + strings.Join(fields, ", ") + ">"
}

// byMember reports whether a and b are of one kind, and each pair of their members fits. For two
// maps, the types of the keys must fit too.
func byMember(a, b Type, fits func(a, b Type) bool) bool {
	return a.Kind == b.Kind &&
		slices.EqualFunc(a.Members(), b.Members(), func(x, y Member) bool { return fits(x.Type, y.Type) }) &&
		(a.Kind != Map || fits(a.Key(), b.Key()))
}

// commonNested returns the type that holds the values of two nested types, and reports whether
// there is one. The fields have the names of a.
func commonNested(a, b Type) (Type, bool) {
	if a.Kind == Map && b.Kind == Map {
		key, keysFit := Common(a.Key(), b.Key())
		value, valuesFit := Common(a.Element(), b.Element())
		return MapOf(key, value), keysFit && valuesFit
	}

	members, i := a.Members(), 0
	ok := byMember(a, b, func(x, y Type) (ok bool) {
		members[i].Type, ok = Common(x, y)
		i++
		return ok
	})
	return Nest(a.Kind, members...), ok
}
