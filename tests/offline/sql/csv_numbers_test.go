package sql

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/app/query"
)

func TestCSVNumbersAreNotComparedAsTextInSilence(t *testing.T) {
	for _, c := range []struct{ cells, want, warning string }{
		{"4,50|1219,99|20", "1219.99", "decimal comma"},
		{"4,50|1.219|", "1219", "decimal comma"},
		{"4,50|1\u00a0219,99", "1219.99", "decimal comma"},
		{"4.50|1,219.99|-2,000", "1219.99", "between thousands"},
		{"9|1,219,000", "1219000", "between thousands"},
		{"1|1,2", "1.2", `so "1,2" is 1.2; to keep the text, declare it as STRING`},
		{"N/A|4.50|1219.99", "1219.99", "are NULL"},
		{`9|10|\N|-`, "10", "are NULL"},
		{"9;4,50|1.219", "1219", "of the other columns"},
		{"9;4.50|1,219", "1219", "of the other columns"},
		{"1;4.50|1.219", "1.219", ""},
		{"9|1,219", `"9"`, "compares as text"},
		{"4,50|12.5", `"4,50"`, "compares as text"},
		{"$4.50|$12.00", `"$4.50"`, "compares as text"},
		{"9|10|ask", `"ask"`, "compares as text"},
		{"007|012", `"012"`, ""},
		{"DE|NA", `"NA"`, ""},
		{"10.0.0.1|10.0.0.2", `"10.0.0.2"`, ""},
	} {
		var out, warnings strings.Builder
		warn := func(text string) { warnings.WriteString(text) }
		file := "sku;price;fee\nA;" + strings.ReplaceAll(c.cells, "|", ";\nA;") + ";"
		in, err := query.ReadFile("t.csv", strings.NewReader(file), warn)
		must(t, err)

		must(t, query.Run(t.Context(), query.Options{
			Parts: []query.Part{{Text: "SELECT MAX(price) AS m FROM t"}}, Files: map[string]*query.Input{"t": in},
			Final: true, JSON: true, Out: &out, Warn: warn,
		}))
		if got := strings.TrimSpace(out.String()); got != `{"m":`+c.want+"}" {
			t.Errorf("%s: got %s, want %s", c.cells, got, c.want)
		}

		got := warnings.String()
		if !strings.Contains(got, c.warning) || strings.Contains(got, "price") == (c.warning == "") {
			t.Errorf("%s: got the warning %q, want %q", c.cells, got, c.warning)
		}
	}
}
