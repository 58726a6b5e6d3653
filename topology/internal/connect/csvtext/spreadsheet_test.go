package csvtext

import (
	"encoding/csv"
	"encoding/json"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

func TestNoSeparatorGivesASpreadsheetAFormula(t *testing.T) {
	formula := regexp.MustCompile(`^\s*[-=+@]`)
	r := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		var text strings.Builder
		for range r.IntN(8) {
			const alphabet = "a=-@+ \",;\t\r\n"
			text.WriteByte(alphabet[r.IntN(len(alphabet))])
		}
		object, _ := json.Marshal(map[string]any{"id": 1, "text": text.String(), "list": []string{text.String()}})
		own := ",;\t"[r.IntN(3)]
		columns := []string{"id", "text", "list"}
		line, err := NewEncoder(Dialect{Separator: own, Columns: columns, Spreadsheet: true}).Encode(object)
		if err != nil {
			t.Fatal(err)
		}

		for _, separator := range ",;\t" {
			reader := csv.NewReader(strings.NewReader(string(line)))
			reader.Comma, reader.LazyQuotes, reader.FieldsPerRecord = separator, true, -1
			rows, err := reader.ReadAll()
			if err != nil {
				t.Fatal(err)
			}
			for _, cells := range rows {
				for _, cell := range cells {
					if formula.MatchString(cell) {
						t.Fatalf("%q has the cell %q if it is split at %q", line, cell, separator)
					}
				}
			}
		}
	}
}

func TestNumbersForASpreadsheetStayAsTheyAre(t *testing.T) {
	d := Dialect{Separator: ';', Decimal: ',', Columns: []string{"a", "b"}, Spreadsheet: true}
	line, err := NewEncoder(d).Encode([]byte(`{"a":-1.50,"b":-1.5e-30}`))
	if string(line) != "-1,50;-1,5e-30" || err != nil {
		t.Errorf("got %s and the error %v", line, err)
	}
}
