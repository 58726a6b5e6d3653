package joins

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// IsLookup reports whether a join queries a database for each row: it has FOR SYSTEM_TIME AS OF,
// and its right side is a jdbc or http table. There is one exception, for a table whose rows come from an
// input file in place of the database (t.File). If that table has a PRIMARY KEY (right.Updating)
// and the left side is a stream, the join is an ordinary temporal join with the file's rows. Other
// inputs remain a lookup, in which the file stands in for the database: a temporal join refuses a
// right side without a key, and a table on the left unless it matches by that key.
func IsLookup(def *syntax.Join, left, right *clause.Input) bool {
	t := right.Table
	if def.Right.AsOf == nil || t == nil || t.Destination == nil {
		return false
	}
	isRemote := t.Destination.Connector == connector.JDBC || t.IsAPILookup()
	return isRemote && (t.File == "" || !right.Updating || left.Updating)
}

// CheckLookup checks a join for which IsLookup is true. It returns nil after an error.
//
// The result is a relation.Unnest, because a lookup repeats each left row for its matches, as UNNEST
// does for the elements of an array. A later temporal join cannot read that result as its table,
// which is why Loadable and Versioned are false.
func CheckLookup(b *clause.Builder, q clause.Context, def *syntax.Join, left, right *clause.Input) *clause.Input {
	earlier := len(b.Errors)
	checkLookupClause(b, def, left, right)

	k := &relation.Lookup{Table: right.Table, Outer: def.Type == syntax.Left, Used: map[string]bool{}}
	k.Retry = hintedRetry(b, q, right)
	j := &relation.Join{Left: clause.NewSide(left, "l_", def.Pos), Right: lookupSide(k, right)}
	on, names := using(b, def, [2]*relation.Side{j.Left, j.Right})
	if def.On != nil {
		on = b.Conjuncts(b.PerRow(b.Condition(names, def.On, "ON"), "ON"))
	}
	k.Pick = pickOf(b, def, names, keyColumns(right, j.Right.Columns))
	if len(b.Errors) > earlier || b.Exhausted() {
		return nil
	}

	on = likeKeys(j, on)
	k.On = pairCondition(b.Binder, without(on, addLookupKeys(k, j, on)))
	// ON gives no key that depends on the row, so an inner join looks for one in WHERE.
	if !k.Outer && !slices.ContainsFunc(k.By, func(part relation.Column) bool { return !part.Value.Constant() }) {
		addKeysOfWhere(b, q, k, j, names)
	}
	if k.By == nil {
		b.Errorf(def.Pos, "a lookup in %s needs a key; "+
			"use = between a column of %s, unchanged, and a value of the same type", serverOf(right), right.Alias)
		return nil
	}

	isOpen := func(name string) bool { return lacksKey(k, name) }
	k.Unique = right.Updating && !slices.ContainsFunc(k.Table.KeyNames(), isOpen)
	completeLookupColumns(b.Binder, k, def.Pos, j.Right.Columns)
	_, names = using(b, def, [2]*relation.Side{j.Left, j.Right})

	r := &relation.Relation{Name: q.Name, Previously: q.Previously, Pos: def.Pos, Facts: left.Facts}
	r.Unnest = &relation.Unnest{Parent: j.Left, Alias: right.Alias, Lookup: k, Outer: k.Outer}
	r.Loadable, r.Versioned = false, false
	// If a row of a left table can have several results, its key alone identifies none of them, so the
	// position of the match is added.
	if r.Updating && !k.OneAtMost() {
		keyByPosition(r, names.Columns)
	}
	return &clause.Input{Relation: r, Names: names, Alias: left.Alias, TTL: left.TTL}
}

// checkLookupClause reports what a lookup in a database cannot have: a repeated alias, METADATA
// columns, another type than inner or left, and a time other than PROCTIME().
func checkLookupClause(b *clause.Builder, def *syntax.Join, left, right *clause.Input) {
	for _, alias := range right.Names.Tables {
		RequireNewAlias(b, def.Pos, left, alias)
	}
	for _, column := range right.Table.Columns {
		if column.Metadata != "" && !right.Table.IsAPILookup() { // CREATE TABLE reports those
			b.Errorf(column.Name.Pos, "a row of a database has no metadata; remove the column %s", column.Name.Text)
		}
	}

	asOf := def.Right.AsOf
	if def.Type != syntax.Inner && def.Type != syntax.Left {
		b.Unsupported(asOf.Pos, strings.ToUpper(def.Type)+" JOIN with FOR SYSTEM_TIME AS OF", "use JOIN or LEFT JOIN")
	}
	if syntax.CallsProcTime(asOf) {
		return
	}

	at, columns := b.Bind(left.Names, asOf), left.Names.Columns
	if !at.Has(expr.HasError) && !relation.IsProcTime(at, columns) {
		b.Errorf(asOf.Pos, "%s has only the current rows of %s; write FOR SYSTEM_TIME AS OF PROCTIME()",
			serverOf(right), right.Table.Name)
	}
}

