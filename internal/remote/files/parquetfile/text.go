package parquetfile

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/parquet-go/parquet-go"
)

// weir verify compares rows by a text such as: id = 7, name = "Ann". It leaves out a column that is null,
// so that a file from before that column has the same texts as a later one.

// AppendText appends the text of a row. names has the path of each column, or "" to leave it out.
func AppendText(dst []byte, names []string, row parquet.Row) []byte {
	start := len(dst)
	for _, v := range row {
		isPlainNull := v.IsNull() && v.DefinitionLevel() == 0
		if isPlainNull || names[v.Column()] == "" {
			continue
		}
		if len(dst) > start {
			dst = append(dst, ", "...)
		}
		dst = appendValue(append(append(dst, names[v.Column()]...), " = "...), v)
		if v.IsNull() || v.RepetitionLevel() > 0 { // only the levels tell its place in a nested value
			dst = fmt.Appendf(dst, " (%d/%d)", v.RepetitionLevel(), v.DefinitionLevel())
		}
	}
	return dst
}

func appendValue(dst []byte, v parquet.Value) []byte {
	if v.IsNull() {
		return append(dst, "null"...)
	}
	switch v.Kind() {
	case parquet.Boolean:
		return strconv.AppendBool(dst, v.Boolean())
	case parquet.Int32:
		return strconv.AppendInt(dst, int64(v.Int32()), 10)
	case parquet.Int64:
		return strconv.AppendInt(dst, v.Int64(), 10)
	case parquet.Float:
		return strconv.AppendFloat(dst, float64(v.Float()), 'g', -1, 32)
	case parquet.Double:
		return strconv.AppendFloat(dst, v.Double(), 'g', -1, 64)
	}
	return strconv.AppendQuote(dst, string(v.Bytes()))
}

func namesOf(s *parquet.Schema) (names []string) {
	for _, path := range s.Columns() {
		names = append(names, strings.Join(path, "."))
	}
	return names
}

// AppendText appends the text of the last row of a Shredder for s.
func (s *Schema) AppendText(dst []byte, of *Shredder) []byte {
	return AppendText(dst, s.names, of.Values())
}

// EachText visits the text of each row in a file, which is valid during the call.
func EachText(from io.ReaderAt, size int64, visit func(text []byte) error) error {
	file, err := parquet.OpenFile(from, size, parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true))
	if err != nil {
		return err
	}
	names := namesOf(file.Schema())
	for _, group := range file.RowGroups() {
		if err := eachInGroup(group, names, visit); err != nil {
			return err
		}
	}
	return nil
}

func eachInGroup(group parquet.RowGroup, names []string, visit func(text []byte) error) error {
	const batchRows = 64
	reader, rows := group.Rows(), make([]parquet.Row, batchRows)
	defer reader.Close()
	var text []byte
	for left := group.NumRows(); left > 0; {
		n, err := reader.ReadRows(rows)
		if n == 0 && err != nil {
			return err
		}
		for _, row := range rows[:n] {
			text = AppendText(text[:0], names, row)
			if err := visit(text); err != nil {
				return err
			}
		}
		left -= int64(n)
	}
	return nil
}
