package check

import (
	"github.com/weirstream/weir/internal/sql/syntax"
)

// Relation is a table or the result of a query. It has one of Table, Query, Union, Join, Rank and
// Unnest, or none for the single row that a query without FROM reads.
type Relation struct {
	// Name is that of the source, or the beginning of the names of the operators.
	Name    string
	Pos     syntax.Pos
	Columns []Column
	Facts
	// Previously is the former Name, or empty.
	Previously string
	// Hidden are further fields of a Query, which SQL cannot name; see checker.positions.
	Hidden []Column

	// Recognize is set in place of those below for MATCH_RECOGNIZE.
	Recognize *Recognize
	// WindowRows is set in their place for the single rows of a SESSION, or of a window over a table.
	WindowRows *WindowRows

	Table  *Table
	Query  *Query
	Union  []*Relation
	Join   *Join
	Rank   *Rank
	Over   *Over
	Unnest *Unnest

	// numbering is set in place of all those while the relation waits for its limit.
	numbering *numbering
	// pending is the input of a Query whose window waits for GROUP BY.
	pending *pendingWindow
	// sessionRows is set if that window is a SESSION. It returns the query with steps of its own, or nil
	// after an error.
	sessionRows func() *Relation
	// scan is the result of scanOf.
	scan *Relation
	// untimed is the second source of a table; see checker.current.
	untimed *Relation
	// retimed is the result of byKafkaTime.
	retimed *Relation
	// withTime is the copy that withAnyTime has made.
	withTime *Relation
}

// pendingWindow is a window whose bounds have no value before GROUP BY, such as a SESSION.
type pendingWindow struct {
	input *Relation
	// columns has those of the input, and then the bounds.
	columns []Column
	window  *Window
}

// Inputs returns the relations that r reads directly.
func (r *Relation) Inputs() []*Relation {
	switch {
	case r.Query != nil:
		return []*Relation{r.Query.Input}
	case r.Recognize != nil:
		return []*Relation{r.Recognize.Input}
	case r.WindowRows != nil:
		return []*Relation{r.WindowRows.Rows.Input}
	case r.Join != nil:
		return []*Relation{r.Join.Left.Input, r.Join.Right.Input}
	case r.Over != nil:
		return []*Relation{r.Over.Input}
	case r.Rank != nil:
		return []*Relation{r.Rank.Input}
	case r.Unnest != nil:
		return []*Relation{r.Unnest.Parent.Input}
	}
	return r.Union
}

// Facts describe the records of a relation. WHERE and SELECT pass them on.
type Facts struct {
	// Updating is true for a table, in which a row replaces the previous one with its key.
	Updating bool
	// Key has the parts of the unique key of a table, each with its Name. SELECT may have
	// dropped the columns.
	Key UniqueKey
	// Timed is true if the tables behind the relation have a WATERMARK.
	Timed bool
	// Grows is true behind a regular join or a set operation whose result can get a further row for
	// each record of a stream.
	Grows bool

	// branches counts the inputs of the unions and joins behind the relation, with all views written out.
	branches int
	keyForm  keyForm
	// versioned is true for a table whose changes have the event times of their rows.
	versioned bool
	// loadable is true for a table that consists of topics with a PRIMARY KEY and no WATERMARK.
	loadable bool
}

// grows reports whether the relation is a stream, or a table that grows with one.
func (f Facts) grows() bool { return !f.Updating || f.Grows }

// keyForm tells how the records of a table spell their unique key.
type keyForm uint8

const (
	// The zero value means a ROW of the parts.
	_ keyForm = iota
	// textKey is the text of the only part.
	textKey
	// objectKey is a Table.KeyType.
	objectKey
	// foreignKey is the key of a change event, which need not have the declared columns.
	foreignKey
	// pairKey is the key of a regular join, from which no column can be read.
	pairKey
)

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
	// spellsKey is the result of spelledKey. It is valid only in a relation with a Query.
	spellsKey *Expr
	timing    timing
	// source is set for a part of the key of a group. FinalWindows derives the timing from it.
	source *keySource
	// repeats is true if the column is computed from a local window bound that two windows can share.
	repeats bool
	// isProcTime is true for a copy of PROCTIME().
	isProcTime bool
	// over is set for ROW_NUMBER.
	over *syntax.Order

	// table is the alias in FROM. qualified is true if USING hides the column unless it has that alias.
	table     string
	qualified bool
	// carriedAs is the field in a Side, and use makes the Side carry the column.
	carriedAs string
	use       func()
}

func (c Column) reference() *Expr {
	if c.use != nil {
		c.use()
	}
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
	// Once is true if the columns of a changing row are computed when it is new, and then stored.
	Once bool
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
	// Retime is nil if Window goes by the event time of the input. It follows Inputs.
	Retime *Retime
	// Global is true without GROUP BY, where an empty input has a result.
	Global bool
	// Total is set if an empty grouping set makes the group Global.
	Total *Total
	// TTL is a duration, connector.Forever, or empty.
	TTL string

	// sets is nil without grouping sets.
	sets groupingSets
}

// Aggregate is a field of the verb aggregate.
type Aggregate struct {
	Field, Function string
	Pos             syntax.Pos
	// Argument is nil for count().
	Argument *Expr
	// Fraction is the number after the argument of a percentile, and otherwise empty.
	Fraction string
	// OfNothing is the result for an empty input.
	OfNothing *Expr
}
