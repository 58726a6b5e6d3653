package query

import (
	"strings"
	"testing"
)

func TestSampledColumnsHaveTheTypesThatDescribeShows(t *testing.T) {
	const lines = `{"id":1,"at":"2027-01-03T09:30:00Z","ns":[10],"r":{"a":1}}
		{"id":2,"at":"2027-01-03T15:00:00+02:00","ns":[9],"r":{"a":2}}
		{"id":3,"at":"2027-01-03T14:00:00Z","ns":[11],"r":{"a":3}}`
	const isLate = "at >= '2027-01-03 13:30:00'"

	for script, want := range map[string]string{
		"SELECT id FROM t WHERE " + isLate: `{"id":3}`,
		"SELECT COUNT(*) n FROM t WHERE at BETWEEN '2027-01-03 09:00:00' AND '2027-01-03 13:30:00'": `{"n":2}`,

		"SELECT MAX(at) m FROM t":                              `{"m":"2027-01-03 14:00:00Z"}`,
		"SELECT id FROM t ORDER BY ns LIMIT 1":                 `{"id":2}`,
		"SELECT JSON_VALUE(r, '$.a') a FROM t WHERE " + isLate: `{"a":"3"}`,

		"SELECT * FROM t WHERE id = 1": `{"id":1,"at":"2027-01-03 09:30:00Z","ns":"[10]","r":"{\"a\":1}"}`,
	} {
		var out strings.Builder
		o := over(t, "t.jsonl", strings.NewReader(lines))
		o.Final = true
		runInto(t.Context(), &out, script, o)
		if got := strings.TrimSpace(out.String()); got != want {
			t.Errorf("%s gives %s, want %s", script, got, want)
		}
	}

	for _, want := range []string{"compare as text: at;", `{"id":2}`} {
		wantFinal(t, over(t, "t.jsonl", strings.NewReader(lines)), "SELECT id FROM t WHERE at LIKE '%+02:00'", want)
	}
}
