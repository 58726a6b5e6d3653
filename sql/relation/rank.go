package relation

import (
	"slices"

	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
)

// RankKind tells how the first rows of each partition are found.
type RankKind uint8

// The kinds of ranks.
const (
	// Top keeps the best rows by Rank.By, or with Rank.OnArrival the last one.
	Top RankKind = iota
	// First passes the first row of each partition of a stream. That row never changes, so the result
	// is a stream.
	First
	// Regroup gives the rows of a top-N another key. It runs as an aggregate, Rank.Aggregates, whose
	// result is one whole row packed into a string; see Rank.Unpacked. Stored plans have this step,
	// and running jobs have its state; check/inserts/rank_key.go says where it is used.
	Regroup
	// Rekey gives any table the key of a sink, and runs as the verb last_row. Rank.Key is then the key
	// as the sink writes it, and not a ROW of a partition.
	Rekey
)

// Rank is a top-N or a deduplication.
type Rank struct {
	Kind RankKind
	// Input is the SELECT that computes the rows to rank, so Input.Query is set. Fields are those of
	// its columns that the state needs, sorted by field.
	Input  *Relation
	Fields []Column
	// Key is a ROW of the values of PARTITION BY. By is the order, and Limit the N of the top-N.
	Key        *expr.Expr
	By         []Term
	Limit      int
	Aggregates []Aggregate
	// Window is set if the partition has a bound of a window.
	Window *eventtime.Window
	// Until computes the time at which a partition is final. It is set in addition to Window if
	// the records of one partition need not fall into a single Window; see eventtime.Timing.Deadline.
	Until *expr.Expr
	// Retime is set if the rank keeps the first row by a time other than the event time. It makes
	// that time the event time before the rank.
	Retime *eventtime.Retime
	// Ties is "rank" or "dense_rank" for those functions, and empty for ROW_NUMBER. With Ties, the
	// field expr.PlaceField has the function's result.
	Ties string
	// Deduplicates is true if the rank keeps only the first or the last row of a partition in the
	// order of time. TTL then applies even without PARTITION BY, unlike in a top-N. OnArrival is true
	// if that time is PROCTIME(), so that the order of arrival decides which row is kept.
	Deduplicates, OnArrival bool
	// LatestWins is true if Key is that of a sink, which gets the latest of the rows that share it.
	// Such a step is no ranking of the query: it has no TTL, and closes no windows. LatestWins is set
	// for each Rekey, and for the Top with which stored plans give a regular join the key of a sink.
	LatestWins bool
	// UniqueKey is true if no two rows of the input can have the same key in that sink. The
	// operator declares that as "unique", so that no edit needs to know which row came last.
	UniqueKey bool
	// TTL limits the state. It is a duration, connector.Forever, or empty.
	TTL string

	// Number reads the result of ROW_NUMBER, RANK or DENSE_RANK.
	Number *expr.Expr
}

// Several reports whether a partition may have more than one row.
func (k *Rank) Several() bool { return k.Limit > 1 || k.Ties != "" }

// Unpacked returns the expression that gives the row in a result of Regroup.
func (k *Rank) Unpacked() string {
	return "VERSION_ROW(" + syntax.QuoteName(k.Aggregates[0].Field) + "::STRING)"
}

// Term is an entry of top.by, which puts nulls last.
type Term struct {
	Value      *expr.Expr
	Descending bool
}

// Numbering is the ROW_NUMBER or the ORDER BY of a query, before a limit makes a Rank of it.
type Numbering struct {
	*syntax.Order
	// Candidates has the SELECT list, and then the further values of PARTITION BY and ORDER BY.
	Candidates *Relation
	// From has the names that the SELECT list can read. It may be nil.
	From bind.OuterNames
	// Unlimited caches the relation of all rows with their numbers. It is nil until a query reads the
	// rows without a limit on the number.
	Unlimited *Relation
	// ByJoin is set for RANK and DENSE_RANK. It plans the ranks of all rows as a join, and returns that
	// relation, or nil after an error.
	ByJoin func() *Relation
	// PartitionColumns and SortColumns have the values of PARTITION BY and ORDER BY, as indexes of
	// Candidates.Columns.
	PartitionColumns, SortColumns []int
	// Number is the index of ROW_NUMBER in Candidates.Columns, or -1 if the query has none.
	Number int
	TTL    string
	// Ranks caches the Rank for each limit that a reader has set.
	Ranks map[int]*Relation
}

// HasTwoForms reports whether the ranking can be planned in two ways, depending on whether the
// planner relies on what it has inferred about a time column. n may be nil.
//
// That is so if StartsByOtherTime holds, or if PARTITION BY has a window bound whose timing is only
// inferred. clause.StreamForms explains the choice between the forms.
func (n *Numbering) HasTwoForms() bool {
	if n == nil {
		return false
	}

	isInferredBound := func(i int) bool {
		t := n.Candidates.Columns[i].Timing
		return t.Window != nil && t.Inferred
	}
	return n.StartsByOtherTime() || slices.ContainsFunc(n.PartitionColumns, isInferredBound)
}

// StartsByOtherTime reports whether n numbers rows by one ascending time that is near the event
// time, but not equal to it. The records must then get that time as their event time first.
func (n *Numbering) StartsByOtherTime() bool {
	if len(n.SortColumns) != 1 || n.By[0].Descending || n.Number < 0 {
		return false
	}
	t := n.Candidates.Columns[n.SortColumns[0]].Timing
	return t.Known && !t.IsTime()
}
