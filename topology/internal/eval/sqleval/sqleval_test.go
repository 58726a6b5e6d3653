package sqleval

import (
	_ "embed" // for differencesSection
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	_ "time/tzdata" // for the examples with zones

	"github.com/weirstream/weir/internal/facts/types"
	sqlbind "github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/function"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/topology/row"
)

var update = flag.Bool("update", false, "rewrite docs/reference/sql-functions.md")

// evaluate returns the result of an expression as a string, or its error. Every field has the value 2.
// It fails the test if the canonical text means something else, or the result does not have its type.
func evaluate(t *testing.T, text string) string {
	t.Helper()
	fields := func(string) (types.Type, error) { return types.Of(types.Int), nil }
	e, invalid := sqlbind.Standalone(syntax.Source(text), fields)
	if invalid != nil {
		return "invalid: " + invalid.Message
	}
	if again, err := sqlbind.Standalone(syntax.Source(e.Text), fields); err != nil || again.Text != e.Text ||
		again.Type != e.Type {
		t.Fatalf("%s has the canonical text %s, which is read as %+v (%v)", text, e.Text, again, err)
	}
	eval, invalid := Compile(e, func(*expr.Expr) Eval { return fixed(row.OfInt(2)).eval })
	if invalid != nil {
		return "invalid: " + invalid.Message
	}
	v, err := eval(&Frame{})
	switch {
	case err != nil:
		return "error: " + err.Error()
	case v.IsNull():
		return "NULL"
	case e.Type.IsStorable():
		if stored, err := layoutOf(e.Type).convert(v); err != nil || stored != v {
			t.Fatalf("%s gives %v, which is no %s (%v)", text, v.Go(), e.Type, err)
		}
	}
	v, _ = format(v, e.Type)
	return string(v.Text())
}

