package ranks

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// rank returns the rows of a numbered relation up to a limit, or nil after an error. Readers with
// the same limit share one ranking.
//
// A job can read a Loadable table to its end before the first lookup in it. A ranking inherits that
// flag only if it has at most one row for each partition.
func rank(b *clause.Builder, numbered *relation.Relation, limit int) *relation.Relation {
	n, in := numbered.Numbering, numbered.Numbering.Candidates
	switch {
	case n.Ranks[limit] != nil:
		return n.Ranks[limit]
	case slices.ContainsFunc(in.Columns, func(c relation.Column) bool { return c.Value.Has(expr.HasError) }):
		return nil
	case limit < 1 || limit > function.MaxRanks:
		b.Errorf(n.Pos, "the limit is %d rows, expected 1 to %d", limit, function.MaxRanks)
		return nil
	}
	var partition []*expr.Expr
	for _, i := range n.PartitionColumns {
		partition = append(partition, in.Columns[i].Read)
	}
	k := &relation.Rank{Input: in, Limit: limit, TTL: n.TTL, Key: b.Apply(n.Pos, "ROW", expr.KeyParts(partition)...)}
	if n.Call != nil && n.Call.Text != "ROW_NUMBER" {
		k.Ties = strings.ToLower(n.Call.Text)
	}
	k.Fields = slices.DeleteFunc(relation.SortedByField(in.Columns), func(c relation.Column) bool { return c.Over != nil })
	r := &relation.Relation{
		Name: numbered.Name, Previously: numbered.Previously, Pos: n.Pos, Rank: k, Columns: slices.Clone(numbered.Columns),
	}
	r.Facts = relation.Facts{Updating: true, Timed: in.Timed, Branches: in.Branches, Loadable: in.Loadable && !k.Several()}
	rankKeys(r, n)
	chooseRankKind(b, r, n)
	if k.Kind != relation.First {
		readFromList(r)
	}
	// The ranking is cached only if there is no error. The statement may be checked a second time,
	// and a cached ranking would hide its errors from that check.
	if len(b.Errors) == 0 {
		n.Ranks[limit] = r
	}
	return r
}

// rankKeys sets the unique key of the ranking r, which consists of the values of PARTITION BY. If a
// partition can have several rows, the position of the row is a further part. The column of
// ROW_NUMBER reads that part, or is the constant 1. Rows that tie in RANK or DENSE_RANK share a
// number but not a position, so that number is a field of its own.
func rankKeys(r *relation.Relation, n *relation.Numbering) {
	k, fromKey := r.Rank, map[string]*expr.Expr{}
	var parts []*expr.Expr
	for i, value := range k.Key.Args {
		column := k.Fields[slices.IndexFunc(k.Fields, func(c relation.Column) bool { return expr.SameText(c.Read, value) })]
		part := expr.Stored(value, expr.Part, "KEY", expr.IntLiteral(i+1))
		// If the value is not selected, messages should name the input's column, and not the
		// generated one.
		if column.Value.Column != "" &&
			!slices.ContainsFunc(r.Columns, func(c relation.Column) bool { return c.Field == column.Field }) {
			column.Name = column.Value.Column
		}
		fromKey[column.Value.Text], parts = part, append(parts, part)
		r.Key = append(r.Key, relation.Column{Name: column.Name, FromKey: part})
	}
	for i, column := range r.Columns {
		if part := fromKey[column.Value.Text]; part != nil || !column.Value.Constant() {
			r.Columns[i].FromKey = part
		}
	}
	bigint := types.Of(types.BigInt)
	number := expr.New(expr.Cast, "CAST", bigint, expr.IntLiteral(1))
	if k.Several() {
		number = expr.New(expr.Part, "KEY", bigint, expr.IntLiteral(len(parts)+1))
		r.Key = append(r.Key, relation.Column{Name: "ROW_NUMBER()", FromKey: number})
	}
	k.Number = number
	if k.Ties != "" {
		k.Number, r.Key[len(parts)].Name = expr.New(expr.Field, expr.PlaceField, bigint), "the position in the list"
		r.Columns[n.Number].Read, r.Columns[n.Number].FromKey = k.Number, nil
	} else if n.Number >= 0 {
		r.Columns[n.Number].Read, r.Columns[n.Number].FromKey = number, number
	}
}

