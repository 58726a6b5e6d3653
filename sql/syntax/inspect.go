package syntax

import (
	"slices"
	"strings"
)

// IsCallOf reports whether e is a call of the named function or operator.
func IsCallOf(e *Expr, name string) bool { return e.Kind == Call && e.Text == name }

// IsColumnName reports whether e names a column.
func IsColumnName(e *Expr) bool { return e.Kind == Column }

// IsSubquery reports whether e is a subquery.
func IsSubquery(e *Expr) bool { return e.Kind == Subquery }

// IsWindowFunction reports whether e is a call with OVER.
func IsWindowFunction(e *Expr) bool { return e.Over != nil || e.Frame != nil }

// WindowCall returns the window of a call such as TUMBLE(time, size) or HOP_END(time, slide, size).
// bound is the suffix of the function's name: "END" for HOP_END, and "" for TUMBLE. WindowCall
// returns nil for other expressions.
func WindowCall(e *Expr) (call *Window, bound string) {
	kind, bound, _ := strings.Cut(e.Text, "_")
	if e.Kind != Call || len(e.Args) < 2 || !slices.Contains([]string{"TUMBLE", "HOP", "SESSION"}, kind) ||
		!slices.Contains([]string{"", "START", "END", "ROWTIME", "PROCTIME"}, bound) {
		return nil, ""
	}
	return &Window{Pos: e.Pos, Kind: kind, Time: e.Args[0], Intervals: e.Args[1:]}, bound
}

// MatchNames returns the indexes of the names that equal name. If there are none and name has no quotes,
// it returns those that differ only in case.
func MatchNames(name Name, names []string) []int {
	var exact, folded []int
	for i, known := range names {
		if known == name.Text {
			exact = append(exact, i)
		} else if !name.Quoted && strings.EqualFold(known, name.Text) {
			folded = append(folded, i)
		}
	}
	if exact != nil {
		return exact
	}
	return folded
}

// CallsProcTime reports whether e is a call of PROCTIME.
func CallsProcTime(e *Expr) bool { return e.Kind == Call && e.Text == "PROCTIME" }

// IsList reports whether e is a row that is written as (a, b) or ROW(a, b).
func IsList(e *Expr) bool { return IsCallOf(e, "ROW") && len(e.Args) > 0 }

// Mentions reports whether e is an ArrayQuery, a subquery whose FROM is only UNNEST of a value,
// that has a column name for which test is true. It also searches the ArrayQuery expressions in e.
func (e *Expr) Mentions(test func(*Expr) bool) bool {
	return e.Kind == ArrayQuery && e.Query.Contains(func(part *Expr) bool {
		return IsColumnName(part) && test(part) || part.Mentions(test)
	})
}
