package check

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// Index is a checked CREATE INDEX. Package lower finds the table that gets it.
type Index struct {
	// On is the name of the indexed table or view as the statement writes it, and Rows is the
	// relation of that name.
	On   syntax.Name
	Rows *relation.Relation
	// Columns are the indexed columns, in the upper and lower case of their declarations.
	Columns []string
}

// createIndex checks the table and the columns of CREATE INDEX, and adds the index to the script.
func createIndex(c *checker, s *syntax.Index) {
	index := Index{On: s.On, Rows: c.lookup(s.On)}
	if index.Rows == nil {
		return
	}

	known := relation.NamesOf(index.Rows.Columns)
	for _, name := range s.Columns {
		switch i := c.Find("column", name, known); {
		case i < 0:
		case slices.Contains(index.Columns, known[i]):
			c.Errorf(name.Pos, "%s is in the list twice; remove one", name.Text)
		case strings.Contains(name.Text, ","):
			c.Errorf(name.Pos, "an index takes no column with a comma in its name; rename the column")
		default:
			index.Columns = append(index.Columns, known[i])
		}
	}
	c.script.Indexes = append(c.script.Indexes, index)
}
