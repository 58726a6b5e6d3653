package steps

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
)

// An edit from TIMESTAMP(3) to TIMESTAMP(6) changes the type in each expression that reads the
// column. Event time counts milliseconds, so a verb that sorts also gains the column as its first
// tie-breaker, in the option then_by. The restore can convert stored records for that edit. This
// file removes those differences from a step, so that a comparison finds only the other ones.

// TiePath returns the path of the option that sorts the records of one millisecond.
func (s *Step) TiePath() string { return string(s.Kind) + ".then_by" }

// Ties splits the option then_by, which lists the tie-breakers. time names its first entry, if that
// is an ascending timestamp column with more than three fractional digits (Fine). rest has the
// other entries. Without such a column, time is "" and rest has all entries.
func (s *Step) Ties() (time string, rest []Value) {
	entries := s.Option(s.TiePath()).Values
	if len(entries) == 0 {
		return "", nil
	}

	t := entries[0].Tree
	// "ts asc" is stored as a nameless call of a prefix, the expression and a suffix.
	if t.Op == Call && t.Name == "" && strings.TrimSpace(t.Arg(2).Name) == "asc" {
		t = t.Arg(1)
	}
	if t.Op != Field || !t.SQLType().Fine {
		return "", entries
	}
	return t.Name, entries[1:]
}

// WithoutDigits returns a copy of s whose options and columns are the same for all precisions of timestamps.
//
// The columns CAST(ts AS TIMESTAMP(3)) and CAST(ts AS TIMESTAMP(6)) both become ts, and then_by
// loses a leading time column with more than three digits.
func (s *Step) WithoutDigits() *Step {
	plain := *s
	plain.Columns, plain.Options = withoutDigits(s.Columns), nil
	for _, o := range s.Options {
		if o.Path == s.TiePath() {
			_, o.Values = s.Ties()
			if len(o.Values) == 0 {
				continue
			}
		}
		o.Values = withoutDigits(o.Values)
		plain.Options = append(plain.Options, o)
	}
	return &plain
}

// withoutDigits returns copies of values without the precisions of timestamps. It also clears
// Value.Type for a timestamp, because that depends on the precision: a timestamp with more than
// three fractional digits is stored as text, and any other as an integer.
func withoutDigits(values []Value) []Value {
	values = slices.Clone(values)
	for i, v := range values {
		values[i].Tree = v.Tree.withoutDigits()
		if v.Tree.SQLType().IsTimestamp() {
			values[i].Type = ""
		}
	}
	return values
}

// withoutDigits removes the precisions from t. A cast to fewer than three digits stays, because it
// changes the milliseconds.
func (t Tree) withoutDigits() Tree {
	result := t.SQLType()
	switch {
	// The node keeps its type if it is no timestamp, or if it is a cast that cuts milliseconds off.
	// A cast from a date does not count as such, because a date has no milliseconds.
	case !result.IsTimestamp(), t.Op == Cast && result.Precision < 3 && t.Arg(0).SQLType().Kind != types.Date:
	// The cast changes only the precision.
	case t.Op == Cast && t.Arg(0).SQLType().Kind == result.Kind:
		return t.Arg(0).withoutDigits()
	default:
		t.Type = types.Of(result.Kind).String()
	}

	t.Args = slices.Clone(t.Args)
	for i, arg := range t.Args {
		// If one operand of a comparison has more than three digits, the binder casts the other to
		// a common type, even from TIMESTAMP to TIMESTAMP_LTZ. It adds no cast if both are in
		// milliseconds. Remove the cast, so that the two forms are equal.
		if result.Kind == types.Boolean && arg.castsTime() {
			arg = arg.Arg(0)
		}
		t.Args[i] = arg.withoutDigits()
	}
	return t
}

// castsTime reports whether t is a cast between timestamps of any kind that keeps the milliseconds.
func (t Tree) castsTime() bool {
	return t.Op == Cast && t.SQLType().IsTimestamp() && t.SQLType().Precision >= 3 && t.Arg(0).SQLType().IsTimestamp()
}

// FormerTime finds the old name of a timestamp column that an edit has both renamed and given
// another precision. was is the stored step, and s is the new one. If was has a = CAST(ts AS
// TIMESTAMP(3)), and s has b = CAST(ts AS TIMESTAMP(6)) instead, the column b gives "a".
//
// If several stored columns have that time, only the one with the most digits counts. The result is
// "" if there is none, if it has the same type, or if s still has it.
func (s *Step) FormerTime(was *Step, column string) string {
	is := s.Column(column).Tree
	if was.Column(column).Given() || !is.SQLType().IsTimestamp() {
		return ""
	}

	var finest Value
	for _, c := range was.Columns {
		finer := !finest.Given() || c.Tree.SQLType().KeptDigits() > finest.Tree.SQLType().KeptDigits()
		if finer && c.Tree.withoutDigits().Equal(is.withoutDigits()) {
			finest = c
		}
	}
	if finest.Tree.Type == is.Type || s.Column(finest.Name).Given() {
		return ""
	}
	return finest.Name
}
