package tabledef

import (
	"slices"

	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/syntax"
)

// Inherit returns def with the parts that its LIKE takes from t.
func (t *Table) Inherit(def syntax.CreateTable, report *syntax.Report) *syntax.CreateTable {
	base, m := t.Definition, likeMerger{def.Like, report}
	def.Columns = m.columns(t.Columns, def.Columns)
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

// inherits reports whether the new table takes a part of the base table. feature is the word by
// which LIKE selects the part, and part describes it for an error. redefined is true if the new
// table has its own version of that part. If LIKE has the mode INCLUDING for the feature, that is a
// conflict, and an error is reported.
func (m likeMerger) inherits(feature, part string, redefined bool) bool {
	mode := m.like.Mode(feature)
	if redefined && mode == syntax.Including {
		fix := syntax.Overwriting
		// The grammar has no OVERWRITING for these two features.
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

// columns returns the inherited columns, and then the table's own. Physical columns are always
// inherited. A column that overwrites an inherited one takes its place. Package catalog reports
// other duplicates.
func (m likeMerger) columns(base, own []syntax.ColumnDef) (merged []syntax.ColumnDef) {
	own = slices.Clone(own)
	for _, column := range base {
		feature, i := likeFeature(column), DefinitionIndex(own, column.Name)
		redefined := i >= 0 && likeFeature(own[i]) == feature

		switch {
		case IsPhysical(column), m.inherits(feature, "the column "+column.Name.Text, redefined):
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

// DefinitionIndex returns the index of the column with exactly the given name, or -1.
func DefinitionIndex(columns []syntax.ColumnDef, name syntax.Name) int {
	return slices.IndexFunc(columns, func(c syntax.ColumnDef) bool { return c.Name.Text == name.Text })
}
