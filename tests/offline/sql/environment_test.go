package sql

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/app/query"
)

func TestAQueryReadsAVariable(t *testing.T) {
	t.Setenv("BLOCKED", "a,b")
	t.Setenv("EMPTY", "")
	t.Setenv("ODD", `it's "${BLOCKED}" \`)
	t.Setenv("BINARY", "\xff")
	for text, want := range map[string]string{
		"SELECT s FROM t WHERE NOT ARRAY_CONTAINS(SPLIT(env('BLOCKED'), ','), s)":       `{"s":"c"}` + "\n",
		"SELECT env('ODD') v FROM t WHERE s = 'a'":                                      `{"v":"it's \"${BLOCKED}\" \\"}`,
		"SELECT ENV('EMPTY', 'x') || env('UNSET', 'y') v FROM t WHERE s = 'a'":          `{"v":"y"}`,
		"SELECT ARRAY(SELECT x || env('BLOCKED') FROM UNNEST(ARRAY[s]) u (x)) v FROM t": `{"v":["aa,b"]}`,
		"SELECT env('BLOCKED') v, COUNT(*) n FROM t GROUP BY env('BLOCKED')":            `{"v":"a,b","n":2}`,
		"EXPLAIN SELECT s FROM t WHERE s <> env('BLOCKED')":                             "a,b",
	} {
		files := map[string]string{"t": `{"s":"a"}` + "\n" + `{"s":"c"}`}
		got := ask(t, text, files, query.Options{JSON: true, Final: true})
		if !strings.Contains(got, want) || strings.Contains(got, `{"s":"a"}`) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}

	for value, want := range map[string]string{
		"'${BLOCKED}'":                "write env('BLOCKED')",
		"env('UNSET')":                "UNSET is not set; set it, or give a default with env('UNSET', 'value')",
		"env('BINARY')":               "BINARY is not valid UTF-8",
		"CAST(env('BLOCKED') AS INT)": "variable BLOCKED cannot be read as INT",
		"env()":                       "expected env('NAME')",
		"env(s)":                      "expected env('NAME')",
		"env('${BLOCKED}')":           "expected env('NAME')",
		"env('UNSET', 7)":             "expected env('NAME')",
	} {
		got := ask(t, "SELECT "+value+" FROM t", map[string]string{"t": `{"s":"a"}`}, query.Options{})
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", value, got, want)
		}
	}
}
