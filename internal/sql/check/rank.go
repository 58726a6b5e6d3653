package check

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/function"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// RankKind tells how the first rows of each partition are found.
type RankKind uint8

// The kinds of ranks.
const (
	// Top keeps the best rows by Rank.By.
	Top RankKind = iota
	// First passes the first row of a stream.
	First
	// Last keeps the last row of a stream in Rank.Aggregates.
	Last
	// Rekey gives a table the key of a sink. Rank.Key is that key, and no ROW.
	Rekey
)

// Rank is a top-N or a deduplication.
type Rank struct {
	Kind RankKind
	// Input has a Query. Fields are its columns that the state needs, sorted by field.
	Input  *Relation
	Fields []Column
	// Key is a ROW of the partition. RowKey adds the rank to it, and is nil for a single row.
	Key, RowKey *Expr
	By          []Term
	Limit       int
	Aggregates  []Aggregate
	// Window is set if the partition has a bound of a window.
	Window *Window
	// Until is set with a Window if a record may precede the last slide of its window. It computes
	// the time at which the partition closes.
	Until *Expr
	// Retime is set for a first row by another time than the event time.
	Retime *Retime
	// Ties is "rank" or "dense_rank" for those functions. PlaceField then has their result.
	Ties string
	// Deduplicates is true for one row by time, and OnArrival if that time is PROCTIME().
	Deduplicates, OnArrival bool
	// LatestWins is true if Key is that of a sink, which gets the latest of the rows that share it.
	LatestWins bool
	// UniqueKey is true if no two rows can share that key.
	UniqueKey bool
	// TTL is as in Group.
	TTL string

	// number reads the result of ROW_NUMBER, RANK or DENSE_RANK.
	number *Expr
}

// PlaceField is the field that the verb adds to rows with ties.
const PlaceField = "place$"

// Several reports whether a partition may have more than one row.
func (k *Rank) Several() bool { return k.Limit > 1 || k.Ties != "" }

// Term is an entry of top.by, which puts nulls last.
type Term struct {
	Value      *Expr
	Descending bool
}

// rank returns the rows of a numbered relation up to a limit, or nil after an error.
func rank(b *builder, numbered *Relation, limit int) *Relation {
	n, in := numbered.numbering, numbered.numbering.candidates
	switch {
	case n.ranks[limit] != nil:
		return n.ranks[limit]
	case slices.ContainsFunc(in.Columns, func(c Column) bool { return c.Value.has(hasError) }):
		return nil
	case limit < 1 || limit > function.MaxRanks:
		b.Errorf(n.Pos, "the limit is %d rows, expected 1 to %d", limit, function.MaxRanks)
		return nil
	}
	var partition []*Expr
	for _, i := range n.partition {
		partition = append(partition, in.Columns[i].read)
	}
	k := &Rank{Input: in, Limit: limit, TTL: n.ttl, Key: b.apply(n.Pos, "ROW", keyParts(partition)...)}
	if n.Call != nil && n.Call.Text != "ROW_NUMBER" {
		k.Ties = strings.ToLower(n.Call.Text)
	}
	k.Fields = slices.DeleteFunc(sortedByField(in.Columns), func(c Column) bool { return c.over != nil })
	r := &Relation{
		Name: numbered.Name, Previously: numbered.Previously, Pos: n.Pos, Rank: k, Columns: slices.Clone(numbered.Columns),
	}
	r.Facts = Facts{Updating: true, Timed: in.Timed, branches: in.branches, loadable: in.loadable && !k.Several()}
	rankKeys(b, r, n)
	chooseRankKind(b, r, n)
	if k.Kind != First {
		readFromList(r)
	}
	if len(b.Errors) == 0 { // a second check of the statement must find the errors again
		n.ranks[limit] = r
	}
	return r
}

