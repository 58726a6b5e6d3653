package lower

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// If each row of a top 10 has its position as its key, a new first row changes all ten. If nothing
// reads the position, a row can keep its key while it is in the list, and a new first row changes
// only one. This file checks whether any reader downstream can observe the position.
//
// In the code, the number is the result of ROW_NUMBER, RANK or DENSE_RANK.

// showsPositions reports whether a result can depend on the position of a row in the top-N r. If none
// can, each row keeps its key while it is in the list.
func (l *lowering) showsPositions(r *relation.Relation) bool {
	p := positions{demand: l.demand, number: r.Rank.Number}
	// With RANK or DENSE_RANK, the number is an ordinary field of the row (expr.PlaceField). Reading
	// it then does not observe the position in the key.
	if r.Rank.Ties != "" {
		return p.shownBehind(r, nil)
	}
	return p.shownBehind(r, numberReads{p.number})
}

// positions follows the keys and the numbers of a top-N through WHERE and SELECT.
type positions struct {
	demand
	// number reads the number from the results of the top-N itself.
	number *expr.Expr
}

// numberReads has the expressions that read the number from a relation.
type numberReads []*expr.Expr

func (reads numberReads) has(e *expr.Expr) bool {
	return slices.ContainsFunc(reads, func(read *expr.Expr) bool { return expr.SameText(e, read) })
}

func (reads numberReads) usedBy(e *expr.Expr) bool { return e.Contains(reads.has) }

// shownBehind reports whether an output or a reader downstream of r can observe the position. reads
// are the expressions by which they would read it from r. The result of a SELECT and a sink of a
// pipeline file show the keys of the rows, and so always observe it.
func (p positions) shownBehind(r *relation.Relation, reads numberReads) bool {
	if out := p.outputs[r]; out != nil {
		showsKeys := out.Target == nil || isOfPipeline(out.Target)
		// Any other sink observes it if a column copies the number, or if the sink's key reads it.
		if showsKeys || reads != nil || (numberReads{p.number}).usedBy(out.Key) {
			return true
		}
	}
	return slices.ContainsFunc(p.readers[r], func(reader *relation.Relation) bool { return p.shownBy(reader, reads) })
}

// shownBy reports whether the reader r uses the position, or passes it on to something that does.
func (p positions) shownBy(r *relation.Relation, reads numberReads) bool {
	switch q := r.Query; {
	case r.Join != nil:
		// A join observes the position if it computes with the number, or if it joins a side by the
		// key that its records have already (Key is nil) and a column of that side reads the
		// number.
		isNumber := func(c relation.Column) bool { return reads.usedBy(c.Read) }
		takesKey := func(s *relation.Side) bool { return s.Key == nil && slices.ContainsFunc(s.Input.Columns, isNumber) }
		return takesKey(r.Join.Left) || takesKey(r.Join.Right) || slices.ContainsFunc(r.Expressions(), reads.usedBy)
	// Other kinds of steps are not analyzed. They count as observers if they get the number.
	case q == nil:
		return reads != nil
	case q.Group != nil:
		return slices.ContainsFunc(p.overInput(r, needed.All()), reads.usedBy)
	case reads.usedBy(q.Where), reads.usedBy(q.Having):
		return true
	}

	// A column that only copies the number passes it on. One that computes with it observes it.
	var copies numberReads
	for _, c := range r.Columns {
		if reads.has(c.Value) && c.Read != nil {
			copies = append(copies, c.Read)
		} else if reads.usedBy(c.Value) {
			return true
		}
	}
	return p.shownBehind(r, copies)
}
