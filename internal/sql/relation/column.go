package relation

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"github.com/weirstream/weir/internal/sql/eventtime"
	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/internal/sql/syntax"
)

// Column is a column of a relation.
type Column struct {
	// Name is the name in SQL. Field is the name in the record, which is unique.
	Name, Field string
	// Value computes the column of a query from its input.
	Value *expr.Expr

	// Read reads the column from the records of the relation.
	Read *expr.Expr
	// FromKey reads it from their keys alone. It is nil unless the column is constant or in Facts.Key.
	FromKey *expr.Expr
	// SpellsKey is a part of the key whose different values give the column different values, or
	// nil. For the column 'shop-' || id, that is id. It is valid only in a relation with a Query.
	SpellsKey *expr.Expr
	Timing    eventtime.Timing
	// Source is set for a part of the key of a group. analysis.FinalWindows derives the timing from
	// it.
	Source *KeySource
	// Repeats is true if the column is computed from a local window bound that two windows can share.
	Repeats bool
	// IsProcTime is true for a copy of PROCTIME().
	IsProcTime bool
	// Over is set for ROW_NUMBER.
	Over *syntax.Order

	// Table is the alias in FROM. Qualified is true if USING hides the column unless it has that alias.
	Table     string
	Qualified bool
	// CarriedAs is the field in a Side, and Use makes the Side carry the column.
	CarriedAs string
	Use       func()
}

// Reference returns the expression that reads c, and marks c as used.
func (c Column) Reference() *expr.Expr {
	if c.Use != nil {
		c.Use()
	}
	e := *c.Read
	e.Column = c.Name
	return &e
}

// ReadsClock reports whether computing the column reads the wall clock.
func (c Column) ReadsClock() bool { return c.Value.Contains(expr.IsClock) }

// ReadsProcTime reports whether the value of the column depends on PROCTIME().
func (c Column) ReadsProcTime() bool { return ReadsProcTime(c.Value) }

// ReadsProcTime reports whether any part of e is PROCTIME().
func ReadsProcTime(e *expr.Expr) bool {
	return IsProcTime(e, nil) || slices.ContainsFunc(e.Args, ReadsProcTime)
}

// NamesOf returns the Name of each column.
func NamesOf(columns []Column) (names []string) {
	for _, c := range columns {
		names = append(names, c.Name)
	}
	return names
}

// ValuesOf returns the Value of each column.
func ValuesOf(columns []Column) (values []*expr.Expr) {
	for _, c := range columns {
		values = append(values, c.Value)
	}
	return values
}

// SortedByField returns a sorted copy of columns.
func SortedByField(columns []Column) []Column {
	return slices.SortedFunc(slices.Values(columns), func(a, b Column) int { return cmp.Compare(a.Field, b.Field) })
}

// ownFields are the names that records and windows use themselves.
var ownFields = []string{
	"key", "value", "headers", "timestamp", "topic", "partition", "offset", "window_start", "window_end",
}

// FieldFor returns the field for a column between two operators.
func FieldFor(name string) string {
	if slices.Contains(ownFields, name) {
		return name + "$"
	}
	return name
}

// FieldSet has the fields of one record.
type FieldSet map[string]bool

// Claim adds and returns name, with a number after it if it is taken.
func (s FieldSet) Claim(name string) string {
	field := name
	for n := 0; s[field]; n++ {
		field = fmt.Sprintf("%s%d", name, n)
	}
	s[field] = true
	return field
}

// PlainField matches the names that can be part of a field without quotes.
var PlainField = regexp.MustCompile(`^\w{1,100}$`)

// KeySource tells what a part of a key is made of, before grouping sets and Group.Inputs replace that.
type KeySource struct {
	Input *Relation
	// Columns have the timings of the input, if that is a stream.
	Columns []Column
	Value   *expr.Expr
}
