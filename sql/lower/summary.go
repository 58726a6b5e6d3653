package lower

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// The values of scriptnames.Summary.Writes that several clauses share.
const (
	writesAtWindowEnd = "once, when the watermark passes the end of the window"
	writesInTime      = "when the watermark passes the time of the row"
	writesOnArrival   = "as rows arrive"
)

// summarizer describes the clauses with state for weir plan. Their lifetimes are those that EXPLAIN prints.
type summarizer struct{ *lowering }

// summaries returns, by operator, what each clause with state stores, for how long, and when it
// writes. Call it after all relations have been lowered, which fills l.stateOf.
func summaries(l *lowering) map[string]scriptnames.Summary {
	all := map[string]scriptnames.Summary{}
	for r, operator := range l.stateOf {
		all[operator] = summarizer{l}.of(r)
	}
	return all
}

// of returns the summary of r. It starts with the words for a step that only stores the current
// rows of a table, and then replaces those that differ for the kind of r.
func (s summarizer) of(r *relation.Relation) scriptnames.Summary {
	about := scriptnames.Summary{
		Stores: "the current rows", Lifetime: "state is bounded by the rows of the input", Writes: writesOnArrival,
	}
	if s.timed[r] && s.Script.Session.InTimeOrder {
		about.Writes = writesInTime
	}

	switch {
	case r.Query != nil && r.Query.Group != nil:
		s.ofGroup(&about, r)
	case r.Join != nil:
		s.ofJoin(&about, r)
	case r.Rank != nil:
		s.ofRank(&about, r)
	case r.Over != nil:
		about.Stores = "the frame or the running values" + forEach(keyColumns(r.Over.Key, r))
		about.Lifetime, _ = s.overBound(r)
		if !r.Over.OnArrival {
			about.Writes = writesInTime
		}
	case r.ReadsChangelog():
		about.Lifetime = changelogBound
	case r.HasTimers():
		s.ofTimers(&about, r)
	case r.Recognize != nil:
		about.Stores = "the partial matches" + forEach(keyColumns(r.Recognize.Key, r))
		about.Lifetime = "a partial match may last " + s.matchWithin(r)
		if !r.Recognize.OnArrival {
			about.Writes = "when the watermark passes the row that decides a match"
		}
	case r.WindowRows != nil:
		about.Stores, about.Lifetime, about.Writes = "every row of each open window", endsWithWindow, writesAtWindowEnd
	case r.Union != nil:
		about.Lifetime = s.unionBound(r)
	// The only other state of a stream is that of the operator with which orderFor sorts it.
	case !r.Updating:
		about.Stores, about.Lifetime = "the rows that wait for their turn", "a row leaves when it is written"
	}
	return about
}

// forEach returns words for a key, such as " for each (shop, day)".
func forEach(key []scriptnames.KeyColumn) string {
	var names []string
	for _, c := range key {
		names = append(names, c.Name)
	}
	switch len(names) {
	case 0:
		return ""
	case 1:
		return " for each " + names[0]
	}
	return " for each (" + strings.Join(names, ", ") + ")"
}

func (s summarizer) ofGroup(about *scriptnames.Summary, r *relation.Relation) {
	g := r.Query.Group
	about.Stores = "the aggregates" + forEach(keyColumns(g.Key, r))
	about.Lifetime = s.bound(r)
	switch {
	case g.Window != nil:
		about.Stores += " in each open window"
		about.Writes = writesAtWindowEnd
	case s.batches(r):
		about.Writes = "the changed groups, at each checkpoint"
	}
}

// ofRank fills in the summary of a top-N or a deduplication. If the input is a table, the operator
// stores all its rows, because any row may move up when another is deleted. To keep the first row
// of each key of a stream, it stores only a mark that the key has been seen.
func (s summarizer) ofRank(about *scriptnames.Summary, r *relation.Relation) {
	k := r.Rank
	rows := "one row"
	switch {
	case k.Input.Updating:
		rows = "all rows"
	case k.Kind == relation.First:
		rows = "a mark"
	case k.Several():
		rows = fmt.Sprint("the rows up to rank ", k.Limit)
	}
	about.Stores = rows + forEach(keyColumns(k.Key, r))
	about.Lifetime = s.rankBound(r)

	if k.Window != nil {
		about.Writes = writesAtWindowEnd
	} else if k.Kind == relation.First && !k.OnArrival {
		about.Writes = writesInTime
	}
}

// keptSide names the side whose rows an outer join keeps without a match. It is "" for other joins.
// A RIGHT JOIN needs no case, because its sides have been swapped to make it a LEFT JOIN.
func keptSide(j *relation.Join) string {
	switch j.Type {
	case syntax.Left:
		return cmp.Or(j.Left.Alias, "the subquery")
	case syntax.Full:
		return "either side"
	}
	return ""
}

// ofJoin fills in the summary of a join. For an outer join, it also tells what becomes of a row
// without a match.
func (s summarizer) ofJoin(about *scriptnames.Summary, r *relation.Relation) {
	j := r.Join
	about.Stores = "the rows of both sides"
	if side := keptSide(j); side != "" {
		about.Outer = strings.ToUpper(j.WrittenType)
		about.Unmatched = "a row of " + side + " is written with nulls"
		if j.Kind == relation.Regular || j.Kind == relation.Tables {
			about.Unmatched += ", and replaced when a match arrives"
		}
	}
	switch j.Kind {
	case relation.Regular:
		about.Stores = fmt.Sprintf("the rows of both sides, with %s on the right", cmp.Or(j.Right.Alias, j.Alias))
		about.Lifetime = s.regularBound(r)
		if s.timed[r] && !j.OnArrival {
			about.Writes = writesInTime
		}
	case relation.Interval:
		about.Lifetime = "state ends with the time bounds"
		if j.Type != syntax.Inner {
			about.Writes = writesInTime + ", or the end of its interval if it has no match"
		}
	case relation.AsOf:
		about.Stores = "the versions of " + j.Alias + ", and the rows that may still read them"
		about.Lifetime = versionsBound(j)
		about.Writes = writesInTime
	case relation.Latest:
		about.Stores = "the current rows of " + j.Alias
		about.Lifetime = "state is bounded by the rows of that table"
		about.Writes += ", once the table is loaded"
	}
}

// versionsBound describes how long a temporal join keeps the old versions of its table. If the left
// rows change (RowTime is set), they may read any earlier time, so only a TTL ends a version.
func versionsBound(j *relation.Join) string {
	switch {
	case j.RowTime == nil:
		return "a version ends when the watermark passes the next one"
	case connector.Expires(j.History):
		return "replaced versions expire after " + j.History
	}
	return "versions are kept forever"
}
