package maintain

import (
	"slices"
	"strings"
	"time"

	ice "github.com/apache/iceberg-go"

	"github.com/weirstream/weir/internal/remote/iceberg/table"
)

// A data file of an earlier release has the range of each UUID column in its footer. Java orders
// UUIDs differently, and so skips rows that its filter wants. The maintenance rewrites each such
// file once.

// correctEvery is the time between two steps that rewrite such files. Each step delays a commit, so
// a large table would otherwise fall behind its topic.
const correctEvery = 5 * time.Minute

// withCorrections adds a group for each such file that no group has, as far as the step reaches.
func withCorrections(
	groups [][]*table.File, t *table.Table, c *table.Contents, mayMerge func(*table.File) bool,
) [][]*table.File {
	mark, mayHaveRanges, isPlanned := t.Mark(), specsWithUUIDRanges(t), map[*table.File]bool{}
	for _, f := range slices.Concat(groups...) {
		isPlanned[f] = true
	}
	for _, f := range c.Data {
		if mayHaveRanges[f.Partition.SpecID] && !strings.HasSuffix(f.Location, table.ParquetSuffix) &&
			table.NumberIn(f.Location, mark) > 0 && !isPlanned[f] && mayMerge(f) {
			groups = append(groups, []*table.File{f})
		}
	}
	return withinStep(groups)
}

// specsWithUUIDRanges returns the IDs of the partitionings in which a file can have several values
// in a UUID column.
func specsWithUUIDRanges(t *table.Table) map[int]bool {
	ids, columns := map[int]bool{}, uuidColumns(t.Schema.Fields())
	for i := range t.Specs {
		isConstant := map[int]bool{}
		for _, f := range t.Specs[i].Fields() {
			_, isIdentity := f.Transform.(ice.IdentityTransform)
			isConstant[f.SourceID()] = isConstant[f.SourceID()] || isIdentity
		}
		ids[t.Specs[i].ID()] = slices.ContainsFunc(columns, func(id int) bool { return !isConstant[id] })
	}
	return ids
}

// uuidColumns returns field IDs. It leaves out lists and maps, by whose values no reader skips rows.
func uuidColumns(fields []ice.NestedField) (ids []int) {
	for _, f := range fields {
		switch t := f.Type.(type) {
		case ice.UUIDType:
			ids = append(ids, f.ID)
		case *ice.StructType:
			ids = append(ids, uuidColumns(t.FieldList)...)
		}
	}
	return ids
}