var edgeCases = map[string]string{
	"TO_DATE(CAST(x / 0 AS STRING))":           "error: division by zero",
	"TO_TIMESTAMP('soon', 'yyyy')":             "NULL",
	"YEAR(TO_DATE('31.2026', 'dd.yyyy')) + x":  "2028",
	"current_date::INT + x":                    "4",
	"x BETWEEN symmetric::INT AND 3":           "TRUE",
	"CURRENT_DATE <= LOCALTIMESTAMP":           "TRUE",
	"NOW(1)":                                   "invalid: NOW cannot take",
	"INTERVAL '1:30' HOUR":                     "invalid: an INTERVAL takes",
	"INTERVAL '0:09' HOUR TO MINUTE":           "+0 00:09:00.000",
	"TO_LOCAL(NOW(), 'Mars')":                  `invalid: "Mars" is not a time zone`,
	"ARRAY[x][0]":                              "NULL",
	"ARRAY[x][-9223372036854775808]":           "NULL",
	"ARRAY[NULL]":                              "invalid: a NULL in an ARRAY",
	"ARRAY[1] < ARRAY[1]":                      "invalid: < cannot take",
	"x::ARRAY<INT>":                            "error: field x: the ",
	"MAP['a', 1, 'a', x]['a']":                 "2",
	"MAP[NULLIF('a', 'a'), 1]":                 "error: a key is null",
	"CAST(ARRAY[1.9] AS INT ARRAY)":            "[1]",
	"CAST(NAMED_ROW('a', x) AS ROW(b TEXT))":   `{"b":"2"}`,
	"IF(x = 2, ARRAY[1], ARRAY[0.5])":          "[1.0]",
	"ARRAY[12345678901234567890.10][1]":        "12345678901234567890.10",
	"JSON_ARRAY(ARRAY[DATE '2026-01-02'])":     `[["2026-01-02"]]`,
	"JSON_OBJECT('a': NULL ABSENT ON NULL)":    "{}",
	"X'0'":                                     "invalid: expected two hexadecimal",
	"x::BYTES":                                 "error: field x: the ",
	"ENCODE('a', 'EBCDIC')":                    "invalid: the character set",
	"xxhash(X'61') = xxhash('a')":              "TRUE",
	"TIME '24:00:00'":                          "invalid: the string is not a TIME",
	"(TIMESTAMP '1969-12-31 23:00:01')::TIME":  "23:00:01",
	"FLOOR(TIME '08:00:00' TO DAY)":            "invalid: a TIME has no date",
	"JSON_ARRAY()":                             "[]",
	"9223372036854775807 + x":                  "error: 9223372036854775807 + 2 is outside",
	"-9223372036854775808 / -1":                "error: ",
	"ABS(-9223372036854775808)":                "error: ",
	"2147483647 + x":                           "2147483649",
	"- -x":                                     "2",
	"x / 0":                                    "error: division by zero",
	"1e0 % 0":                                  "error: division by zero",
	"NULL / 0":                                 "NULL",
	"FALSE AND 1 / 0 = 1":                      "FALSE",
	"COALESCE(x, 1 / 0)":                       "2",
	"2.0 / 3":                                  "0.666666666667",
	"x::DECIMAL(38,2) / 3":                     "0.666667",
	"x::DECIMAL(38,18) * x::DECIMAL(38,18)":    "4.000000000000000000",
	"-5.5 % x":                                 "-1.5",
	"0.1 + 0.2 = 0.3":                          "TRUE",
	"9007199254740993 = 9007199254740992.0":    "FALSE",
	"CAST(-0.005 AS DECIMAL(3,2))":             "-0.01",
	"CAST(-0.004 AS DECIMAL(3,2))":             "0.00",
	"CAST(9.995 AS DECIMAL(3,2))":              "error: the number does not fit",
	"CAST(-1.9 AS INT)":                        "-1",
	"CAST(-0.9 AS INT)":                        "0",
	"CAST(' 12 ' AS INT)":                      "12",
	"CAST(128 AS TINYINT)":                     "error: the number does not fit",
	"CAST(1e19 AS BIGINT)":                     "error: the number does not fit",
	"CAST(TRUE AS DECIMAL(2,1))":               "1.0",
	"TRY_CAST('NaN' AS DOUBLE)":                "NULL",
	"TRY_CAST(1 / 0 AS INT)":                   "error: division by zero",
	"ROUND(1250, -2)":                          "1300",
	"ROUND(99.5)":                              "100",
	"ROUND(2.675e0, 2)":                        "2.68",
	"FLOOR(-0.5)":                              "-1",
	"LOG10(1000)":                              "3.0",
	"SQRT(-1)":                                 "error: the DOUBLE",
	"1e7":                                      "1.0E7",
	"'a\nb' LIKE 'a_b' AND 'ab' NOT LIKE 'a.'": "TRUE",
	"'a' LIKE 'a!' ESCAPE '!'":                 "invalid: the pattern",
	"SUBSTR('théé', -2, 1)":                    "é",
	"SUBSTR('abc', -4)":                        "",
	"LPAD('a', 9999999999, 'b')":               "error: the string would",
	"REGEXP(NULL, 'a')":                        "NULL",
	"REGEXP('a', '(')":                         "invalid: ",
	"1 = '1'":                                  "invalid: = cannot take (INT, STRING)",
	"JSON_VALUE('{', '$.a')":                   "NULL",

	"CAST(TIMESTAMP '1969-12-31 23:59:59.9' AS DATE)":                        "1969-12-31",
	"CAST('2026-01-31T09:00:00.987+01:00' AS TIMESTAMP(1))":                  "2026-01-31 08:00:00.9",
	"DATE '2024-03-31' - INTERVAL '1' MONTH":                                 "2024-02-29",
	"x * INTERVAL '1' DAY + DATE '2026-01-01'":                               "2026-01-03",
	"DATE '9999-12-31' + INTERVAL '1' DAY":                                   "error: the time is outside",
	"FLOOR(DATE '2026-05-17' TO WEEK)":                                       "2026-05-17",
	"CEIL(TIMESTAMP '2026-12-01 00:00:01' TO MONTH)":                         "2027-01-01 00:00:00",
	"TIMESTAMPDIFF(DAY, DATE '2026-01-03', TIMESTAMP '2026-01-01 01:00:00')": "-1",
	"DATE_FORMAT(DATE '2026-01-02', 'yy''T''H:m:s% h a')":                    "26T0:0:0% 12 AM",
	"DATE_FORMAT(DATE '2026-01-02', 'GGGG')":                                 "invalid: DATE_FORMAT",
}

