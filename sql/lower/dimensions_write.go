package lower

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// dimensions.go decides which joins of a chain can run among the dimension tables, before the large
// table, the fact, is joined. This file writes the operators of that form. "Written" means the
// order of the joins in the script, and the host of a moved join is the join whose right input it
// extends.

// withDimensionsFirst returns the further forms of a job in which the dimensions are joined first:
// one for the script's own order of joins, and one for each other order. It leaves out those in
// which no join can move.
//
// The form that is derived from the order which a new job would take is marked as Preferred.
func withDimensionsFirst(written *Pipeline) (forms []*Pipeline) {
	ofNewJob := written
	if i := slices.IndexFunc(written.Reordered, func(p *Pipeline) bool { return p.Preferred }); i >= 0 {
		ofNewJob = written.Reordered[i]
	}
	for _, p := range append([]*Pipeline{written}, written.Reordered...) {
		if !p.HasMovableJoins {
			continue
		}
		o := p.options
		o.DimensionsFirst = true
		if form := lowerJob(o, new(syntax.Report)); form != nil {
			form.Preferred, form.MovesOn = p == ofNewJob, p.MovesOn
			forms = append(forms, form)
		}
	}
	return forms
}

// chainWriter writes a chain with its moved joins. Each operator that joins the fact takes the name
// and the result fields of the last written join that it stands for. So the readers get the same
// table in both forms.
type chainWriter struct {
	*lowering
	chain joinChain
}

// write writes the whole chain, and returns its results. Only the joins that stay in their place
// read the fact. Each of them also stands for the moved joins that directly follow it.
func (w chainWriter) write() stream {
	s, _ := w.side(w.chain[0].Relation, joinRole(w.chain[0].Relation)+"-left", w.chain[0].Join.Left)
	for first := 0; first < len(w.chain); {
		last := first
		for last+1 < len(w.chain) && w.chain.moves(last+1) {
			last++
		}
		if first > 0 {
			w.carry(&s, first)
		}
		w.joinFact(&s, first, last)
		first = last + 1
	}
	return s
}

// carry writes the map operator that selects the columns for the left side of join i. Besides those
// that the written join carries, it passes on the early columns: those that the script adds only in
// a later join, but that are there already because that join has moved.
func (w chainWriter) carry(s *stream, i int) {
	r := w.chain[i].Relation
	_, early := w.chain.earlyColumns(i - 1)
	w.operator(s, r, joinRole(r)+"-left", r.Pos, describe(r.Facts)).setMap(append(r.Join.Left.Carried(), early...))
}

// joinFact writes the operator that joins the fact with the dimension of chain[first]. The joins
// after that one, up to chain[last], have moved to their hosts. So the operator gets the name and
// the result fields of chain[last]. The further conditions (Join.Filter) of all those joins may
// read the fact, and so follow as filters.
func (w chainWriter) joinFact(s *stream, first, last int) {
	c, r := w.chain, w.chain[first].Relation
	named := *c[last].Relation
	named.Join, named.Pos = r.Join, r.Pos
	verb := w.joinByKey(s, &named, joinRole(c[last].Relation), r.Join.Left.Key, w.dimension(first))
	// FactJoins lists the last join of each chain. The compiler tests those joins before it lets a
	// new job take this form.
	if last == len(c)-1 {
		w.FactJoins = append(w.FactJoins, s.names...)
	}
	if on := r.Join.On; on != nil {
		verb.setExpr("on", r.Join.OfSides(on))
	}

	// selectAs adds column to the results of the verb under the name field, and returns that name.
	// The column is on the right if it comes from this dimension or from a join that has moved
	// there.
	selectAs := func(field string, column chainColumn) string {
		from := "left." + c.fieldAfter(first, column)
		if !c.isLeft(column) && c[column.join].host == first {
			from = "right." + c.fieldInDimension(column)
		}
		verb.sub("select").setDefault(field, from)
		return field
	}
	for _, result := range c.results(last) {
		selectAs(result.Field, c.origin(last, result.Field))
	}
	early, _ := c.earlyColumns(last)
	for _, column := range early {
		selectAs(column.spareField(), column)
	}

	for i := first; i <= last; i++ {
		if filter := c[i].Join.Filter; filter != nil {
			renamed := withFields(filter, func(field string) string {
				column := c.origin(i, field)
				return selectAs(c.fieldAfter(last, column), column)
			})
			o := w.operator(s, c[i].Relation, joinRole(c[i].Relation)+"-on", filter.Pos, describe(r.Facts))
			o.setExpr("filter", renamed)
		}
	}
}

// dimension writes the right input of the join host, with the joins that have moved there.
func (w chainWriter) dimension(host int) stream {
	c := w.chain
	s := w.rightTable(c[host].Relation)
	var fields []string
	for _, carried := range c[host].Join.Right.Carried() {
		fields = append(fields, carried.Field)
	}

	for i := host + 1; i < len(c); i++ {
		if c[i].host != host {
			continue
		}
		// The moved join now extends the dimension, so its results have the key of that table. EXPLAIN
		// prints the key from Facts.
		moved := *c[i].Relation
		moved.Facts = c[host].Join.Right.Input.Facts
		key := withFields(moved.Join.Left.Key, func(field string) string { return c.fieldInDimension(c.origin(i, field)) })
		selected := w.joinByKey(&s, &moved, joinRole(&moved)+"-early", key, w.rightTable(c[i].Relation)).sub("select")

		for _, field := range fields {
			selected.set(field, "left."+field)
		}
		for _, carried := range moved.Join.Right.Carried() {
			field := chainColumn{i, carried.Field}.spareField()
			selected.set(field, "right."+carried.Field)
			fields = append(fields, field)
		}
	}
	return s
}

// rightTable writes the right input of the join r, under the key of that join.
func (w chainWriter) rightTable(r *relation.Relation) stream {
	s, _ := w.side(r, joinRole(r)+"-right", r.Join.Right)
	if r.Join.Right.Key != nil {
		w.rekey(&s, r, joinRole(r))
	}
	return s
}

// joinByKey adds the operator of the join r, and returns its verb.
func (w chainWriter) joinByKey(s *stream, r *relation.Relation, role string, key *expr.Expr, right stream) section {
	o := w.stateful(s, r, role, describe(r.Facts)+"; "+boundedByTables)
	s.tombstones = false // s is now the table of the join's results, and needs no dropTombstones
	o.setExpr("key", key)
	verb := o.sub("join")
	verb.set("with", right.names[0])
	verb.set("type", r.Join.Type)
	return verb
}

// withFields returns e with other names for its fields. Messages still name the same columns.
func withFields(e *expr.Expr, rename func(field string) string) *expr.Expr {
	renamed := e.Replace(func(part *expr.Expr) *expr.Expr {
		if part.Op != expr.Field {
			return nil
		}
		field := expr.Stored(part, expr.Field, rename(part.Name))
		field.Column = part.Column
		return field
	})
	renamed.Pos = e.Pos
	return renamed
}
