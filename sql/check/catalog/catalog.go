package catalog

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// Catalog tells the checker what a script leaves out. The errors of its functions become errors of
// the script.
type Catalog struct {
	// Files has the sorted names of the tables that are read from files.
	Files []string
	// Topic checks that a topic with the given name exists, and returns an error otherwise. A script
	// can read such a topic without declaring it, or declare it without a WITH clause. Its records
	// are then read like the lines of an input file. Topic may be nil.
	Topic func(name string) error
	// TableOf returns the declaration of a topic that has the rows of a table, and nil for a stream. It
	// serves the topics that the script does not declare. It must be set if Topic is.
	TableOf func(topic string) (_ *syntax.CreateTable, warnings []string)
	// Columns returns the columns of a table that lists none. It may be nil.
	Columns func(*tabledef.Table) ([]syntax.ColumnDef, error)
	// InMemory is true if the caller runs the INSERT statements itself, without Kafka. A table that
	// has no input file then has the rows that the script inserts into it.
	InMemory bool
	// InMillis cuts a type such as TIMESTAMP(6) to milliseconds. A job that began with plan version 0
	// must go on doing that, because its state and its keys have such values.
	InMillis bool
	// SkipsSelects is true if the caller runs only the INSERT statements, as a job does. The checker
	// then accepts any ORDER BY in a SELECT statement, because that statement never runs.
	SkipsSelects bool
	// RenamesTopics is true if the records arrive without the name of their topic. The METADATA
	// column 'topic' then becomes a constant with the declared name.
	RenamesTopics bool
	// Observed names a view whose rows a test wants to read, or is empty. The checker adds an output
	// for it, as if the script had SELECT * FROM that view.
	Observed string
	// Reordered lists the joins that are to run in their "second order". That is an order which the
	// checker has found as an alternative to the written one; see product.go in package check.
	Reordered []JoinRange
}

// Tables checks the tables of a script, and completes them from a Catalog.
type Tables struct {
	Catalog
	*clause.Builder
	// All has the tables so far.
	All []*tabledef.Table
	// topics has the topics that the script reads without declaring them.
	topics map[string]*relation.Relation
	// Inserted has the targets of all INSERT statements of the script. They are collected before any
	// table is declared, because standIn must know whether a later INSERT fills a table.
	Inserted []syntax.Name
}

// isInserted reports whether a statement of the script inserts into t.
func (d *Tables) isInserted(t *tabledef.Table) bool {
	return t.Definition.Query != nil || slices.ContainsFunc(d.Inserted, func(name syntax.Name) bool {
		return len(syntax.MatchNames(name, []string{t.Name})) > 0
	})
}

// standIn sets t.File for a table that has no input file, but whose rows the script itself
// provides. That is a table that generates its rows, or with InMemory one that an INSERT fills.
// Such a table is then read like a file of its own name.
func (d *Tables) standIn(t *tabledef.Table) {
	// The table is neither a destination, nor print or blackhole (Trial), nor an operator or a
	// source of a pipeline file (Stream).
	isTopic := t.Destination == nil && t.Trial == "" && t.Stream == ""

	switch {
	case t.File != "":
	case t.Generator != nil:
		t.File = t.Name
	case d.InMemory && d.isInserted(t) && isTopic && slices.ContainsFunc(t.Columns, tabledef.IsPhysical):
		// Rows that are read like lines have no Kafka key, so the value must have the key's columns too.
		t.File, t.InMemory, t.ExceptKey = t.Name, true, false
		// A table without options has no format. With a PRIMARY KEY, treat it as upsert-kafka.
		if t.Format == "" && t.Definition.PrimaryKey != nil {
			t.Upsert, t.KeyFormat = true, connector.JSON
		}
	}
}

// FileOf returns the entry of Files for a table, or "".
func (d *Tables) FileOf(table syntax.Name) string {
	if found := syntax.MatchNames(syntax.Name{Text: table.Text}, d.Files); len(found) == 1 {
		return d.Files[found[0]]
	}
	return ""
}

// inputOf returns the name of the input that a declared table reads like a file, or "". That is an
// entry of Files, or the topic that a table without options is named after.
func (d *Tables) inputOf(def *syntax.CreateTable) string {
	if d.isBareTopic(def) {
		return def.Name.Text
	}
	return d.FileOf(def.Name)
}

