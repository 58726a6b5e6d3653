package envelope

import (
	"strings"
	"testing"
)

func TestCopiedRowsEqualRebuiltRows(t *testing.T) {
	u, err := New(Debezium, Options{Declared: []string{"a"}, Decimals: map[string]int{"b": 2}})
	if err != nil {
		t.Fatal(err)
	}

	values := strings.Split(`0|0.00|-0.0|10.50|1e2|100|"1.5"|"AQ=="|null| 1|1 |[1, 2]|"é"|1,"\u0061":1e1|`+
		`"01.5"|"0.0"|"1."|".5"|"1.2.3"|"1234"|""|`+placeholderStrings[0], "|")
	copied := 0
	for _, c := range []*converter{nil, u.configured} {
		for i := range len(values) * len(values) {
			row := []byte(`{"a":` + values[i/len(values)] + `,"größe":{"a": 1e1},"b":` + values[i%len(values)] + "}")
			got, ok := u.values.copyRow(nil, row, c)
			if !ok {
				continue
			}

			copied++
			if want, err := u.rebuildRow(nil, row, c); err != nil || string(got) != string(want) {
				t.Errorf("%s gives %s, want %s, %v", row, got, want, err)
			}
		}
	}
	if copied < 150 {
		t.Errorf("only %d rows are copied", copied)
	}
}