// rankKeys sets the unique key of r, and the column of ROW_NUMBER.
func rankKeys(b *builder, r *Relation, n *numbering) {
	k, fromKey := r.Rank, map[string]*Expr{}
	var parts []*Expr
	for i, value := range k.Key.Args {
		column := k.Fields[slices.IndexFunc(k.Fields, func(c Column) bool { return sameText(c.read, value) })]
		part := stored(value, Part, "KEY", intLiteral(i+1))
		if column.Value.column != "" &&
			!slices.ContainsFunc(r.Columns, func(c Column) bool { return c.Field == column.Field }) {
			column.Name = column.Value.column
		}
		fromKey[column.Value.Text], parts = part, append(parts, part)
		r.Key = append(r.Key, Column{Name: column.Name, fromKey: part})
	}
	for i, column := range r.Columns {
		if part := fromKey[column.Value.Text]; part != nil || !column.Value.Constant() {
			r.Columns[i].fromKey = part
		}
	}
	bigint := types.Of(types.BigInt)
	number := newExpr(Cast, "CAST", bigint, intLiteral(1))
	if k.Several() {
		k.RowKey = b.apply(n.Pos, "ROW", append(parts, newExpr(Field, PositionField, bigint))...)
		number = newExpr(Part, "KEY", bigint, intLiteral(len(parts)+1))
		r.Key = append(r.Key, Column{Name: "ROW_NUMBER()", fromKey: number})
	}
	k.number = number
	if k.Ties != "" {
		k.number, r.Key[len(parts)].Name = newExpr(Field, PlaceField, bigint), "the position in the list"
		r.Columns[n.number].read, r.Columns[n.number].fromKey = k.number, nil
	} else if n.number >= 0 {
		r.Columns[n.number].read, r.Columns[n.number].fromKey = number, number
	}
}

// chooseRankKind decides how r is computed.
func chooseRankKind(b *builder, r *Relation, n *numbering) {
	k, columns := r.Rank, n.candidates.Columns
	for i, key := range n.By {
		column := columns[n.by[i]]
		if key.NullsFirst && !column.timing.isExact() {
			k.By = append(k.By, Term{b.apply(n.Pos, "IS NULL", column.read), true})
		}
		k.By = append(k.By, Term{column.read, key.Descending})
	}
	for _, i := range n.partition {
		if t := columns[i].timing; t.window != nil && !t.nullable && (!t.inferred || b.forms.take()) {
			closeWith(r, t)
			k.Until = t.deadline(columns[i].read)
			break
		}
	}
	if len(n.by) > 0 && !k.Input.Updating && k.Ties == "" {
		rankByTime(b, r, n)
	}
}

// rankByTime handles an order of a stream that ends with the event time or PROCTIME().
func rankByTime(b *builder, r *Relation, n *numbering) {
	k, last := r.Rank, len(n.by)-1
	by, descending := n.candidates.Columns[n.by[last]], n.By[last].Descending
	deduplicates := k.Limit == 1 && last == 0 && n.number >= 0 && (by.timing.isTime() || by.isProcTime)
	if k.Limit == 1 && k.Window == nil && n.startsByOtherTime() && b.forms.take() {
		k.Retime = retimeColumns(r.Columns, by.read, by.timing)
		deduplicates = true
	}
	if deduplicates && k.Window == nil {
		deduplicate(b, r, by, descending)
	} else if descending && (deduplicates || by.isProcTime) {
		preferLater(b, k)
	}
}

// closeWith gives r tumbling windows that end after the last record of each value of a bound.
func closeWith(r *Relation, bound timing) {
	w, last := bound.window, bound.fromEnd+bound.lag.Upper
	r.Rank.Window = &Window{Size: w.Every, Every: w.Every, Offset: (w.Offset + w.Size + last + 1) % w.Every, Zone: w.Zone}
	// Both windows of a repeated hour may share a deadline, which is then not the end of the first.
	exact := bound.local == nil || w.Zone != "" || bound.lag.width() < w.Every
	r.Updating, r.Key = false, nil
	for i := range r.Columns {
		if t := &r.Columns[i].timing; t.window == w && exact {
			t.lag = exactly(last - t.fromEnd).lag
		} else {
			*t = t.heldFor(bound.longestWait())
		}
	}
}

