package relation

import (
	"slices"

	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// Relation is a table or the result of a query. It has one of Table, Query, Union, Join, Rank,
// Over, Unnest, Recognize, WindowRows and Call, or none for the single row that a query without
// FROM reads.
type Relation struct {
	// Name is that of the source, or the beginning of the names of the operators.
	Name    string
	Pos     syntax.Pos
	Columns []Column
	Facts
	// Previously is the name that the relation had before the user renamed it, or empty.
	Previously string
	// Hidden are further fields of the records, which SQL cannot name. They hold the position of a
	// row among those that UNNEST has made of one record, which breaks ties in a later rank; see
	// positionsOf in package ranks.
	Hidden []Column

	// Recognize is set for MATCH_RECOGNIZE.
	Recognize *Recognize
	// WindowRows is set for a SESSION, or a window over a table, whose rows are emitted one by one
	// with the bounds of their window, instead of being aggregated.
	WindowRows *WindowRows
	// Call is set for the call of a function whose arguments are tables.
	Call *Call

	Table  *tabledef.Table
	Query  *Query
	Union  []*Relation
	Join   *Join
	Rank   *Rank
	Over   *Over
	Unnest *Unnest

	// Numbering is set in place of all those for a query with ROW_NUMBER or ORDER BY. A reader's
	// limit, such as WHERE rn <= 3, later makes a Rank of it.
	Numbering *Numbering
	// Pending is the input of a Query whose window waits for GROUP BY.
	Pending *PendingWindow
	// SessionRows is set if that window is a SESSION. It serves a reader that has no suitable GROUP
	// BY: it builds the query in the form that emits each row with the bounds of its session
	// (WindowRows). It returns nil after an error.
	SessionRows func() *Relation
	// Scan caches the rows of a filesystem or a jdbc table as a stream; see catalog.Tables.ScanOf.
	Scan *Relation
	// Untimed caches a second source, without event time, for a table with a WATERMARK. Lookups of
	// the current rows read that one, so that they never wait for the watermark.
	Untimed *Relation
	// Retimed caches a copy of the relation whose event time is the Kafka timestamp.
	Retimed *Relation
	// WithTime caches a copy with event time of a relation that has none, for a window on
	// PROCTIME().
	WithTime *Relation
}

// PendingWindow is a window whose bounds have no value before GROUP BY, such as a SESSION.
type PendingWindow struct {
	Input *Relation
	// Columns has those of the input, and then the bounds.
	Columns []Column
	Window  *eventtime.Window
}

// Inputs returns the relations that r reads directly.
func (r *Relation) Inputs() []*Relation {
	switch {
	case r.Query != nil:
		return []*Relation{r.Query.Input}
	case r.Call != nil:
		return r.Call.Inputs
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
	// Timed is true if the tables upstream of the relation have a WATERMARK.
	Timed bool
	// Grows is true downstream of a regular join or a set operation whose result can get a further
	// row for each record of a stream. A join with such a table is a regular one, unless it has FOR
	// SYSTEM_TIME. That regular join does not broadcast the table, and gives its rows the session's TTL.
	Grows bool

	// Branches counts the inputs of the unions and joins upstream of the relation. A view counts
	// again for each use.
	Branches int
	KeyForm  KeyForm
	// Versioned is true for a table whose changes have the event times of their rows. Only such a
	// table can be looked up as of the event time of a record.
	Versioned bool
	// Loadable is true for a table that a job can read to its end before the first lookup in it. It
	// is computed only from topics of changing rows that have no WATERMARK.
	Loadable bool
}

// GrowsWithStream reports whether the relation is a stream, or a table that grows with one.
func (f Facts) GrowsWithStream() bool { return !f.Updating || f.Grows }

// KeyForm tells how the key of a table's records encodes the unique key.
type KeyForm uint8

// The forms of keys.
const (
	// The zero value means a ROW of the parts.
	_ KeyForm = iota
	// TextKey is the text of the only part.
	TextKey
	// ObjectKey is a ROW with named parts, to which the source converts its keys.
	ObjectKey
	// ForeignKey is a key in some other layout, such as that of a Debezium change event, which need
	// not have the declared columns. A join must compute its own key for such a table. The name is
	// unrelated to SQL's FOREIGN KEY.
	ForeignKey
	// PairKey is the key of a regular join, from which no column can be read.
	PairKey
)

// Query has the steps of a SELECT before its columns are computed. Each but Input may be nil.
type Query struct {
	Input  *Relation
	Where  *expr.Expr
	Group  *Group
	Having *expr.Expr
	// Once is true if the columns of a changing row are computed only when the row is new, and then
	// stored. A retraction then has the same values, even for a column such as PROCTIME().
	Once bool
	// DropsNulls is true if Where leaves out the rows that violate NOT NULL in a sink. The job then
	// counts the rows that this filter drops.
	DropsNulls bool
}

// AddToNames appends role, a suffix such as "-proctime", to Name and, if that is set, to
// Previously.
func (r *Relation) AddToNames(role string) {
	r.Name += role
	if r.Previously != "" {
		r.Previously += role
	}
}

// Expressions returns what a query or a join computes. Some elements may be nil.
func (r *Relation) Expressions() []*expr.Expr {
	if j := r.Join; j != nil {
		return slices.Concat([]*expr.Expr{j.On, j.Filter}, ValuesOf(j.Left.Carried()), ValuesOf(j.Right.Carried()))
	}
	if r.Query == nil {
		return nil
	}

	all := []*expr.Expr{r.Query.Where, r.Query.Having}
	if g := r.Query.Group; g != nil {
		all = slices.Concat(all, ValuesOf(g.Inputs), g.Key.Args)
		for _, a := range g.Aggregates {
			all = append(all, a.Argument)
		}
	}
	return append(all, ValuesOf(r.Columns)...)
}

// ReadsWatermark reports whether an expression of r calls CURRENT_WATERMARK.
func (r *Relation) ReadsWatermark() bool {
	isWatermark := func(e *expr.Expr) bool { return expr.IsUserCall(e) && e.Args[0].Name == function.SuppliedWatermark }
	return slices.ContainsFunc(r.Expressions(), func(e *expr.Expr) bool { return e.Contains(isWatermark) })
}

// Output is an INSERT, or the result of a SELECT statement.
type Output struct {
	// Relation has a Query, and its columns are the fields of the records to write.
	Relation *Relation
	// Target is nil for a SELECT.
	Target *tabledef.Table
	// Key is nil if the target has no key columns, or if the records have their key already.
	// Otherwise it computes the key to write. For a table, it reads only the record's present key,
	// because a tombstone has no value. For a stream, it reads the same input as the columns.
	Key *expr.Expr
	// Order is set if the caller must sort and limit the final rows. The last column then has a list
	// of the values to sort by, and is not part of the result.
	Order *syntax.Order
	// First is set instead of Order if the caller must apply LIMIT and OFFSET to a stream as it arrives.
	First *syntax.Order
	// KeepsRows is true if ON CONFLICT DO NOTHING leaves the existing rows of a database table alone.
	KeepsRows bool
	// Update is set for ON CONFLICT DO UPDATE.
	Update *Update
	// NotNull names the fields, and KeyNotNull the members of the key, for which the sink refuses null.
	NotNull, KeyNotNull []string
	// Metadata has the columns of Relation that set the topic, the timestamp or the headers of a record.
	Metadata []syntax.ColumnDef
	// Whole is set for an INSERT of all rows and columns of a view. If the target is served, clients
	// may then read it under the view's name too; see aliasOf in package lower.
	Whole *View
}

// View is a view of a script.
type View struct {
	Name string
	Rows *Relation
}

// Result is the name of the output of a SELECT statement.
const Result = "result"

// MaxBranches limits Facts.Branches, which can double with each view.
const MaxBranches = 1000
