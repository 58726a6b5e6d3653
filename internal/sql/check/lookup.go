package check

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// LookupPrefix begins the field of each column that a Lookup reads.
const LookupPrefix = "r_"

// Lookup finds the rows of a jdbc table for each row of the parent of an Unnest.
type Lookup struct {
	Table *Table
	// By has the compared columns by Name, each with the Value that it must equal.
	By []Column
	// On has the further conditions, and may be nil.
	On *Expr
	// Outer is true for LEFT JOIN, and Unique if By covers the PRIMARY KEY.
	Outer, Unique bool

	// used has the names of the columns that the query reads.
	used map[string]bool
}

// Columns returns the columns to read from the database.
func (k *Lookup) Columns() []syntax.ColumnDef {
	return slices.DeleteFunc(slices.Clone(k.Table.Fields), func(c syntax.ColumnDef) bool { return !k.used[c.Name.Text] })
}

// isLookup reports whether a join reads a database. With a file in its place, a table with a PRIMARY
// KEY is joined to a stream like any other.
func isLookup(def *syntax.Join, left, right *input) bool {
	t := right.Table
	if def.Right.AsOf == nil || t == nil || t.Destination == nil {
		return false
	}
	return t.Destination.Connector == connector.JDBC && (t.File == "" || !right.Updating || left.Updating)
}

// joinLookup checks such a join. It returns nil after an error.
func joinLookup(b *builder, q fromContext, def *syntax.Join, left, right *input) *input {
	earlier := len(b.Errors)
	checkLookupClause(b, def, left, right)

	k := &Lookup{Table: right.Table, Outer: def.Type == syntax.Left, used: map[string]bool{}}
	j := &Join{Left: newSide(left, "l_", def.Pos), Right: lookupSide(k, right)}
	on, names := using(b, def, [2]*Side{j.Left, j.Right})
	if def.On != nil {
		on = b.conjuncts(b.perRow(b.condition(names, def.On, "ON"), "ON"))
	}
	if len(b.Errors) > earlier || b.exhausted() {
		return nil
	}

	k.On = pairCondition(b.binder, without(on, addLookupKeys(k, j, on)))
	if !k.Outer && !slices.ContainsFunc(k.By, func(part Column) bool { return !part.Value.Constant() }) {
		addLookupKeys(k, j, b.borrowed(q, names))
	}
	if k.By == nil {
		b.Errorf(def.Pos, "a lookup in PostgreSQL needs a key; "+
			"use = between a column of %s, unchanged, and a value of the same type", right.alias)
		return nil
	}

	isOpen := func(name string) bool { return lacksKey(k, name) }
	k.Unique = right.Updating && !slices.ContainsFunc(k.Table.KeyNames(), isOpen)
	completeLookupColumns(k, b.binder, def.Pos, j.Right.columns)
	_, names = using(b, def, [2]*Side{j.Left, j.Right})

	r := &Relation{Name: q.name, Previously: q.previously, Pos: def.Pos, Facts: left.Facts}
	r.Unnest = &Unnest{Parent: j.Left, Alias: right.alias, Lookup: k, outer: k.Outer}
	r.loadable, r.versioned = false, false
	if r.Updating && !k.Unique {
		keyByPosition(r, names.columns)
	}
	return &input{Relation: r, names: names, alias: left.alias, ttl: left.ttl}
}

func checkLookupClause(b *builder, def *syntax.Join, left, right *input) {
	requireNewAlias(b, def.Pos, left, right.alias)
	for _, column := range right.Table.columns {
		if column.Metadata != "" {
			b.Errorf(column.Name.Pos, "a row of PostgreSQL has no metadata; remove the column %s", column.Name.Text)
		}
	}

	asOf := def.Right.AsOf
	if def.Type != syntax.Inner && def.Type != syntax.Left {
		b.Unsupported(asOf.Pos, strings.ToUpper(def.Type)+" JOIN with FOR SYSTEM_TIME AS OF", "use JOIN or LEFT JOIN")
	}
	if callsProcTime(asOf) {
		return
	}

	at, columns := b.bind(left.names, asOf), left.names.columns
	if !at.has(hasError) && !isProcTime(at, columns) {
		b.Errorf(asOf.Pos, "PostgreSQL has only the current rows of %s; write FOR SYSTEM_TIME AS OF PROCTIME()",
			right.Table.Name)
	}
}