// deadline returns Rank.Until for a bound with this timing, or nil if the windows of closeWith suffice.
func (t timing) deadline(bound *Expr) *Expr {
	if w := t.window; t.lag.width() < w.Every && (w.Zone == "" || t.fromEnd+t.lag.Upper+1 == 0) {
		return nil
	}
	return t.end(bound)
}

// end computes the time that follows the last record with the same value of a column with this timing.
func (t timing) end(bound *Expr) *Expr {
	switch w, afterEnd := t.window, t.fromEnd+t.lag.Upper+1; {
	case t.local == nil:
		return later(bound, t.lag.Upper+1)
	case w.Zone == "":
		return later(t.local.lastInstant(bound), t.lag.Upper+1)
	default:
		return later(t.local.zone.fromLocal(later(bound, -t.fromEnd)), afterEnd)
	}
}

// deduplicate makes r keep the first or the last row by a time.
func deduplicate(b *builder, r *Relation, by Column, last bool) {
	k := r.Rank
	k.Deduplicates, k.OnArrival = true, by.isProcTime
	if !last {
		k.Kind, r.Updating, r.Key = First, false, nil
		return
	}

	r.versioned = !k.OnArrival
	if r.versioned && !connector.Expires(k.TTL) {
		preferLater(b, k)
		return
	}
	k.Kind = Last
	if k.OnArrival {
		lastToArrive(b, r)
	} else {
		lastByTime(b, r, by.read)
	}
}

// lastToArrive stores each column in an ARRAY, because the aggregate last skips nulls.
func lastToArrive(b *builder, r *Relation) {
	for _, field := range r.Rank.Fields {
		if field.read.Op == Field {
			boxed := b.apply(r.Pos, "ARRAY", field.read)
			r.Rank.Aggregates = append(r.Rank.Aggregates, Aggregate{
				Field: field.Field, Function: "last", Pos: r.Pos, Argument: boxed,
			})
			reread(r, field, b.apply(r.Pos, "ITEM", stored(boxed, Field, field.Field), intLiteral(1)))
		}
	}
}

// lastByTime stores the row in a text that sorts by time. The
// field is named after the columns, so that a stored row never lacks one.
func lastByTime(b *builder, r *Relation, time *Expr) {
	arrival := arrivalOrder(b, r.Rank.Input)
	args := []*Expr{time, arrival[0]}
	if len(arrival) > 1 { // the first field decides among equal offsets
		args = append(args, stringLiteral(positionsField), arrival[1])
	}
	storeVersion(r.Rank, b.binder, r.Pos, args...)
}

// storeVersion makes k keep the row with the greatest args, which are the first ones of ROW_VERSION.
func storeVersion(k *Rank, b *binder, at syntax.Pos, args ...*Expr) {
	for _, field := range k.Fields {
		args = append(args, stringLiteral(field.Field), field.read)
	}
	version := b.apply(at, "ROW_VERSION", args...)
	k.Aggregates = []Aggregate{{Field: "row$" + shortHash(version.Text), Function: "max", Pos: at, Argument: version}}
}

func reread(r *Relation, field Column, read *Expr) {
	if i := slices.IndexFunc(r.Columns, func(c Column) bool { return c.Field == field.Field }); i >= 0 {
		r.Columns[i].read = read
	}
}

// readFromList describes the columns of rows that have been stored whole.
func readFromList(r *Relation) {
	weight := 0
	for _, field := range r.Rank.Fields {
		weight += field.read.weight
	}
	for i := range r.Columns {
		column := &r.Columns[i]
		column.read, column.isProcTime = weighing(column.read, weight), false
		if r.Updating {
			column.timing = timing{}
		}
	}
}

// Unpacked returns the expression that gives the rows in a result of the verb: a list of elements
// with their positions for Top, and one row for Last.
func (k *Rank) Unpacked() string {
	if k.Kind == Last {
		return "VERSION_ROW(" + syntax.QuoteName(k.Aggregates[0].Field) + "::STRING)"
	}
	return "RANKED_ROWS(top::STRING)"
}
