package dbcolumn

import (
	"encoding/json"
	"strings"
	"testing"
)

type fixedSchema bool

func (s fixedSchema) HasSchema() bool      { return bool(s) }
func (s fixedSchema) HasTimes(string) bool { return bool(s) }

// The meaning of the values is tested against databases, in tests/real/debezium.
func FuzzRowsStayValid(f *testing.F) {
	for i, value := range strings.Fields(`0 -1 1e3 1.5 9223372036854775806 "Z" "\\Z" "2026-03-01Z" "08:30:00.000" ` +
		`"2026-03-01T10:00:00.000Z" "P1Y2M3DT4H5M-6.7S" "fbff" [[1],null] {"b":60000000} {"scale":1,"value":"AQ=="}`) {
		f.Add(value, uint8(i))
	}

	f.Fuzz(func(t *testing.T, value string, mode uint8) {
		times, row := append(TimeModes(), ""), []byte(`{"z":`+value+`,"a":`+value+`}`)
		encoding := Encoding{times[int(mode)%len(times)], BinaryModes()[mode/8%4]}
		for name := range strings.FieldsSeq("number bytes date time time(9) timestamp(3) timestamp(6) interval months") {
			typ, err := ParseType(name)
			if err != nil {
				t.Fatal(err)
			}
			o := Options{Types: map[string]Type{"a": typ, "a.b": typ, "z": typ}, Encoding: encoding, Lenient: []string{"a", "z"}}
			out, _ := NewConverter(o, fixedSchema(mode > 127)).Row(row, nil)
			if out != nil && json.Valid(row) && !json.Valid(out) {
				t.Errorf("%s as %s gives %s", row, name, out)
			}
		}
	})
}
