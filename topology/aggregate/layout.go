package aggregate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/row"
)

// Layout describes the state of an aggregate. It is part of checkpoints and savepoints. The entry of
// a key in table "values" has these parts:
//
//   - With Life, an expiry.Use. Forms 1 and 2 have one time of 8 bytes instead.
//   - With Time, the timestamp of the last record (8 bytes, big endian).
//   - With Time and a Life that runs by event time, a byte that is 1 while the row waits for a
//     checkpoint.
//   - An accumulator of package accumulate. former.go describes what forms 1 and 2 have instead.
//
// seen.go describes the tables of distinct values.
type Layout struct {
	// Form is the version of all this. The operator runs on form 3, and a restore converts the others.
	Form int `json:"form"`
	// Time is true with emit: on_checkpoint. The row of a key is then emitted later than its last
	// record, so the entry stores that record's timestamp.
	Time bool `json:"time,omitempty"`
	// Life is the state TTL, or nil for none.
	Life   *Lifetime `json:"life,omitempty"`
	Fields []Field   `json:"fields"`
	// Shared is true if the distinct fields have one table.
	Shared bool `json:"shared,omitempty"`
	// Final is true if each key has a timer that makes its row final.
	Final bool `json:"final,omitempty"`
	// DeadlineState has the option final_at, which gives each key a fixed end. That is stored as a
	// TTL of one millisecond in Life, and each entry counts as last used one millisecond before its
	// end.
	expiry.DeadlineState
}

// Form 1 is the oldest that a restore accepts. Form 2 differs from it only in that its distinct
// fields share one table, as with Layout.Shared. Form 3 is the one that the operator writes.
const firstForm, secondForm, thirdForm = 1, 2, 3

func (l *Layout) hasKnownForm() bool { return l.Form >= firstForm && l.Form <= thirdForm }

// Field is one column of an aggregate.
type Field struct {
	Name     string `json:"name"`
	Function string `json:"function"`
	// Argument is the expression, "" for count(); Type is its type.
	Argument string `json:"argument,omitempty"`
	Type     string `json:"type,omitempty"`
	// Parameter is the number after the argument of percentile and collect.
	Parameter string `json:"parameter,omitempty"`
	// Exact is true for a percentile that never rounds, and for a list of all values.
	Exact bool `json:"exact,omitempty"`
	// UsedBy lists the fields that use the result in an expression, such as sum(amount) / count().
	UsedBy string `json:"used_by,omitempty"`
	// Successor is set on a stored field if an edit has changed both its name and its argument. It
	// names the new field that takes over its accumulator. Only the comparison of two plans sets
	// it.
	Successor string `json:"successor,omitempty"`
}

// String is the field as in a pipeline file.
func (f Field) String() string { return accumulate.Field(f).String() }

func (f Field) isDistinct() bool { return accumulate.Field(f).Distinct() }

func (f Field) isDecimal() bool { return f.Type == row.Decimal.String() }

// NewLayout returns a layout of form 3 that has no fields yet. onCheckpoint stands for emit:
// on_checkpoint, and life is nil without a TTL.
func NewLayout(onCheckpoint bool, life *Lifetime) *Layout {
	return &Layout{Form: thirdForm, Time: onCheckpoint, Life: life}
}

// shared returns the fields as package accumulate has them.
func (l *Layout) shared() (fields accumulate.Fields) {
	for _, f := range l.Fields {
		fields = append(fields, accumulate.Field(f))
	}
	return fields
}

// Bytes returns a signature of the binary layout. Layouts with the same signature can read each
// other's state.
func (l *Layout) Bytes() string { return l.contents() + l.encoding() }

// encoding returns the part of the signature that depends on the form. An entry that has only
// counts and no TTL has the same bytes in all forms, so it needs no conversion, and its form is
// left out.
func (l *Layout) encoding() (signature string) {
	onlyCounts := !slices.ContainsFunc(l.Fields, func(f Field) bool {
		function, _ := Parse(f.Function)
		return !function.counts()
	})
	if l.Form == thirdForm && (l.Life != nil || !onlyCounts) {
		signature = ";form 3"
	}
	if l.sharesSeen() {
		signature += ";shared"
	}
	return signature
}

// contents is the part of Bytes that the pipeline determines.
func (l *Layout) contents() string {
	var b strings.Builder
	for _, f := range l.Fields {
		fmt.Fprintf(&b, "%s=%s;", f.Name, f.Function)
		if f.isDecimal() {
			b.WriteString("decimal;")
		}
	}
	if l.Time {
		b.WriteString("time;")
	}
	if l.Life != nil {
		fmt.Fprintf(&b, "life by %s", l.Life.By)
	}
	if l.Final {
		b.WriteString(";timers")
	}
	return b.String()
}

// Requote replaces the text of each expression in the layout by the result of replace. Weir's
// compiler uses it to give equivalent expressions of two plans the same spelling.
func (l *Layout) Requote(replace func(string) string) {
	l.DeadlineState.Requote(replace)
	for i := range l.Fields {
		l.Fields[i].Argument = replace(l.Fields[i].Argument)
	}
}
