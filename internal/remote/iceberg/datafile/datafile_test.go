package datafile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/remote/files/parquetfile"
)

func layoutOf(t *testing.T, fields string) *Layout {
	t.Helper()
	var columns []ice.NestedField
	if err := json.Unmarshal([]byte("["+fields+"]"), &columns); err != nil {
		t.Fatal(err)
	}
	l, err := NewLayout(columns)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func column(id int, name, kind string, required bool) string {
	if kind[0] != '{' {
		kind = `"` + kind + `"`
	}
	return fmt.Sprintf(`{"id":%d,"name":%q,"type":%s,"required":%t}`, id, name, kind, required)
}

func listOf(id int, fields ...string) string {
	const list = `{"type":"list","element-id":%d,"element-required":false,"element":{"type":"struct","fields":[%s]}}`
	return fmt.Sprintf(list, id, strings.Join(fields, ","))
}

func write(t *testing.T, l *Layout, properties map[string]string, rows ...parquet.Row) (*bytes.Reader, ice.DataFile) {
	t.Helper()
	var content bytes.Buffer
	w := l.NewWriter(properties)
	w.Begin(&content)
	for _, row := range rows {
		if err := w.Add(parquetfile.Pack(nil, row)); err != nil {
			t.Fatal(err)
		}
	}
	count, err := w.End()
	if err != nil {
		t.Fatal(err)
	}
	entry, _ := ice.NewDataFileBuilder(ice.NewPartitionSpec(), 0, "f", ice.ParquetFile, nil, nil, nil, count, 1)
	w.Describe(entry)
	return bytes.NewReader(content.Bytes()), entry.Build()
}

// read shows each value as column:repetition:definition:value.
func read(l *Layout, file *bytes.Reader, needed ...int) (string, error) {
	var text strings.Builder
	err := l.Read(file, file.Size(), needed, func(_ int64, row parquet.Row) error {
		for _, v := range row {
			fmt.Fprintf(&text, "%d:%d:%d:%v ", v.Column(), v.RepetitionLevel(), v.DefinitionLevel(), v)
		}
		text.WriteString("\n")
		return nil
	})
	return strings.ReplaceAll(text.String(), "<null>", "-"), err
}

func TestAnOldFileIsReadInTheNewSchema(t *testing.T) {
	tags := `{"type":"list","element-id":5,"element-required":true,"element":"int"}`
	items := listOf(3, column(4, "tags", tags, false))
	old := layoutOf(t, column(1, "id", "int", true)+","+column(2, "items", items, false))
	v := func(value any, repetition, definition, column int) parquet.Value {
		return parquet.ValueOf(value).Level(repetition, definition, column)
	}
	file, _ := write(t, old, nil,
		// items is [{tags: [7, 8]}, null, {tags: null}], then [], then null.
		parquet.Row{v(int32(-1), 0, 0, 0), v(int32(7), 0, 5, 1), v(int32(8), 2, 5, 1), v(nil, 1, 2, 1), v(nil, 1, 3, 1)},
		parquet.Row{v(int32(2), 0, 0, 0), v(nil, 0, 1, 1)},
		parquet.Row{v(int32(3), 0, 0, 0), v(nil, 0, 0, 1)})

	// The list has lost tags and gained note. id is renamed, moved, widened and optional.
	now := layoutOf(t, column(2, "items", listOf(3, column(6, "note", "string", false)), false)+","+
		column(1, "key", "long", false)+","+column(7, "new", "date", false))
	got, err := read(now, file)
	const want = "0:0:3:- 0:1:2:- 0:1:3:- 1:0:1:-1 2:0:0:- \n0:0:1:- 1:0:1:2 2:0:0:- \n0:0:0:- 1:0:1:3 2:0:0:- \n"
	if got != want || err != nil {
		t.Errorf("got\n%s%v, want\n%s", got, err, want)
	}

	for name, fields := range map[string]string{
		"another type":     column(1, "id", "timestamp", true),
		"now required":     column(2, "items", items, true),
		"moved":            column(5, "tag", "int", false),
		"needed":           column(9, "partition", "int", false),
		"inexact default":  `{"id":8,"name":"n","type":"long","required":false,"initial-default":9007199254740993}`,
		"new and required": column(8, "n", "int", true),
	} {
		if _, err := read(layoutOf(t, fields), file, 9); !errors.Is(err, ErrForeign) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestAFileWithAnOmittedColumnIsNotCopied(t *testing.T) {
	id := column(1, "id", "int", true)
	file, _ := write(t, layoutOf(t, id+","+column(2, "doc", "binary", true)), nil,
		parquet.Row{parquet.Int32Value(7).Level(0, 0, 0), parquet.ByteArrayValue([]byte("x")).Level(0, 0, 1)})
	if _, err := read(layoutOf(t, id+","+column(2, "doc", "geometry", false)), file); !errors.Is(err, ErrForeign) {
		t.Errorf("got %v", err)
	}
	if got, err := read(layoutOf(t, id+","+column(3, "other", "variant", false)), file); got != "0:0:0:7 \n" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestAFileWithoutFieldIDsIsNotReadAsNulls(t *testing.T) {
	var content bytes.Buffer
	if err := parquet.Write(&content, []struct{ ID int32 }{{1}}); err != nil {
		t.Fatal(err)
	}
	_, err := read(layoutOf(t, column(1, "ID", "int", false)), bytes.NewReader(content.Bytes()))
	if !errors.Is(err, ErrForeign) {
		t.Errorf("got %v", err)
	}
}

func TestBoundsEncloseAllValues(t *testing.T) {
	nan, minusZero := float32(math.NaN()), float32(math.Copysign(0, -1))
	wide := func(first byte) [9]byte { return [9]byte{first, first, first, first, first, first, first, first, 0x80} }
	for _, c := range []struct {
		kind, mode string
		values     []any
		low, high  string
	}{
		{"string", "truncate(2)", []any{"äöü", "", "ä\U0010ffffz"}, "", "å"},
		{"string", "truncate(1)", []any{"\ud7ffa"}, "\ud7ff", "none"},
		{"binary", "truncate(2)", []any{[]byte{1, 255, 3}}, "\x01\xff", "\x02"},
		{"string", "counts", []any{"private"}, "none", "none"},
		{"float", "", []any{nan, float32(0), minusZero}, "\x00\x00\x00\x80", "\x00\x00\x00\x00"},
		{"decimal(9,2)", "", []any{int32(128), int32(-129)}, "\xff\x7f", "\x00\x80"},
		{"decimal(20,2)", "", []any{wide(0), wide(255)}, "\x80", "\x00\x80"},
		{"boolean", "", []any{true, false}, "\x00", "\x01"},
	} {
		rows := []parquet.Row{{parquet.Value{}.Level(0, 0, 0)}}
		for _, v := range c.values {
			rows = append(rows, parquet.Row{parquet.ValueOf(v).Level(0, 1, 0)})
		}
		properties := map[string]string{"write.metadata.metrics.column.a": c.mode}
		_, entry := write(t, layoutOf(t, column(1, "a", c.kind, false)), properties, rows...)
		show := func(bounds map[int][]byte) string {
			if bound, has := bounds[1]; has {
				return string(bound)
			}
			return "none"
		}
		low, high := show(entry.LowerBoundValues()), show(entry.UpperBoundValues())
		if low != c.low || high != c.high || entry.NullValueCounts()[1] != 1 {
			t.Errorf("%v: got %q to %q, and %v nulls", c, low, high, entry.NullValueCounts())
		}
	}
}
