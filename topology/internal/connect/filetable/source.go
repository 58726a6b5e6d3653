// Package filetable reads a small CSV or JSON file into memory, as the table of a source with the
// option file. Joins look its rows up by key. A table is immutable, and all subtasks of an instance
// share it. Package sidecar/internal/instance/tablefiles chooses the content for each attempt.
package filetable

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/internal/formats/textfile"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// The limits of a table. maxTableBytes covers the keys and the rows as JSON.
const (
	maxFileBytes  = 32 << 20
	maxRows       = 1_000_000
	maxTableBytes = 128 << 20
	useTopic      = "use a compacted topic with table: true for a larger table"
)

// Source tells how a file becomes a table. Any goroutine may call its methods.
type Source struct {
	// Name is that of the source.
	Name, Path string
	// Key names the columns of the key.
	Key []string
	// CSV is nil for JSON.
	CSV *csvtext.Dialect
	// Fields lists the declared fields in order, and Types has their types.
	Fields []row.Column
	Types  *scalar.Type
	// Settle is how long a file must stay unchanged before a job reads it.
	Settle time.Duration

	// last is the last result of Parse, which is reused while the content stays the same.
	last atomic.Pointer[Table]
}

// Table holds the rows of one version of a file, by key.
type Table struct {
	// Digest is that of the file's bytes.
	Digest string
	// OpenEnded is true for CSV without a final line break, whose last cell may be cut off. A job
	// refuses to replace a table that had that line break by one that lacks it.
	OpenEnded bool
	rows      map[string]storedRow
}

type storedRow struct {
	object []byte
	// offset is where the row begins in the text.
	offset int
}

// Len returns the number of rows.
func (t *Table) Len() int { return len(t.rows) }

// Keys returns the keys, sorted.
func (t *Table) Keys() []string { return slices.Sorted(maps.Keys(t.rows)) }

// Row returns the JSON object of a key, or nil. The caller must not change it.
func (t *Table) Row(key []byte) []byte { return t.rows[string(key)].object }

// Error is a mistake in the content of a file.
type Error struct {
	// Place is FILE, or FILE:LINE:COLUMN, where the column counts characters.
	Place string
	// Cause may quote the content.
	Cause error
}

// Error implements error.
func (e *Error) Error() string { return e.Place + ": " + e.Cause.Error() }

// Describe returns a text with the format, the key and the fields of the table, or "" for a nil
// Source. Checkpoints store that text, and instances compare it to tell whether they run the same
// pipeline. It omits the path and the content, so that a moved or updated file does not count as
// another pipeline.
func (s *Source) Describe() string {
	if s == nil {
		return ""
	}
	text := "json"
	if s.CSV != nil {
		text = s.CSV.String()
	}
	text += "; key " + strings.Join(s.Key, ", ")
	for _, f := range s.Fields {
		text += "; " + f.Name + " " + schemas.DeclaredName(s.TypeOf(f.Name))
	}
	return text
}

// TypeOf returns the declared type of a field, or the type any.
func (s *Source) TypeOf(name string) *scalar.Type {
	if s.Types != nil && s.Types.Field(name) != nil {
		return s.Types.Field(name)
	}
	return scalar.OfStorage(row.Any)
}

// Content returns the bytes of the file.
func (s *Source) Content() ([]byte, error) {
	if info, err := os.Stat(s.Path); err == nil && !info.Mode().IsRegular() { // opening a pipe would block
		return nil, fmt.Errorf("%s is not a regular file", s.Path)
	}
	content, err := textfile.Read(s.Path, maxFileBytes)
	if len(content) > maxFileBytes {
		return nil, fmt.Errorf("%s is larger than %d MiB; %s", s.Path, maxFileBytes>>20, useTopic)
	}
	return content, err
}

// Read returns the table that the file has now.
func (s *Source) Read() (*Table, error) {
	content, err := s.Content()
	if err != nil {
		return nil, err
	}
	return s.Parse(content)
}

// Parse returns the table of a file's content.
func (s *Source) Parse(content []byte) (*Table, error) {
	sum := digest.Of(content)
	if t := s.last.Load(); t != nil && t.Digest == sum {
		return t, nil
	}
	text, err := textfile.Decode(withMark(content))
	if err != nil {
		return nil, &Error{s.Path, err}
	}
	b := builder{Source: s, text: text, table: &Table{Digest: sum, rows: map[string]storedRow{}}}
	if err := b.build(); err != nil {
		return nil, err
	}
	s.last.Store(b.table)
	return b.table, nil
}

// withMark gives UTF-16 its byte order mark if it lacks one. Checkpoints hold such content, and a job
// that continues from one reads the same file again.
func withMark(content []byte) []byte {
	switch bytes.IndexByte(content, 0) {
	case 0:
		return append([]byte("\xfe\xff"), content...)
	case 1:
		return append([]byte("\xff\xfe"), content...)
	}
	return content
}
