package query

import (
	"bufio"
	"bytes"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/row"
)

// rows yields a mark and a JSON object for each line of the output.
type rows = iter.Seq2[string, []byte]

// changelog yields each new row after +. Before that, it yields the row that is replaced after -.
func changelog(changes []record.Record, updating bool) rows {
	return func(yield func(string, []byte) bool) {
		current := map[string][]byte{}
		for _, r := range changes {
			old := current[string(r.Key)]
			if bytes.Equal(old, r.Value) {
				continue
			}
			if old != nil && !yield("- ", old) || r.Value != nil && !yield("+ ", r.Value) {
				return
			}
			if updating {
				current[string(r.Key)] = r.Value
			}
		}
	}
}

// remaining yields the rows of a stream in their order, and those of a table by the text of their keys.
func remaining(changes []record.Record, updating bool) rows {
	if updating {
		last := map[string]record.Record{}
		for _, r := range changes {
			last[string(r.Key)] = r
		}
		changes = slices.SortedFunc(maps.Values(last), func(a, b record.Record) int { return bytes.Compare(a.Key, b.Key) })
	}
	return func(yield func(string, []byte) bool) {
		for _, r := range changes {
			if r.Value != nil && !yield("", r.Value) {
				return
			}
		}
	}
}

func (s *session) print(result *check.Output, changes []record.Record) error {
	r, columns := result.Relation, result.Relation.Columns
	lines, indent := changelog(changes, r.Updating), "  "
	if s.Final {
		lines, indent = remaining(changes, r.Updating), ""
	}
	if last := len(columns) - 1; result.Order != nil {
		lines, columns = sorted(lines, columns[last], result.Order), columns[:last]
	}
	out := bufio.NewWriter(s.Out)
	if s.JSON {
		for mark, object := range lines {
			fmt.Fprintf(out, "%s%s\n", mark, object)
		}
		return out.Flush()
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	var cells []string
	for _, c := range columns {
		cells = append(cells, c.Field)
	}
	fmt.Fprintln(table, indent+strings.Join(cells, "\t"))
	for mark, object := range lines {
		cells = cells[:0]
		_ = lazyjson.Members(object, func(_, value []byte) error { // the sink has written a valid object
			cells = append(cells, cell(value))
			return nil
		})
		fmt.Fprintln(table, mark+strings.Join(cells, "\t"))
	}
	if err := table.Flush(); err != nil {
		return err
	}
	return out.Flush()
}

// cell shows a JSON value. It quotes a string that would look like null or disturb the terminal.
func cell(value []byte) string {
	v, _ := row.FromJSON(value) // the sink has written it
	switch text := string(v.Text()); {
	case v.IsNull():
		return "NULL"
	case v.Kind() != row.IsString:
		return string(value)
	case text == "", text == "NULL", strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) }):
		return strconv.Quote(text)
	default:
		return text
	}
}