// serverOf says what has the rows of a lookup, for a message.
func serverOf(right *clause.Input) string {
	if right.Table.IsAPILookup() {
		return "an API"
	}
	return "a database"
}

// lookupSide returns the columns of the table as the results of the lookup have them, in fields
// that start with relation.LookupPrefix. Reading a column adds its fields to k.Used.
func lookupSide(k *relation.Lookup, table *clause.Input) *relation.Side {
	s := &relation.Side{Fields: relation.FieldSet{}}
	for _, f := range k.Table.Fields {
		s.Fields[relation.LookupPrefix+f.Name.Text] = true
	}

	for _, original := range table.Names.Columns {
		read := original.Read
		if original.IsProcTime {
			read = expr.ProcTime()
		}
		s.Columns = append(s.Columns, relation.Column{
			Name: original.Name, Table: original.Table, CarriedAs: relation.LookupPrefix + original.Name,
			Qualified: original.Qualified, Read: withLookupPrefix(read), Use: func() { useColumns(k, read) },
		})
	}
	return s
}

func useColumns(k *relation.Lookup, e *expr.Expr) {
	if e.Op == expr.Field {
		k.Used[e.Name] = true
	}
	for _, arg := range e.Args {
		useColumns(k, arg)
	}
}

func withLookupPrefix(e *expr.Expr) *expr.Expr {
	switch {
	case e.Op == expr.Field:
		return expr.New(expr.Field, relation.LookupPrefix+e.Name, e.Type)
	case e.Args == nil:
		return e
	}

	var args []*expr.Expr
	for _, arg := range e.Args {
		args = append(args, withLookupPrefix(arg))
	}
	return expr.New(e.Op, e.Name, e.Type, args...)
}

func lacksKey(k *relation.Lookup, name string) bool {
	return !slices.Contains(relation.NamesOf(k.By), name)
}

// addKeysOfWhere adds the equalities in WHERE to the key by which the database is queried. It notes
// each equality of strings in b.Ensured, so that WHERE does not check it again. A database takes
// some different strings for equal, such as a uuid in upper and in lower case, and WHERE would drop
// those matches.
func addKeysOfWhere(b *clause.Builder, q clause.Context, k *relation.Lookup, j *relation.Join, names *clause.Scope) {
	for _, e := range syntax.SplitAnd(q.Where) {
		q.Where = e
		conditions := b.Borrowed(q, names)
		if b.Exhausted() {
			return
		}
		ensured := addLookupKeys(k, j, conditions)
		if len(conditions) == 1 && len(ensured) == 1 && k.By[len(k.By)-1].Read.Type.Kind == types.String {
			b.Ensured.Add(e)
		}
	}
}

// addLookupKeys adds the equalities among conditions to k.By, the key by which the database is
// queried. It returns those that the query makes true, and that so need no other check. One operand
// must be a plain column of the table that is not nested and not in the key yet. A cast that only
// widens that column is ignored.
func addLookupKeys(k *relation.Lookup, j *relation.Join, conditions []*expr.Expr) (ensured []*expr.Expr) {
	for _, c := range comparisons(j, conditions) {
		column := c.Right
		if column.Op == expr.Cast && types.Widens(column.Args[0].Type, column.Type) {
			column = column.Args[0]
		}

		name := strings.TrimPrefix(column.Name, relation.LookupPrefix)
		// A STRING column that is compared with a number cannot be a key. The comparison reads '1'
		// and '01' as the same number, and a search for the text would not.
		if c.Op != "=" || column.Op != expr.Field || column.Type.IsNested() || !lacksKey(k, name) ||
			c.Of.ComparesTextWithNumber() && column.Type.Kind == types.String {
			continue
		}

		value := *c.Left
		value.Pos = cmp.Or(value.Pos, c.Of.Pos)
		// A DATE column is searched by the date of the timestamp alone. The equality also requires
		// midnight, so it must still be checked.
		if column.Type.Kind == types.Date && value.Type.IsTimestamp() {
			value = *expr.CastTo(&value, column.Type)
		} else {
			ensured = append(ensured, c.Of)
		}
		k.By = append(k.By, relation.Column{Name: name, Value: &value, Read: column})
	}
	return ensured
}

// completeLookupColumns adds the weight of the key (its size, for the limits of the script) to that
// of each column of the table, because the description of such a column in a checkpoint includes
// the whole key. In a left join, it also makes the computed columns null for a row without a match.
// Such a row is recognized by a null in the first key column, which no match can have.
func completeLookupColumns(b *bind.Binder, k *relation.Lookup, at syntax.Pos, columns []relation.Column) {
	weight := 0
	for _, part := range k.By {
		weight += part.Value.Weight
	}

	for i := range columns {
		read := columns[i].Read
		if k.Outer && read.Op != expr.Field {
			read = b.Apply(at, "IF", b.Apply(at, "IS NULL", k.By[0].Read), expr.Null(), read)
		}
		columns[i].Read = expr.Weighing(read, weight)
	}
}
