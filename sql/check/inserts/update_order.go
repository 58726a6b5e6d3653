package inserts

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/syntax"
)

// A sum, or a row with the greatest version, is the same in whichever order the rows of a key come.
// This file recognizes such forms of DO UPDATE, which need no warning about the order of arrival.

// commutes reports whether the rows of a key lead to the same stored row in any order. where may be nil.
func (w updateWriter) commutes(set []syntax.Assignment, where *syntax.Expr) bool {
	// A column without an assignment keeps the value of the first row.
	for _, column := range w.columns {
		isSet := func(a syntax.Assignment) bool { return w.stored(a.Column) == column }
		if !slices.Contains(w.table.KeyNames(), column) && !slices.ContainsFunc(set, isSet) {
			return false
		}
	}
	if where != nil {
		return w.comparesVersions(where) && !slices.ContainsFunc(set, func(a syntax.Assignment) bool {
			return readsStored(a.Value)
		})
	}
	return !slices.ContainsFunc(set, func(a syntax.Assignment) bool { return !w.accumulates(a) })
}

// accumulates reports whether a reads no column, or combines the stored value with one from the new row.
func (w updateWriter) accumulates(a syntax.Assignment) bool {
	e := a.Value
	if !readsStored(e) {
		return !contains(e, isNewColumn)
	}
	if e.Kind != syntax.Call || len(e.Args) != 2 ||
		!slices.Contains([]string{"+", "*", "AND", "OR", "GREATEST", "LEAST"}, e.Text) {
		return false
	}
	isOwn := func(arg *syntax.Expr) bool { return isStoredColumn(arg) && w.stored(arg.Name) == w.stored(a.Column) }
	return isOwn(e.Args[0]) && !readsStored(e.Args[1]) || isOwn(e.Args[1]) && !readsStored(e.Args[0])
}

// comparesVersions reports whether e is a condition such as EXCLUDED.version > version.
func (w updateWriter) comparesVersions(e *syntax.Expr) bool {
	if e.Kind != syntax.Call || len(e.Args) != 2 || !slices.Contains([]string{"<", "<=", ">", ">="}, e.Text) {
		return false
	}
	return slices.ContainsFunc(e.Args, isNewColumn) && slices.ContainsFunc(e.Args, isStoredColumn) &&
		w.stored(e.Args[0].Name) == w.stored(e.Args[1].Name)
}

func isNewColumn(e *syntax.Expr) bool {
	return e.Kind == syntax.Column && strings.EqualFold(e.Table.Text, "EXCLUDED")
}

func isStoredColumn(e *syntax.Expr) bool { return e.Kind == syntax.Column && !isNewColumn(e) }

func readsStored(e *syntax.Expr) bool { return contains(e, isStoredColumn) }

func contains(e *syntax.Expr, is func(*syntax.Expr) bool) bool {
	return is(e) || slices.ContainsFunc(e.Args, func(arg *syntax.Expr) bool { return contains(arg, is) })
}
