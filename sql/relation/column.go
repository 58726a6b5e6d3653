package relation

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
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
	// SpellsKey is set if the column identifies a row as well as some part of the relation's key
	// does, and is the expression that reads that part. With the key id, the column 'shop-' || id
	// differs whenever id does, so its SpellsKey reads id. The column can then stand for id in the
	// PRIMARY KEY of a sink. SpellsKey is valid only in a relation with a Query.
	SpellsKey *expr.Expr
	Timing    eventtime.Timing
	// Source is set if the column is a part of the key of a group, and tells how that part is
	// computed from the group's input. analysis.FinalWindows uses it to find out whether the part
	// is a window bound.
	Source *KeySource
	// Repeats is true if the column is computed from a window bound in local time that two windows
	// can share, as they do when the clocks go back. With such a column in the PRIMARY KEY of a sink,
	// one window may replace the other, which inserts.checkRepeatedHour reports.
	Repeats bool
	// IsProcTime is true if the column is PROCTIME(), or selects such a column unchanged. ORDER BY
	// on it means the order of arrival, and FOR SYSTEM_TIME AS OF on it means the current rows.
	IsProcTime bool
	// Over has the PARTITION BY and the ORDER BY if the column is the result of ROW_NUMBER, RANK or
	// DENSE_RANK.
	Over *syntax.Order

	// Table is the alias in FROM.
	Table string
	// Qualified is true if the column can be named only with that alias, as in a.id. After JOIN ...
	// USING (id), the bare name means the merged column.
	Qualified bool
	// CarriedAs is set for a column of an input of a join or of UNNEST. It is the field under which
	// that step passes the column on. The step does so only if Use has been called, which adds the
	// column to Side.Used. Reference calls Use, whereas copying Read does not.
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

// FieldFor returns the field that holds the column name in the records between two operators. It
// appends $ to a name that is reserved.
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

// PlainField matches the SQL names that can go unchanged into the name of a generated field or
// variable, which expressions then read without quotes. They have only ASCII letters, digits and
// underscores. The limit of 100 characters refuses no name: callers replace a longer name, like any
// other that does not match, by its hash.
var PlainField = regexp.MustCompile(`^\w{1,100}$`)

// KeySource describes a part of a group's key as the script has it: Value computes the part from
// the records of Input. Group.Key may no longer show that, because grouping sets and Group.Inputs
// rewrite it.
type KeySource struct {
	Input *Relation
	// Columns are the columns that Value reads from. If Input is a stream, each has its Timing,
	// which tells how it relates to the event time.
	Columns []Column
	Value   *expr.Expr
}
