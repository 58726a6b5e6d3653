// Package unique describes the unique key of a table, and decides which values determine a row. SQL's
// checker asks it about joins and primary keys, and the compiler about the keys of sinks.
package unique

import (
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
)

// Key describes a unique key, or a part of one: a member of a struct or an element of a list. The
// zero value is a key about which nothing is known.
type Key struct {
	Type types.Type
	// IsColumn is true for a column of a source's primary_key. Such a column is taken to have
	// whichever type a query reads it as, so reading it never counts as a lossy conversion.
	IsColumn bool
	// Parts has the members by name, or the elements by their position from 1. It is nil if they are
	// unknown, and empty for a constant.
	Parts map[string]Key
}

// List returns the key that consists of elements. Without any, the table has at most one row.
func List(elements ...Key) Key {
	k := Key{Parts: map[string]Key{}}
	for i, element := range elements {
		k.Parts[strconv.Itoa(i+1)] = element
	}
	return k
}

// OfType returns the key whose values have the type t.
func OfType(t types.Type) Key {
	k := Key{Type: t}
	if t.Kind == types.Struct {
		k.Parts = map[string]Key{}
		for _, m := range t.Members() {
			k.Parts[m.Name] = OfType(m.Type)
		}
	}
	return k
}

// Read is a value that a key determines: one of its parts, perhaps in another type.
type Read struct {
	// Path leads to the part. It is empty for the whole key.
	Path []string
	// As is the type to which the part is converted. The zero value leaves the part as it is.
	As types.Type
}

// Verdict tells whether some values keep the rows of a table apart. A greater verdict is safer.
type Verdict uint8

// The verdicts.
const (
	// Merges means that the values leave out or shorten a part of the key.
	Merges Verdict = iota
	// Unknown means that the answer depends on parts or types that nothing declares.
	Unknown
	// Distinct means that different keys give different values.
	Distinct
)

// Judge tells whether two rows with different keys k always differ in one of reads. That is so if
// one read keeps the whole key, or if every part of the key is determined in turn. For the key
// {region, id}, reading both members gives Distinct, and reading only id gives Merges.
func (k Key) Judge(reads ...Read) Verdict {
	verdict := Merges
	byPart := map[string][]Read{}
	for _, read := range reads {
		if len(read.Path) == 0 {
			verdict = max(verdict, k.readAs(read.As))
			continue
		}
		name := read.Path[0]
		byPart[name] = append(byPart[name], Read{read.Path[1:], read.As})
	}

	if k.Parts == nil {
		// The reads take parts of a key whose parts are unknown, so they may or may not cover it.
		if len(byPart) > 0 {
			return max(verdict, Unknown)
		}
		return verdict
	}

	worstPart := Distinct
	for name, part := range k.Parts {
		worstPart = min(worstPart, part.Judge(byPart[name]...))
	}
	return max(verdict, worstPart)
}

// readAs judges a read of the whole of k that converts it to t. If t has the kind Invalid, the
// read converts nothing. If k.Type has that kind, the type of the key is unknown.
func (k Key) readAs(t types.Type) Verdict {
	switch {
	case k.IsColumn, t.Kind == types.Invalid, KeepsApart(k.Type, t):
		return Distinct
	case k.Type.Kind != types.Invalid:
		return Merges
	// The key's type is unknown. Reading it as an integer still merges no keys, because a value with
	// a fraction causes an error instead of being rounded.
	case t.IsInteger():
		return Distinct
	}
	return Unknown
}

// KeepsApart reports whether a conversion gives different results for different values. That holds
// for the text of anything but bytes, between integer types, and for a lossless assignment.
func KeepsApart(from, to types.Type) bool {
	return to.Kind == types.String && from.Kind != types.Bytes || from.IsInteger() && to.IsInteger() ||
		types.Assignable(from, to) && types.Lossless(from, to)
}
