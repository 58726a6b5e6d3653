package check

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// Catalog tells the checker what a script leaves out. The errors of its functions become errors of
// the script.
type Catalog struct {
	// Files has the sorted names of the tables that are read from files.
	Files []string
	// Topic returns nil if a topic has the given name. The topic is then read like a file, unless
	// the script gives a table of that name options. Topic may be nil.
	Topic func(name string) error
	// Columns returns the columns of a table that lists none. It may be nil.
	Columns func(*Table) ([]syntax.ColumnDef, error)
	// InMemory is true if the caller runs the INSERT statements into the tables without an input.
	InMemory bool
	// SkipsSelects is true if the caller runs no SELECT statement, which may then have any ORDER BY.
	SkipsSelects bool
	// RenamesTopics is true if the records arrive without the name of their topic.
	RenamesTopics bool
}

// discovery checks the tables of a script, and completes them from a Catalog.
type discovery struct {
	Catalog
	*builder
	// all has the tables so far.
	all []*Table
	// topics has the topics that the script reads without declaring them.
	topics map[string]*Relation
	// inserted has the targets of the INSERT statements.
	inserted []syntax.Name
}

// standIn lets a table without an input be read like a file, if the script itself gives its rows.
func (d *discovery) standIn(t *Table) {
	isInserted := t.definition.Query != nil || slices.ContainsFunc(d.inserted, func(name syntax.Name) bool {
		return len(matches(name, []string{t.Name})) > 0
	})
	isTopic := t.Destination == nil && t.Trial == "" && t.Stream == ""

	switch {
	case t.File != "":
	case t.Generator != nil:
		t.File = t.Name
	case d.InMemory && isInserted && isTopic && slices.ContainsFunc(t.columns, isPhysical):
		t.File, t.InMemory, t.ExceptKey = t.Name, true, false
		if t.Format == "" && t.definition.PrimaryKey != nil {
			t.Upsert, t.KeyFormat = true, connector.JSON
		}
	}
}

// fileOf returns the entry of Files for a table, or "".
func (d *discovery) fileOf(table syntax.Name) string {
	if found := matches(syntax.Name{Text: table.Text}, d.Files); len(found) == 1 {
		return d.Files[found[0]]
	}
	return ""
}

// inputOf returns Table.File. A topic with a PRIMARY KEY needs options, because of its tombstones.
func (d *discovery) inputOf(def *syntax.CreateTable) string {
	file := d.fileOf(def.Name)
	if file == "" && d.Topic != nil && def.Options == nil && def.PrimaryKey == nil && d.Topic(def.Name.Text) == nil {
		return def.Name.Text
	}
	return file
}

// topic returns the relation of an undeclared topic, or nil after an error. known has the names of
// the visible tables.
func (d *discovery) topic(name syntax.Name, known []string) *Relation {
	if r, done := d.topics[name.Text]; done {
		return r
	}
	var r *Relation
	if err := d.Topic(name.Text); err == nil {
		r = d.table(&syntax.CreateTable{Name: name})
	} else if hint := nearest.Hint(name.Text, known); hint != "" {
		d.Errorf(name.Pos, "unknown table %s%s", name.Text, hint)
	} else {
		d.Errorf(name.Pos, "%v", err)
	}
	if d.topics == nil {
		d.topics = map[string]*Relation{}
	}
	d.topics[name.Text] = r
	return r
}

func isPhysical(c syntax.ColumnDef) bool { return c.Computed == nil && c.Metadata == "" }

// infer puts the columns of the input before those of a table that has no physical column.
func (d *discovery) infer(t *Table, def *syntax.CreateTable) {
	inferable := t.onLines() && t.Trial == "" ||
		t.Destination == nil && (t.Format == connector.Avro || t.Format == connector.JSON)
	switch {
	case slices.ContainsFunc(t.columns, isPhysical), t.Generator != nil && t.columns != nil:
		return
	case d.Columns == nil || !inferable || t.Generator != nil:
		if t.columns == nil {
			d.Errorf(t.Pos, "the columns of this table cannot be inferred; list them after its name")
		}
		return
	}
	found, err := d.Columns(t)
	if err != nil {
		d.Errorf(t.Pos, "%v", err)
	}
	t.columns, t.Inferred = nil, true
	for _, c := range found {
		isTime := def.Watermark != nil && strings.EqualFold(c.Name.Text, def.TimeColumn.Text)
		c.Name.Pos = t.Pos
		if isTime && c.Type.Kind == types.String {
			c.Type = types.Of(types.Timestamp)
		}
		if !slices.ContainsFunc(def.Columns, func(own syntax.ColumnDef) bool { return own.Name.Text == c.Name.Text }) {
			t.columns = append(t.columns, c)
		}
	}
	t.columns = append(t.columns, def.Columns...)
}

// DescribedColumn is a column of a table or a view.
type DescribedColumn struct {
	Name string
	Type types.Type
	// Key is true for a part of the unique key, and Time for the event time.
	Key, Time bool
}

// Describe returns the columns of each table and view of the script.
func (s *Script) Describe() map[string][]DescribedColumn {
	all := map[string][]DescribedColumn{}
	for _, b := range s.named {
		for _, c := range b.relation.Columns {
			key := b.relation.Key.has(c)
			all[b.name] = append(all[b.name], DescribedColumn{
				c.Name, cmp.Or(c.read, c.Value, invalid()).Type, key, c.timing.isTime(),
			})
		}
	}
	return all
}