// isBareTopic reports whether a table without options has the name of a topic, and of no file. A
// table with a PRIMARY KEY does not count: it needs options, because its topic has tombstones.
func (d *Tables) isBareTopic(def *syntax.CreateTable) bool {
	isBare := def.Options == nil && def.Stored == nil && def.PrimaryKey == nil && d.FileOf(def.Name) == ""
	return isBare && d.Topic != nil && d.Topic(def.Name.Text) == nil
}

// UndeclaredTopic returns the relation of an undeclared topic, or nil after an error. known has the names of
// the visible tables.
func (d *Tables) UndeclaredTopic(name syntax.Name, known []string) *relation.Relation {
	if r, done := d.topics[name.Text]; done {
		return r
	}
	var r *relation.Relation
	if err := d.Topic(name.Text); err == nil {
		r = d.Declare(d.definitionOf(name))
	} else if hint := nearest.Hint(name.Text, known); hint != "" {
		d.Errorf(name.Pos, "unknown table %s%s", name.Text, hint)
	} else {
		d.Errorf(name.Pos, "%v", err)
	}
	if d.topics == nil {
		d.topics = map[string]*relation.Relation{}
	}
	d.topics[name.Text] = r
	return r
}

// definitionOf returns the declaration of an undeclared topic. It has only the name, unless
// Catalog.TableOf finds that the topic has the rows of a table. The script has no text for the
// declaration, so its columns, key and options get the position of the name, for error messages.
func (d *Tables) definitionOf(name syntax.Name) *syntax.CreateTable {
	def := &syntax.CreateTable{Name: name}
	if d.FileOf(name) != "" {
		return def
	}

	found, warnings := d.TableOf(name.Text)
	for _, warning := range warnings {
		d.Warnf(name.Pos, "%s", warning)
	}
	if found == nil {
		return def
	}

	for _, column := range found.Columns {
		column.Name.Pos = name.Pos
		def.Columns = append(def.Columns, column)
	}
	for _, column := range found.PrimaryKey {
		column.Pos = name.Pos
		def.PrimaryKey = append(def.PrimaryKey, column)
	}
	for _, option := range found.Options {
		option.Pos = name.Pos
		def.Options = append(def.Options, option)
	}
	return def
}

// infer asks Catalog.Columns for the columns of a table that declares no physical column, and puts
// them before the declared ones. That works for the lines of a file, and for a topic in JSON or
// with a schema. For any other table nothing is inferred, and it is an error if the script lists no column.
// An inferred STRING that WATERMARK names becomes a TIMESTAMP, and a declared column hides an
// inferred one with its name.
func (d *Tables) infer(t *tabledef.Table, def *syntax.CreateTable) {
	inferable := t.OnLines() && t.Trial == "" ||
		t.Destination == nil && (connector.SchemaFormat(t.Format) != "" || t.Format == connector.JSON)
	switch {
	case slices.ContainsFunc(t.Columns, tabledef.IsPhysical), t.Generator != nil && t.Columns != nil:
		return
	case d.Columns == nil || !inferable || t.Generator != nil:
		if t.Columns == nil {
			d.Errorf(t.Pos, "the columns of this table cannot be inferred; list them after its name")
		}
		return
	}
	found, err := d.Columns(t)
	if err != nil {
		d.Errorf(t.Pos, "%v", err)
	}
	t.Columns, t.Inferred = nil, true
	for _, c := range found {
		isTime := def.Watermark != nil && strings.EqualFold(c.Name.Text, def.TimeColumn.Text)
		c.Name.Pos, c.Type = t.Pos, d.Digits.Inferred(c.Type)
		if isTime && c.Type.Kind == types.String {
			c.Type = types.Of(types.Timestamp)
		}
		if !slices.ContainsFunc(def.Columns, func(own syntax.ColumnDef) bool { return own.Name.Text == c.Name.Text }) {
			t.Columns = append(t.Columns, c)
		}
	}
	t.Columns = append(t.Columns, def.Columns...)
}

// JoinRange is a series of inner joins in one FROM that can also run in another order than the
// written one. That alternative is called the second order; see product.go in package check.
type JoinRange struct {
	// Joins has the position of each join in the script, which identifies it between checks.
	Joins []syntax.Pos
	// HasOn is true if one of them has ON. A new job then keeps their written order.
	HasOn bool
	// Helps is true if the second order avoids a join without an equality.
	Helps bool
	// Unfiltered is the result of that FROM if, in the second order, it has rows that ON would have
	// dropped, and that only WHERE removes. Otherwise it is nil.
	Unfiltered *relation.Relation
}
