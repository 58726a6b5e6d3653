package scalar

import (
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/topology/row"
)

// A time is stored as text, in a form that depends on its type, such as 2026-01-02 or
// 2026-01-02T00:00:00.000Z. Comparing two texts of one form gives the same result as comparing their
// times. For texts of different forms it does not, so this file tracks whether all values of a type
// have one form.

// IsTime reports whether t is a timestamp or a date, or a string with times of several forms.
func IsTime(t *Type) bool { return t != nil && (t.Mixed || layout(t) != "") }

// layout returns the form of a date or timestamp type as a layout for time.Format, and "" for any
// other type.
func layout(t *Type) string {
	const seconds = "2006-01-02T15:04:05."
	switch {
	case t == nil:
	case t.Kind == schema.Date:
		return time.DateOnly
	case t.Zoned: // a string that holds Debezium's ZonedTimestamp
		return seconds + strings.Repeat("0", logical.ZonedScale) + "Z"
	case t.Kind == schema.Timestamp:
		return seconds + strings.Repeat("0", t.Scale) + "Z"
	case t.Kind == schema.LocalTimestamp:
		return seconds + strings.Repeat("0", t.Scale)
	}
	return ""
}

// eitherTime returns a type that has the values of both a and b, of which at least one is a time.
// Unless both have the same form, the result is a string that is marked as Mixed.
func eitherTime(a, b *Type) *Type {
	t := &Type{Kind: schema.String, Mixed: true}
	if layout(a) == layout(b) && layout(a) != "" {
		t = new(*a)
	}
	t.Declared = DeclaredTimes(a, b)
	return t
}

// DeclaredTimes returns the source fields, as SOURCE.FIELD, from which the times in types and in
// their members come. It has only the fields that their sources declare as times, and is sorted.
func DeclaredTimes(types ...*Type) (fields []string) {
	for _, t := range types {
		if t == nil {
			continue
		}
		fields = append(append(fields, t.Declared...), DeclaredTimes(t.Element)...)
		for _, f := range t.Fields {
			fields = append(fields, DeclaredTimes(f.Type)...)
		}
	}
	slices.Sort(fields)
	return slices.Compact(fields)
}

// TimeAmong returns a type for the values of all nodes if one of them is a time, and otherwise nil.
func (r Record) TimeAmong(nodes ...Node) *Type { return timeAmong(nodes, r.selectedAll(nodes)) }

// timeAmong implements TimeAmong. types has the type of each node. A literal affects the result
// only if it is a time in another form, such as a date beside a timestamp.
func timeAmong(nodes []Node, types []*Type) *Type {
	first := slices.IndexFunc(types, IsTime)
	if first < 0 {
		return nil
	}
	t := types[first]
	for i, n := range nodes {
		if literal, ok := n.(Const); !ok || otherForm(literal, t) {
			t = eitherTime(t, types[i])
		}
	}
	return t
}

// otherForm reports whether a literal is a time that t would write differently.
func otherForm(literal Const, t *Type) bool {
	at, _, ok := timetext.Parse(literal.Text)
	return ok && literal.Type == row.String && at.UTC().Format(layout(t)) != literal.Text
}
