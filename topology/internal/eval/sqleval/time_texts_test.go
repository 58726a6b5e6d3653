package sqleval

import (
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/facts/types"
	sqlbind "github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/topology/row"
)

// withText evaluates an expression in which the first argument s is text, but no constant.
func withText(t *testing.T, expression, text string) string {
	return evaluate(t, strings.ReplaceAll(expression, "(s", "(IF(x = 2, '"+text+"', '')"))
}

// isOwnSpelling reports whether the expression reads text without package javatime.
func isOwnSpelling(t *testing.T, expression, text string) bool {
	e, invalid := sqlbind.Canonical(strings.Replace(expression, "(s", "(s::STRING", 1))
	if invalid != nil {
		t.Fatal(invalid)
	}
	if len(e.Args) == 1 || e.Type.Kind == types.String {
		_, _, ok := ownText(text)
		return ok
	}

	eval, err := parseExactly(e, []Eval{fixed(row.OfString(text)).eval})
	if err == nil {
		_, err = eval(&Frame{})
	}
	return err == nil
}

// testdata/TimeTexts.java has recorded the results, with NULL also for an error.
func TestTextsGiveTheTimesOfFlink(t *testing.T) {
	recorded, err := os.ReadFile("testdata/time_texts.tsv")
	if len(recorded) == 0 {
		t.Fatalf("no recorded results: %v", err)
	}

	for line := range strings.Lines(string(recorded)) {
		cells := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		text, expression, want := cells[0], cells[1], cells[2]
		// DATE_FORMAT reads a string as CAST does. The manual has this form for the results of Flink.
		got := withText(t, strings.Replace(expression, "DATE_FORMAT(s", "DATE_FORMAT(CONVERT_TZ(s, 'UTC', 'UTC')", 1), text)
		mayFail := strings.HasPrefix(expression, "CAST") || strings.HasPrefix(expression, "UNIX")
		if mayFail && strings.HasPrefix(got, "error: ") {
			got = "NULL"
		}

		// Flink takes the hyphens for minus signs, and gives a day of the year before.
		if strings.Contains(expression, "'yyyyMMdd") && text[4] == '-' && !strings.HasPrefix(expression, "TO_TIMESTAMP") {
			want = "NULL"
		}
		if got != want && !(want == "NULL" && isOwnSpelling(t, expression, text)) {
			t.Errorf("%s of %q is %s, want %s", expression, text, got, want)
		}
	}
}

func TestWhereABadTimeIsNull(t *testing.T) {
	for expression, want := range map[string]string{
		"DATE_FORMAT(s, 'yyyy')": "NULL", "CONVERT_TZ(s, 'UTC', 'UTC')": "NULL",
		"(s) = TIMESTAMP '2026-03-07 08:00:00'": "NULL", "TIMESTAMP '2026-03-07 08:00:00' <> (s)": "NULL",
		"CAST(s AS TIMESTAMP(3)) = TIMESTAMP '2026-03-07 08:00:00'":  "error: ",
		"CAST(s AS TIMESTAMP(3)) <> TIMESTAMP '2026-03-07 08:00:00'": "error: ",
		"DATE_FORMAT(CAST(s AS TIMESTAMP(3)), 'yyyy')":               "error: ",

		"DATE_FORMAT(TO_TIMESTAMP(s), 'yyyy')":   "NULL",
		"TO_TIMESTAMP_LTZ(x * 1772870709000, 0)": "NULL", "TO_TIMESTAMP_LTZ(x * 1e300, 3)": "NULL",
		"CAST(s AS TIMESTAMP(3))": "error: ", "CAST(s AS DATE) = DATE '2026-03-07'": "error: ",
		"TO_TIMESTAMP_LTZ(x / 0, 0)": "error: ", "DATE_FORMAT(CAST(x / 0 AS STRING), 'yyyy')": "error: ",
	} {
		if got := withText(t, expression, ""); !strings.HasPrefix(got, want) {
			t.Errorf("%s is %s, want %s", expression, got, want)
		}
	}
}
