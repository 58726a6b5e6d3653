// Package postgres describes the PostgreSQL table that a sink writes. It does no I/O; its
// subpackages use the driver.
package postgres

import (
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/schema"
)

// OffsetsTable is the table that holds the offsets. It is in the schema of the sink's table.
const OffsetsTable = "weir_offsets"

// ClustersTable is the table that holds the Kafka cluster of each topic. It is beside OffsetsTable.
const ClustersTable = "weir_clusters"

// maxNameBytes is the length at which PostgreSQL silently cuts a name.
const maxNameBytes = 63

// Target is the compiled key postgres of a sink.
type Target struct {
	URL   URL
	Table Name
	// Rejects is the table for refused records. If it is zero, such a record blocks its partition.
	Rejects Name
	// Key has the columns that take the record's key. Without any, the sink appends.
	Key []schema.Field
	// KeyFormat is json, int32 or int64. With any other, the keys arrive as text.
	KeyFormat string
	// TextKey is true if the pipeline computes the keys as strings, which only look like JSON by chance.
	TextKey bool
	// Fields are the known fields of the values. Open is true if a value may have others.
	Fields []schema.Field
	Open   bool
	// Declared is true if sources have declared Fields. Any other field then needs no column.
	Declared bool
	// CutsTimes permits dropping the micro- and nanoseconds that a timestamp column cannot keep.
	CutsTimes bool
	// Create permits creating Table and adding columns to it.
	Create bool
	// SeveralClusters permits writing a table that has records of a topic of the same name in another
	// Kafka cluster.
	SeveralClusters bool
	// Batch is the greatest number of records in a transaction, and Timeout limits its duration.
	Batch   int
	Timeout time.Duration
}

// Name is the name of a table. An empty Schema stands for the search path.
type Name struct{ Schema, Table string }

// ParseName reads TABLE or SCHEMA.TABLE. Both parts are taken literally.
func ParseName(text string) (Name, error) {
	parts := strings.Split(text, ".")
	if len(parts) > 2 {
		return Name{}, errors.New("has several dots, expected TABLE or SCHEMA.TABLE")
	}
	for _, part := range parts {
		if err := CheckIdentifier(part); err != nil {
			return Name{}, err
		}
	}
	if len(parts) == 1 {
		return Name{Table: text}, nil
	}
	if strings.HasPrefix(parts[0], "pg_") {
		return Name{}, errors.New("is in a system schema, expected a schema whose name does not start with pg_")
	}
	return Name{Schema: parts[0], Table: parts[1]}, nil
}

// String returns the name in SQL.
func (n Name) String() string {
	if n.Schema == "" {
		return Quote(n.Table)
	}
	return Quote(n.Schema) + "." + Quote(n.Table)
}

// Folded returns the table that n stands for in SQL without quotes.
func (n Name) Folded() Name { return Name{Schema: Fold(n.Schema), Table: Fold(n.Table)} }

// Fold returns the name that PostgreSQL stores for an identifier without quotes.
func Fold(name string) string { return string(AppendFolded(nil, []byte(name))) }

// AppendFolded appends name with its ASCII letters in lower case.
func AppendFolded(dst, name []byte) []byte {
	for _, c := range name {
		if c >= 'A' && c <= 'Z' {
			c += 'a' - 'A'
		}
		dst = append(dst, c)
	}
	return dst
}

// CheckColumn returns an error unless a table can have a column of that name.
func CheckColumn(name string) error {
	switch name {
	case "tableoid", "xmin", "cmin", "xmax", "cmax", "ctid":
		return fmt.Errorf("%q is the name of a system column in PostgreSQL", name)
	}
	return CheckIdentifier(name)
}

// CheckIdentifier returns an error unless PostgreSQL can store name unchanged.
func CheckIdentifier(name string) error {
	if name == "" || len(name) > maxNameBytes || !utf8.ValidString(name) || strings.Contains(name, "\x00") {
		return fmt.Errorf("%q is not a name in PostgreSQL, expected 1 to %d bytes of UTF-8 without NUL", name, maxNameBytes)
	}
	return nil
}

// Quote returns an identifier in SQL.
func Quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
