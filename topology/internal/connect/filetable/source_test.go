package filetable

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// prices returns a source for text, which is JSON if it begins like that.
func prices(text string) *Source {
	s := &Source{
		Path: "f", Key: []string{"sku"},
		Fields: []row.Column{{Name: "sku", Type: row.String}, {Name: "price", Type: row.Decimal}},
	}
	s.Types = scalar.OfColumns(s.Fields, nil)
	if strings.IndexAny(text, "[{") != 0 {
		s.CSV = new(csvtext.Dialect)
	}
	return s
}

var spellings = []string{
	"sku,price\n007,1.50",
	"\ufeffSKU ; Price;\r\n;;\r\n\r\n 007 ;1,50;\r\n",
	"sep=:\nsku:price\n007:1.50\n",
	"Prices, in euros\n\nsku|price\n=\"007\"|1.50\nsku|price\n007|1.50\n",
	"\"\",\"sku\",\"price\"\r\"1\",\"007\",\"1,50\"\r",
	"\xff\xfe" + strings.Join(strings.Split("sku\tprice\r\n007\t1.50\r\n", ""), "\x00") + "\x00",
	"\xff\xfe\xfd\xff" + strings.Join(strings.Split("\nsku,price\n007,1.50\n", ""), "\x00") + "\x00", // U+FFFD
	strings.Join(strings.Split("sku;price\r\n007;1,50\r\n", ""), "\x00") + "\x00",
	"\x00" + strings.Join(strings.Split("sku,price\n007,1.50\n", ""), "\x00"),
	"[\n {\"sku\": \"007\", \"price\": 1.50}\n]",
	"{\"sku\":\"007\",\"price\":1.50}\n\n{\"sku\":\"007\",\"price\":1.50}\n",
}

func TestSpellingsGiveOneTable(t *testing.T) {
	check := func(s *Source, text string) {
		if table, err := s.Parse([]byte(text)); err != nil {
			t.Errorf("%q: %v", text, err)
		} else if got := string(table.Row([]byte("007"))); got != `{"sku":"007","price":1.50}` || table.Len() != 1 {
			t.Errorf("%q has %d rows, and 007 is %s", text, table.Len(), got)
		}
	}
	for _, text := range spellings {
		check(prices(text), text)
	}
	headless := prices("")
	headless.CSV.Header = "false"
	check(headless, "007;1.50\n")
}

func TestErrorsNameThePlace(t *testing.T) {
	for text, want := range map[string]string{
		"":                             "f:1:1: the file is empty",
		"PK\x03\x04":                   "f:1:1: the file is a workbook",
		"s\x00\x00\x00":                "f: the file starts with a zero byte, as UTF-32",
		"sku;cost\n":                   `f:1:1: the header lacks the columns ["price"], and has ["sku" "cost"]`,
		"sku,price,sku\n":              `f:1:11: the header has the column "sku" twice`,
		"sku,price\n\"a\nü\",x\n":      "f:3:4: column 2 (price)",
		"sku,price\na,1\n\na,2\n":      `f:4:1: the key "a" has a different row in line 2`,
		"sku,price\n,1\n":              "f:2:1: the row has no value for the key",
		"sku,price\na":                 "f:2:1: the row ends after column 1 of 2",
		"sku,price\na,1,50\n":          "f:2:5: the row has 3 columns",
		"sku,price,\na,1,50\n":         "f:2:5: the row has 3 columns",
		"sku,price\na,\"1":             "f:2:3: column 2: the quote is not closed",
		"sku,price\nb\xe4r,1\n":        "f:2:2: the byte 0xe4 is not UTF-8",
		"sku;price\na;1,5\nb;2.5\n":    `f:3:3: column 2 (price): "2.5" lacks the decimal mark ','`,
		"[{\"sku\":\"a\"},\n":          "f:2:1: the JSON array is not closed",
		"{\"sku\":\n x}":               "f:2:2: the text is not JSON",
		"[{\"sku\":\"a\"},\n 1]":       "f:2:2: an element of the JSON array is not an object",
		"{\"sku\":\"a\"}\n{\"sku\":1}": "f:2:8: field sku",
	} {
		if _, err := prices(text).Parse([]byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestSizeLimits(t *testing.T) {
	s := prices("")
	s.Path = filepath.Join(t.TempDir(), "f")
	if err := errors.Join(os.WriteFile(s.Path, nil, 0o600), os.Truncate(s.Path, maxFileBytes+1)); err != nil {
		t.Fatal(err)
	}
	_, large := s.Read()
	full := builder{
		Source: s, text: []byte(spellings[0]), size: maxTableBytes, table: &Table{rows: map[string]storedRow{}},
	}
	for _, err := range []error{large, full.build()} {
		if err == nil || !strings.Contains(err.Error(), useTopic) {
			t.Errorf("got %v", err)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range spellings {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		table, err := prices(text).Parse([]byte(text))
		if err != nil {
			return
		}
		for key, r := range table.rows {
			if !json.Valid(r.object) {
				t.Fatalf("the row of %q is %s", key, r.object)
			}
		}
	})
}
