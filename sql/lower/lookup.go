package lower

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/analysis"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// This file writes a join with a jdbc table, which queries the database for the rows of its input.
// Package relation models it as an Unnest whose elements are the matching rows. join.go has the
// lookups in the table of a topic.

// matchesField holds the list of results when a changing row can match several rows of the
// database. The verb lookup keeps the key of such a row, so it can emit only one result for it. A
// further operator makes one row of each element.
const matchesField = "found"

// Lookup is an operator that reads a jdbc table.
type Lookup struct {
	Operator string
	Table    *tabledef.Table
}

// lookup writes two operators: a map that keeps only the input columns that the query uses, and an
// operator with the verb lookup. A changing row with several matches also needs a flat_map.
func (l *lowering) lookup(r *relation.Relation) stream {
	k, parent, role := r.Unnest.Lookup, r.Unnest.Parent, "lookup-"+itemName(r.Unnest.Alias)
	s := l.relation(parent.Input)
	l.operator(&s, r, role+"-left", r.Pos, describe(parent.Input.Facts)).setMap(parent.Carried())

	// The result of a changing row is stored. An update or a deletion must retract what was emitted,
	// and the database may have other rows by then.
	var o section
	if r.Updating {
		o = l.stateful(&s, r, role, describe(parent.Input.Facts)+"; state is bounded by the rows of the input")
	} else {
		o = l.operator(&s, r, role, r.Pos, describe(r.Facts))
	}
	l.Lookups = append(l.Lookups, Lookup{o.key.Value, k.Table})

	verb := o.sub("lookup")
	l.lookupTable(verb, k)
	for _, part := range k.By {
		verb.sub("by").setExpr(part.Name, part.Value, l.guards.OfLookupKey(r, part)...)
	}
	for _, c := range parent.Carried() {
		verb.sub("keep").set(c.Field, c.Field)
	}
	if k.Outer {
		verb.set("type", "left")
	}
	if k.On != nil {
		verb.setExpr("on", k.On, analysis.OfLookupCondition(k)...)
	}
	if k.Retry != nil {
		verb.sub("retry").set("after", k.Retry.After)
		verb.sub("retry").set("times", strconv.Itoa(k.Retry.Times))
	}
	if prefilter := l.lookupPrefilter(r); prefilter != nil {
		verb.setExpr("prefilter", prefilter)
	}

	switch {
	case k.Pick != nil:
		setPick(verb, *k.Pick)
	case k.Unique:
		verb.set("unique", "true")
	case r.Updating:
		verb.set("into", matchesField)
		l.operator(&s, r, role+"-each", r.Pos, describe(r.Facts)).set("flat_map", matchesField)
	}
	if k.Filter != nil {
		l.operator(&s, r, role+"-on", k.Filter.Pos, describe(r.Facts)).setExpr("filter", k.Filter)
	}
	return s
}

// setPick makes the verb lookup or join take one match at most.
func setPick(verb section, pick relation.Pick) {
	if pick.Exists {
		verb.set("exists", "true")
		return
	}
	verb.setList("best", sortList(pick.By)...)
}

// lookupPrefilter returns the conditions of the WHERE after the lookup r that read only the table's
// columns, so that the lookup can drop those rows early. It returns nil for:
//   - a LEFT JOIN, which would write nulls in place of a dropped row;
//   - a lookup whose results also go to another query or to a sink, which need all rows;
//   - changing rows, whose results are stored and must survive an edit of that WHERE;
//   - a lookup of the best match, which would take another in place of a dropped row;
//   - a lookup with retries, which would take a dropped row for a missing one;
//   - a lookup by primary key, whose single row is not worth a filter.
func (l *lowering) lookupPrefilter(r *relation.Relation) (all *expr.Expr) {
	k, readers := r.Unnest.Lookup, l.demand.readers[r]
	onlyFeedsQuery := l.demand.outputs[r] == nil && len(readers) == 1 && readers[0].Query != nil
	if k.Outer || k.OneAtMost() || r.Updating || k.Retry != nil || !onlyFeedsQuery {
		return nil
	}

	table := relation.Side{Fields: relation.FieldSet{}}
	for _, c := range k.Columns() {
		table.Fields[relation.LookupPrefix+c.Name.Text] = true
	}

	for _, e := range expr.OperandsOfAnd(readers[0].Query.Where) {
		// Take only the conditions that depend on the row of the database and on nothing else.
		// WHERE computes them again, so they must not read a clock or call a user's function.
		if e.Constant() || !e.Repeatable() || !table.Has(e) {
			continue
		}

		boolean := types.Of(types.Boolean)
		next := expr.New(expr.Call, "IS TRUE", boolean, e)
		if all != nil {
			next = expr.New(expr.Call, "AND", boolean, all, next)
		}
		all = next
	}
	return all
}

// lookupTable sets the keys that describe the table. If the rows of a file replace the table
// (Table.File), it omits the settings for connecting to the database: all of the section postgres
// or mysql except the name of the table, which the verb still requires. It sets a placeholder for
// the option stand_in instead, and the caller of Lower supplies the real rows.
func (l *lowering) lookupTable(verb section, k *relation.Lookup) {
	settings := k.Table.Destination.Lookup
	if k.Table.File != "" {
		verb.set("stand_in", "{}")
		settings = slices.DeleteFunc(slices.Clone(settings), func(s connector.Setting) bool {
			return connector.IsDatabase(s.Path[0]) && s.Path[1] != "table" || s.Path[0] == connector.APISection
		})
	} else {
		l.requireKnownDatabase(k.Table)
	}
	verb.apply(settings)
	if k.Table.IsAPILookup() {
		verb.at(k.Table.Pos).sub(connector.APISection).set("name", k.Table.Name)
	}
	listLocalTimes(verb, k.Table, k.Columns())

	var unpadded []string
	for _, c := range k.Columns() {
		verb.sub("columns").at(c.Name.Pos).set(c.Name.Text, lookupType(c.Type))
		// PostgreSQL pads a CHAR(n) with spaces, but ignores them in comparisons. Weir's comparisons
		// would count them, so such a column is read without them. Spelling begins with a space.
		if strings.HasPrefix(c.Spelling, " CHAR") && !k.Table.IsAPILookup() {
			unpadded = append(unpadded, c.Name.Text)
		}
	}
	if unpadded != nil {
		verb.setList("unpadded", unpadded...)
	}
	verb.set("prefix", relation.LookupPrefix)
}

// listLocalTimes sets the option local_times for a table in MySQL. It names the columns of the type
// TIMESTAMP, which are read as clock times in the zone of the URL. Other times, such as those of
// TIMESTAMP_LTZ, are converted to UTC.
func listLocalTimes(reader section, t *tabledef.Table, columns []syntax.ColumnDef) {
	var names []string
	for _, c := range columns {
		if c.Type.Kind == types.Timestamp {
			names = append(names, c.Name.Text)
		}
	}
	if names != nil && t.Destination.Database == connector.MySQL {
		reader.sub(connector.MySQL).setList("local_times", names...)
	}
}

// lookupType returns a type of lookup.columns. The expressions convert it to the exact SQL type.
func lookupType(t types.Type) string {
	switch {
	case t.Kind == types.Decimal:
		return "decimal"
	case t.IsTimestamp():
		return withDigits("timestamp", t)
	case t.IsComposite():
		return "any"
	}
	return cmp.Or(columnTypes[t.Kind], "string")
}