func TestEdgeCases(t *testing.T) {
	for text, want := range edgeCases {
		if got := evaluate(t, text); got != want && !(strings.Contains(want, ": ") && strings.HasPrefix(got, want)) {
			t.Errorf("%s is %q, want %q", text, got, want)
		}
	}
}

// Every function must refuse, or give a value of its type for, every pair of these arguments.
func TestAllFunctionsKeepTheirTypes(t *testing.T) {
	values := []string{
		"NULL", "x", "-1.50", "2e0", "'DAY'", "TRUE", "x::DATE", "x::TIMESTAMP", "INTERVAL '1' HOUR",
		"ARRAY['a', NULL]", "MAP['a', 1.5]", "X'00FF'", "TIME '23:59:59.5'", "MAP[x, TRUE]",
	}
	for _, name := range function.Names() {
		for _, a := range values {
			evaluate(t, fmt.Sprintf("%s(%s)", name, a))
			for _, b := range values {
				evaluate(t, fmt.Sprintf("%s(%s, %s)", name, a, b))
				evaluate(t, a+" "+name+" "+b)
			}
		}
	}
}

const referenceHead = "<!-- Generated from sql/function and sqleval/testdata: " +
	"make reference -->\n\n" +
	"# SQL functions\n\n[SQL](../sql/writing-a-job.md) has these operators and functions. A null argument gives null, " +
	"unless the table says otherwise.\n" +
	"`[int]` is optional, and `any...` may be repeated. `||` is `CONCAT`, `MOD` is `%`, and `IFNULL` is `COALESCE`. " +
	"`SUBSTR`, `CEILING` and\n" +
	"`CHARACTER_LENGTH` are further names.\n"

//go:embed testdata/differences.txt
var differencesSection string

// TestReference also runs the examples.
func TestReference(t *testing.T) {
	page, err := filepath.Abs("../../../../docs/reference/sql-functions.md")
	if err != nil {
		t.Fatal(err)
	}

	t.Setenv("MASK_KEY", "key")
	t.Chdir(t.TempDir())
	if err := os.WriteFile("mask.key", []byte("key\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	want := referenceHead
	for i, g := range function.All() {
		want += "\n" + strings.TrimSpace("## "+g.Title+"\n\n"+g.Doc) + "\n\n| Name | Result | Example |\n|---|---|---|\n"
		for _, f := range g.Functions {
			name, example := f.Signature(), ""
			if i == 0 {
				name = strings.Replace(f.Name, "CASE OF", "CASE x", 1)
			}
			if f.Aggregate == "" {
				example = fmt.Sprintf("`%s` is `%s`", f.Example, f.Gives)
				if got := evaluate(t, f.Example); got != f.Gives {
					t.Errorf("%s is %q, want %q", f.Example, got, f.Gives)
				}
			}
			want += fmt.Sprintf("| `%s` | %s | %s |\n", name, f.Doc, example)
		}
	}
	want += lacksSection() + differencesSection

	if *update {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(page); err != nil || string(got) != want {
		t.Errorf("%s is not current; run this test with -update (%v)", page, err)
	}
}

func lacksSection() string {
	text := "\n## Functions that Weir lacks\n\n| Name | Advice | Example |\n|---|---|---|\n"
	for _, lack := range function.Lacks() {
		example := ""
		if lack.Example != "" {
			example = "Write `" + lack.Example + "`."
		}
		advice := strings.ToUpper(lack.Advice[:1]) + lack.Advice[1:]
		text += fmt.Sprintf("| `%s` | %s | %s |\n", strings.ReplaceAll(lack.Names, " ", "`, `"), advice, example)
	}
	return text
}

func FuzzExpression(f *testing.F) {
	for text := range edgeCases {
		f.Add(text)
	}
	for _, g := range function.All() {
		for _, each := range g.Functions {
			f.Add(each.Example)
		}
	}
	f.Fuzz(func(t *testing.T, text string) { evaluate(t, text[:min(len(text), 500)]) })
}
