package check

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// createTable checks CREATE TABLE and ALTER TABLE. It first expands LIKE and AS SELECT into a plain
// CREATE TABLE, plus an INSERT for AS. A job therefore keeps its state if its author later replaces
// the short form by those statements.
func createTable(c *checker, s *syntax.CreateTable) {
	if s.Distributed {
		c.Warnf(s.Name.Pos, "DISTRIBUTED is ignored; the topic has its own partitions, "+
			"and 'key.fields' or the PRIMARY KEY chooses among them")
	}

	if s.Alters {
		alterTable(c, s)
		return
	}

	def := s
	var insert *syntax.Insert
	switch {
	case s.Like != nil:
		def = expandLike(c, *s)
	case s.Query != nil:
		def, insert = expandAs(c, *s)
	}

	switch {
	case !c.isNew(s.Name, s.IfNotExists):
	case def == nil:
		// The name is declared without a relation, so that its uses cause no further errors.
		c.declare(s.Name, nil)
	default:
		c.declare(s.Name, c.tables.Declare(def))
	}
	if insert != nil {
		c.addInsert(insert)
	}
}

// alterTable checks ALTER TABLE, which arrives as a CREATE TABLE that is LIKE the table itself. The
// new table replaces the old one for the statements that follow.
func alterTable(c *checker, s *syntax.CreateTable) {
	def := expandLike(c, *s)
	if def == nil {
		return
	}

	former := c.lookup(s.Name).Table
	def.Name.Text, def.Stored = former.Name, former.Definition.Stored
	dropName(c, &syntax.Drop{Name: def.Name, IfExists: true})

	r := c.tables.Declare(def)
	if r != nil {
		r.Table.Origin = former.Origin
	}
	c.declare(def.Name, r)
}

// expandAs returns the two statements that CREATE TABLE AS stands for, or nil after an error.
func expandAs(c *checker, def syntax.CreateTable) (*syntax.CreateTable, *syntax.Insert) {
	if def.Options == nil && def.Stored == nil {
		c.Errorf(def.Name.Pos, "the table needs WITH ('connector' = ...) before AS; to name a query, use CREATE VIEW")
		return nil, nil
	}

	r := tryQuery(c, def.Name.Text, def.Query)
	if r == nil {
		return nil, nil
	}
	return withColumnsOf(c, r, def)
}

// tryQuery checks a query that will be checked again, and keeps only its errors. It returns nil if
// the query has an error.
func tryQuery(c *checker, name string, s *syntax.Select) *relation.Relation {
	start := progressOf(c)
	r, _ := inEitherForm(c, func() *relation.Relation { return c.query(name, s) })
	if r == nil || start.hasNewErrors(c) {
		return nil
	}
	start.restore(c)
	return r
}

// withColumnsOf returns def with the columns of r, the result of its query, and the INSERT that
// fills the table. The columns that only def declares come first. A declared column with the name
// of a column of the query takes the place of that column, and so can give it another type.
func withColumnsOf(c *checker, r *relation.Relation, def syntax.CreateTable) (*syntax.CreateTable, *syntax.Insert) {
	insert := &syntax.Insert{Table: def.Name, Query: def.Query}
	declared := slices.Clone(def.Columns)
	var selected []syntax.ColumnDef
	for _, column := range r.Columns {
		name := syntax.Name{Pos: def.Name.Pos, Text: column.Name}
		next := syntax.ColumnDef{Name: name, Type: column.Value.Type}
		if i := tabledef.DefinitionIndex(declared, name); i >= 0 {
			next = declared[i]
			declared = slices.Delete(declared, i, i+1)
		} else if next.Type.Kind == types.Null {
			c.Errorf(column.Value.Pos, "the column %s needs a type; write CAST(NULL AS STRING)", name.Text)
		}

		selected = append(selected, next)
		insert.Columns = append(insert.Columns, name)
	}

	def.Columns = slices.Concat(declared, selected)
	return &def, insert
}

// expandLike returns def with the parts that it inherits, or nil if there is no table to inherit from.
func expandLike(c *checker, def syntax.CreateTable) *syntax.CreateTable {
	r := c.lookup(def.Like.Table)
	if r == nil {
		return nil
	}
	if r.Table == nil {
		c.Errorf(def.Like.Table.Pos, "%s is a view; write AS SELECT * FROM %[1]s, or list the columns", r.Name)
		return nil
	}

	return r.Table.Inherit(def, c.Report)
}
