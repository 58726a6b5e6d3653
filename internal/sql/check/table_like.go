package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// createTable checks CREATE TABLE. LIKE and AS are written out first, so a job keeps its state if
// its author writes them out.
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
		c.declare(s.Name, nil)
	default:
		c.declare(s.Name, c.tables.table(def))
	}
	if insert != nil {
		c.addInsert(insert)
	}
}

// alterTable replaces a table for the statements that follow.
func alterTable(c *checker, s *syntax.CreateTable) {
	def := expandLike(c, *s)
	if def == nil {
		return
	}

	former := c.lookup(s.Name).Table
	def.Name.Text = former.Name
	dropName(c, &syntax.Drop{Name: def.Name, IfExists: true})

	r := c.tables.table(def)
	if r != nil {
		r.Table.Origin = former.Origin
	}
	c.declare(def.Name, r)
}

// expandAs returns the two statements that CREATE TABLE AS stands for, or nil after an error. Declared
// columns come first, unless they give a column of the query another type.
func expandAs(c *checker, def syntax.CreateTable) (*syntax.CreateTable, *syntax.Insert) {
	if def.Options == nil {
		c.Errorf(def.Name.Pos, "the table needs WITH ('connector' = ...) before AS; to name a query, use CREATE VIEW")
		return nil, nil
	}

	start := progressOf(c)
	r, _ := inEitherForm(c, func() *Relation { return c.query(def.Name.Text, def.Query) })
	if r == nil || start.hasNewErrors(c) {
		return nil, nil
	}
	start.restore(c)

	insert := &syntax.Insert{Table: def.Name, Query: def.Query}
	declared := slices.Clone(def.Columns)
	var selected []syntax.ColumnDef
	for _, column := range r.Columns {
		name := syntax.Name{Pos: def.Name.Pos, Text: column.Name}
		next := syntax.ColumnDef{Name: name, Type: column.Value.Type}
		if i := definitionIndex(declared, name); i >= 0 {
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

func definitionIndex(columns []syntax.ColumnDef, name syntax.Name) int {
	return slices.IndexFunc(columns, func(c syntax.ColumnDef) bool { return c.Name.Text == name.Text })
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

	return r.Table.inherit(def, c.Report)
}

// inherit returns def with the parts that its LIKE takes from t.
func (t *Table) inherit(def syntax.CreateTable, report *syntax.Report) *syntax.CreateTable {
	base, m := t.definition, likeMerger{def.Like, report}
	def.Columns = m.columns(t.columns, def.Columns)
	def.Options = m.options(base.Options, def.Options)
	if base.PrimaryKey != nil && m.inherits("CONSTRAINTS", "a PRIMARY KEY", def.PrimaryKey != nil) {
		def.PrimaryKey = base.PrimaryKey
	}
	if base.PartitionedBy != nil && m.inherits("PARTITIONS", "PARTITIONED BY", def.PartitionedBy != nil) {
		def.PartitionedBy = base.PartitionedBy
	}
	if base.Watermark != nil && m.inherits("WATERMARKS", "a WATERMARK", def.Watermark != nil) {
		def.Watermark, def.TimeColumn = base.Watermark, base.TimeColumn
	}
	return &def
}

// likeMerger combines the parts of a new table with those of the base table that LIKE names.
type likeMerger struct {
	like   *syntax.Like
	report *syntax.Report
}

// inherits reports whether the new table takes a part of the base table. redefined is true if it has
// its own version of that part.
func (m likeMerger) inherits(feature, part string, redefined bool) bool {
	mode := m.like.Mode(feature)
	if redefined && mode == syntax.Including {
		fix := syntax.Overwriting
		if feature == "CONSTRAINTS" || feature == "PARTITIONS" {
			fix = syntax.Excluding
		}
		m.report.Errorf(m.like.Table.Pos, "both tables have %s; write LIKE %s (%s %s)",
			part, syntax.QuoteName(m.like.Table.Text), fix, feature)
	}
	return !redefined && mode != syntax.Excluding
}

func (m likeMerger) options(base, own []syntax.Option) (merged []syntax.Option) {
	for _, option := range base {
		redefined := slices.ContainsFunc(own, func(o syntax.Option) bool { return o.Key == option.Key })
		if m.inherits("OPTIONS", connector.QuoteKey(option.Key), redefined) {
			merged = append(merged, option)
		}
	}
	return append(merged, own...)
}

// columns keeps an overwritten column in its place. checker.table reports other duplicates.
func (m likeMerger) columns(base, own []syntax.ColumnDef) (merged []syntax.ColumnDef) {
	own = slices.Clone(own)
	for _, column := range base {
		feature, i := likeFeature(column), definitionIndex(own, column.Name)
		redefined := i >= 0 && likeFeature(own[i]) == feature

		switch {
		case isPhysical(column), m.inherits(feature, "the column "+column.Name.Text, redefined):
			merged = append(merged, column)
		case m.like.Mode(feature) == syntax.Overwriting:
			merged = append(merged, own[i])
			own = slices.Delete(own, i, i+1)
		}
	}
	return append(merged, own...)
}

// likeFeature returns the word by which LIKE selects a column, or "" for a physical column.
func likeFeature(c syntax.ColumnDef) string {
	switch {
	case c.Computed != nil:
		return "GENERATED"
	case c.Metadata != "":
		return "METADATA"
	}
	return ""
}