// chooseRankKind sets the sort order of the ranking r, and handles two cases that are cheaper than
// a general top-N. If PARTITION BY has a window bound, the ranking closes with that window. If a
// stream is ordered by time, the ranking may be a deduplication.
func chooseRankKind(b *clause.Builder, r *relation.Relation, n *relation.Numbering) {
	k, columns := r.Rank, n.Candidates.Columns
	for i, key := range n.By {
		column := columns[n.SortColumns[i]]
		// A time with an exact timing is never null, so it needs no further term for NULLS FIRST.
		key.NullsFirst = key.NullsFirst && !column.Timing.IsExact()
		k.By = append(k.By, b.Terms(column.Read, key)...)
	}
	for _, i := range n.PartitionColumns {
		// A window bound that can be null cannot close the ranking. A bound whose timing was
		// inferred, as through a union, closes it only if the statement takes its second form (see
		// the package comment).
		if t := columns[i].Timing; t.Window != nil && !t.Nullable && (!t.Inferred || b.Forms.Take()) {
			closeWith(r, t)
			k.Until = t.Deadline(columns[i].Read)
			break
		}
	}
	if len(n.SortColumns) > 0 && !k.Input.Updating && k.Ties == "" {
		rankByTime(b, r, n)
	}
}

// rankByTime handles the ranking of a stream whose ORDER BY may end with a time. Outside a window,
// ROW_NUMBER() = 1 by nothing but the event time or PROCTIME() is a deduplication. If the statement
// takes its second form, the first row by another time that lies near the event time is a
// deduplication too, and that time becomes the event time. If the order by time is descending and
// the ranking stays a top-N, the later record wins a tie.
func rankByTime(b *clause.Builder, r *relation.Relation, n *relation.Numbering) {
	k, last := r.Rank, len(n.SortColumns)-1
	by, descending := n.Candidates.Columns[n.SortColumns[last]], n.By[last].Descending
	deduplicates := k.Limit == 1 && last == 0 && n.Number >= 0 && (by.Timing.IsTime() || by.IsProcTime)
	if k.Limit == 1 && k.Window == nil && n.StartsByOtherTime() && b.Forms.Take() {
		k.Retime = relation.RetimeColumns(r.Columns, by.Read, by.Timing)
		deduplicates = true
	}
	if deduplicates && k.Window == nil {
		deduplicate(b, r, by, descending)
	} else if descending && (deduplicates || by.IsProcTime) {
		preferLater(b, k)
	}
}

// closeWith makes the ranking r close together with a window whose bound is in its PARTITION BY.
// bound is the timing of that column. For the top 3 of each hourly window_end, no row can follow
// once the watermark has passed that hour. So r gets tumbling windows that end after the last
// record of each value of the bound, and its results become a stream.
func closeWith(r *relation.Relation, bound eventtime.Timing) {
	// The column is the end of its window plus FromEnd, and the event time is at most Lag.Upper after
	// the column. So last is the latest event time of a record, counted from the end of its window.
	// The windows of w end at Offset+Size, modulo Every, and the new ones end last+1 after that.
	w, last := bound.Window, bound.FromEnd+bound.Lag.Upper
	r.Rank.Window = &eventtime.Window{
		Size: w.Every, Every: w.Every, Offset: (w.Offset + w.Size + last + 1) % w.Every, Zone: w.Zone,
	}
	// When the clocks of a zone go back, two windows can have the same bound in local time. Their
	// rows are then emitted together, later than the end of the first window. exact is false if
	// that can happen, because the bound then has no fixed distance from the event time of the
	// results.
	exact := bound.Local == nil || w.Zone != "" || bound.Lag.Width() < w.Every
	r.Updating, r.Key = false, nil
	for i := range r.Columns {
		if t := &r.Columns[i].Timing; t.Window == w && exact {
			t.Lag = eventtime.Exactly(last - t.FromEnd).Lag
		} else {
			*t = t.HeldFor(bound.LongestWait())
		}
	}
}

