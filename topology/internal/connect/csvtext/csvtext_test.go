package csvtext

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/internal/formats/csvscan"
	"github.com/weirstream/weir/topology/row"
)

func TestNumbers(t *testing.T) {
	topic, comma := Converter{}, Converter{Dialect: Dialect{Decimal: ','}}
	file := Converter{Dialect: Dialect{Separator: ';'}, Detect: true}
	for _, c := range []struct {
		with       Converter
		as         row.Type
		text, want string
	}{
		{topic, row.Int, " +007 ", "7"}, {topic, row.Int, "5.0", "5"}, {topic, row.Int, "5.000", ""},
		{topic, row.Int, "1E+12", ""},
		{topic, row.Int, "9223372036854775808", ""}, {topic, row.Float, "NaN", ""}, {topic, row.Float, "-.5E3", "-0.5e3"},
		{topic, row.Decimal, "1,234", ""}, {comma, row.Decimal, "1,234", "1.234"}, {comma, row.Int, "1.234", "1234"},
		{comma, row.Decimal, "1.5", ""}, {comma, row.Decimal, "0.500", ""}, {file, row.Decimal, "1.234", ""},
		{file, row.Decimal, "1,234", ""}, {file, row.Decimal, "0,234", "0.234"}, {file, row.Int, "1.234.567", "1234567"},
		{file, row.Decimal, "1,234.50", "1234.50"}, {file, row.Decimal, "1\u00a0234,5", "1234.5"},
		{file, row.Decimal, "1.2.3", ""},
	} {
		if got, err := c.with.Append(nil, csvscan.Cell{Text: []byte(c.text)}, c.as); string(got) != c.want ||
			(err != nil) != (c.want == "") {
			t.Errorf("%q as %s with %v: got %s (%v), want %q", c.text, c.as, c.with, got, err, c.want)
		}
	}
}

func FuzzRowsSurviveEncoding(f *testing.F) {
	f.Add(`"a,""b""",1.50,`, false)
	f.Add("\"NA\";1,5;\"\r\n\"", true)
	f.Fuzz(func(t *testing.T, text string, european bool) {
		dialect := Dialect{Columns: []string{"a", "b", "c"}}
		if european {
			dialect.Separator, dialect.Decimal, dialect.Null = ';', ',', "NA"
		}
		columns := []row.Column{{Name: "a", Type: row.String}, {Name: "b", Type: row.Decimal}, {Name: "c"}}
		object, err := NewDecoder(dialect, columns).Decode([]byte(text))
		if err != nil {
			return
		}
		line, _ := NewEncoder(dialect).Encode(object)
		if again, err := NewDecoder(dialect, columns).Decode(line); !json.Valid(object) || string(again) != string(object) {
			t.Fatalf("%s became %q, and then %s (%v)", object, line, again, err)
		}
	})
}
