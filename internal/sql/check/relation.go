package check

import (
	"github.com/weirstream/weir/internal/sql/syntax"
)

// Relation is a table or the result of a query. It has one of Table, Query and Union, or none for the
// single row that a query without FROM reads.
type Relation struct {
	// Name is that of the source, or the beginning of the names of the operators.
	Name    string
	Pos     syntax.Pos
	Columns []Column
	Facts

	Table *Table
	Query *Query
	Union []*Relation
}

// Inputs returns the relations that r reads directly.
func (r *Relation) Inputs() []*Relation {
	if r.Query != nil {
		return []*Relation{r.Query.Input}
	}
	return r.Union
}

// Facts describe the records of a relation. WHERE and SELECT pass them on.
type Facts struct {
	// Updating is true for a table, in which a row replaces the previous one with its key.
	Updating bool
	// Key has the parts of the unique key of a table, each with its Name. SELECT may have
	// dropped the columns.
	Key []Column
	// Timed is true if the tables behind the relation have a WATERMARK.
	Timed bool
	// Expires is true behind GROUP BY with a TTL. Such a table does not store its old rows.
	Expires bool

	// branches counts the branches of UNION ALL behind the relation, with all views written out.
	branches int
}

// Column is a column of a relation.
type Column struct {
	// Name is the name in SQL. Field is the name in the record, which is unique.
	Name, Field string
	// Value computes the column of a query from its input.
	Value *Expr

	// read reads the column from the records of the relation.
	read *Expr
	// fromKey reads it from their keys alone. It is nil unless the column is constant or in Facts.Key.
	fromKey *Expr
	// isTime is true if the column holds the event time.
	isTime bool
}

func (c Column) reference() *Expr {
	e := *c.read
	e.column = c.Name
	return &e
}

// Query has the steps of a SELECT before its columns are computed. Each but Input may be nil.
type Query struct {
	Input  *Relation
	Where  *Expr
	Group  *Group
	Having *Expr
}

// Group is GROUP BY or DISTINCT.
type Group struct {
	Pos syntax.Pos
	// Inputs, if there are any, replace the fields of a record before Key and Aggregates read it.
	Inputs []Column
	// Key is a ROW, whose parts are sorted by their texts.
	Key *Expr
	// Aggregates are sorted by their fields.
	Aggregates []Aggregate
	// Window is nil for a group that never closes.
	Window *Window
	// Global is true without GROUP BY, where an empty input has a result.
	Global bool
	// TTL is a duration, connector.Forever, or empty.
	TTL string
	// Previously is the former Name of the relation, or empty.
	Previously string
}

// Aggregate is a field of the verb aggregate.
type Aggregate struct {
	Field, Function string
	Pos             syntax.Pos
	// Argument is nil for count().
	Argument *Expr
	// OfNothing is the result for an empty input.
	OfNothing *Expr
}

// Window has the milliseconds of TUMBLE or HOP.
type Window struct {
	Size, Every, Offset int64

	// start, end and time stand for the columns window_start, window_end and window_time.
	start, end, time *Expr
}