// deduplicate makes r keep one row for each key: the earliest, or the latest if last is true. The
// column by has the time. A first row never changes, so that result is a stream. The last rows by
// event time are a versioned table, which a temporal join can read.
func deduplicate(b *clause.Builder, r *relation.Relation, by relation.Column, last bool) {
	k := r.Rank
	k.Deduplicates, k.OnArrival = true, by.IsProcTime
	if !last {
		k.Kind, r.Updating, r.Key = relation.First, false, nil
		return
	}

	r.Versioned = !k.OnArrival
	if r.Versioned {
		preferLater(b, k)
		return
	}

	// Plans of version 0 read these columns as the first item of an array. The text of that expression
	// (expr.Expr.Text) decides the names of the stored aggregates downstream, and the order of the
	// parts of their keys. The columns keep the old text, so that running jobs still find their state.
	k.By = nil
	for i, column := range r.Columns {
		if column.Read.Op == expr.Field {
			r.Columns[i].Read = expr.NamedAs(column.Read, expr.FirstItem(column.Read))
		}
	}
}

// storeVersion gives k an aggregate that keeps one row for each key: it encodes each row as a text,
// and takes the greatest. The text of ROW_VERSION sorts first by a time and an offset. Both are
// constant here (null and 0), so the contents of the rows decide.
func storeVersion(b *bind.Binder, k *relation.Rank, at syntax.Pos) {
	args := []*expr.Expr{expr.CastTo(expr.Null(), types.Of(types.Timestamp)), expr.IntLiteral(0)}
	for _, field := range k.Fields {
		args = append(args, expr.StringLiteral(field.Field), field.Read)
	}
	version := b.Apply(at, "ROW_VERSION", args...)
	k.Aggregates = []relation.Aggregate{
		{Field: "row$" + expr.ShortHash(version.Text), Function: "max", Pos: at, Argument: version},
	}
}

// readFromList updates the columns of r for rows that the ranking has stored whole. They no longer
// count as PROCTIME(), and in a table they have no known distance from the event time. Each column
// also gets the weight of the whole row. Weights limit how long the text of an expression can grow;
// see expr.Weighing.
func readFromList(r *relation.Relation) {
	weight := 0
	for _, field := range r.Rank.Fields {
		weight += field.Read.Weight
	}
	for i := range r.Columns {
		column := &r.Columns[i]
		column.Read, column.IsProcTime = expr.Weighing(column.Read, weight), false
		if r.Updating {
			column.Timing = eventtime.Timing{}
		}
	}
}

// Regroup returns the rows of a top-N under another key, which consists of their own columns. A row
// that moves to another position is deleted under its old position, and inserted under the new one.
// Both changes have the same new key, and may arrive in either order, so a plain delete could come
// last and remove the row. An aggregate counts both changes instead.
func Regroup(b *clause.Builder, in *relation.Relation, key []relation.Column) *relation.Relation {
	var parts []*expr.Expr
	for _, column := range key {
		parts = append(parts, column.Read)
	}
	k := &relation.Rank{
		Kind: relation.Regroup, Input: in, Limit: 1, Fields: relation.SortedByField(in.Columns),
		Key: b.Apply(in.Pos, "ROW", expr.KeyParts(parts)...),
	}
	// Over a table, a key outlives its TTL until all its rows are final. The shortest TTL therefore
	// removes a key as soon as its last row is final.
	k.TTL = "1ms"
	storeVersion(b.Binder, k, in.Pos)
	r := &relation.Relation{Name: in.Name + "-keyed", Pos: in.Pos, Rank: k, Columns: slices.Clone(in.Columns)}
	r.Facts = relation.Facts{Updating: true, Timed: in.Timed, Branches: in.Branches}
	rankKeys(r, &relation.Numbering{Order: &syntax.Order{Pos: in.Pos}, Number: -1})
	readFromList(r)
	return r
}
