package generate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
)

// marshal returns a value in the format of the source, before any schema is applied. If the source
// expects the envelope of Debezium or Kafka Connect, marshal wraps the value in it. A Debezium
// event gets "op": "r", which marks a row of a snapshot.
func (s *Source) marshal(value any) ([]byte, error) {
	if row, isRow := value.(map[string]any); isRow && s.format == "csv" {
		return s.csvRow(row), nil
	}

	switch s.options.Get("envelope").Text {
	case "debezium":
		at := s.values.now.UnixMilli()
		value = map[string]any{"op": "r", "after": value, "ts_ms": at, "source": map[string]any{"ts_ms": at}}
	case "connect":
		value = map[string]any{"schema": nil, "payload": value}
	}
	return json.Marshal(value)
}

// csvRow returns the fields of row in their declared order, with the separator and the decimal mark
// of the source.
func (s *Source) csvRow(row map[string]any) []byte {
	dialect := s.options.Get("csv")
	separator := cmp.Or(dialect.Get("separator").Text, ",")
	if len(separator) > 1 { // only the tab has longer spellings: tab and \t
		separator = "\t"
	}

	var cells []string
	for _, f := range s.typ.Fields {
		cell := fmt.Sprint(row[f.Name])
		if _, isNumber := row[f.Name].(json.Number); isNumber && dialect.Get("decimal").Text == "comma" {
			cell = strings.Replace(cell, ".", ",", 1)
		}
		if strings.ContainsAny(cell, separator+"\"\r\n") {
			cell = `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
		}
		cells = append(cells, cell)
	}
	return []byte(strings.Join(cells, separator))
}