// lookupSide returns the columns of the table as the results of the lookup have them.
func lookupSide(k *Lookup, table *input) *Side {
	s := &Side{fields: fieldSet{}}
	for _, f := range k.Table.Fields {
		s.fields[LookupPrefix+f.Name.Text] = true
	}

	for _, original := range table.names.columns {
		read := original.read
		if original.isProcTime {
			read = procTime()
		}
		s.columns = append(s.columns, Column{
			Name: original.Name, table: original.table, carriedAs: LookupPrefix + original.Name,
			read: withLookupPrefix(read), use: func() { useColumns(k, read) },
		})
	}
	return s
}

func useColumns(k *Lookup, e *Expr) {
	if e.Op == Field {
		k.used[e.Name] = true
	}
	for _, arg := range e.Args {
		useColumns(k, arg)
	}
}

func withLookupPrefix(e *Expr) *Expr {
	switch {
	case e.Op == Field:
		return newExpr(Field, LookupPrefix+e.Name, e.Type)
	case e.Args == nil:
		return e
	}

	var args []*Expr
	for _, arg := range e.Args {
		args = append(args, withLookupPrefix(arg))
	}
	return newExpr(e.Op, e.Name, e.Type, args...)
}

func lacksKey(k *Lookup, name string) bool { return !slices.Contains(namesOf(k.By), name) }

// addLookupKeys makes keys of the equalities among conditions, and returns those that need no other check.
func addLookupKeys(k *Lookup, j *Join, conditions []*Expr) (ensured []*Expr) {
	for _, c := range comparisons(j, conditions) {
		column := c.right
		if column.Op == Cast && widens(column.Args[0].Type, column.Type) {
			column = column.Args[0]
		}

		name := strings.TrimPrefix(column.Name, LookupPrefix)
		if c.op != "=" || column.Op != Field || column.Type.IsNested() || !lacksKey(k, name) ||
			c.of.ComparesTextWithNumber() && column.Type.Kind == types.String {
			continue
		}

		value := *c.left
		value.Pos = cmp.Or(value.Pos, c.of.Pos)
		if column.Type.Kind == types.Date && value.Type.IsTimestamp() { // the condition checks the time of day
			value = *cast(&value, column.Type)
		} else {
			ensured = append(ensured, c.of)
		}
		k.By = append(k.By, Column{Name: name, Value: &value, read: column})
	}
	return ensured
}

// widens reports whether a cast leaves each value as it is, so that the database can compare without.
func widens(from, to types.Type) bool {
	if from.IsNumber() && to.IsNumber() {
		return to.Kind == types.Double || types.Lossless(from, to)
	}
	return from.IsTemporal() && to.HasClock() && from.IsTime() == to.IsTime() &&
		to.Precision >= min(from.Precision, 3)
}

// completeLookupColumns gives the columns the weight of the key, which their stored meanings quote. It also
// makes the computed ones null for a row without a match, which alone has a null key.
func completeLookupColumns(k *Lookup, b *binder, at syntax.Pos, columns []Column) {
	weight := 0
	for _, part := range k.By {
		weight += part.Value.weight
	}

	for i := range columns {
		read := columns[i].read
		if k.Outer && read.Op != Field {
			read = b.apply(at, "IF", b.apply(at, "IS NULL", k.By[0].read), null(), read)
		}
		columns[i].read = weighing(read, weight)
	}
}

// OfLookupKey returns the guards of a part of the key of the lookup r.
func (g *Guards) OfLookupKey(r *Relation, part Column) []*Expr {
	conditions := slices.Concat(operandsOfAnd(r.Unnest.Lookup.On), g.required(r))
	return guarding(part.Value, impliedByAll(r.Unnest.Parent, conditions))
}
