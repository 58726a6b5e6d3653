//go:build integration

package sql

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/tests/duckdbtest"
)

// randomBaskets returns JSON lines with a null in any place, and with empty arrays.
func randomBaskets(random *rand.Rand) string {
	pick := func(values ...string) string { return append(values, "null")[random.IntN(len(values)+1)] }
	number := func() string { return pick("-3", "0", "1", "2", "7") }
	list := func(element func() string) string {
		elements := make([]string, random.IntN(5))
		for i := range elements {
			elements[i] = element()
		}
		text := "[" + strings.Join(elements, ",") + "]"
		return pick(text, text, text, text, text)
	}
	item := func() string {
		text := fmt.Sprintf(`{"n":%s,"d":%s,"f":%s,"s":%s,"due":%s,"parts":%s}`, number(), pick("0.10", "-2.55", "999.99"),
			pick("0.5", "-1.25", "1e3"), pick(`"a"`, `"it's"`, `""`, `"ö"`), pick(`"2026-01-31"`, `"1969-12-31"`), list(number))
		return pick(text, text, text, text, text)
	}

	var lines strings.Builder
	for id := range 200 {
		fmt.Fprintf(&lines, `{"id":%d,"n":%s,"ns":%s,"items":%s}`+"\n", id, number(), list(number), list(item))
	}
	return lines.String()
}

func TestSubqueriesOverArraysAgreeWithDuckDB(t *testing.T) {
	const members = "n INT, d DECIMAL(5,2), f DOUBLE, s STRING, due DATE, parts INT ARRAY"
	inWeir := strings.NewReplacer("ITEMS", "UNNEST(o.items) WITH ORDINALITY AS i")
	inDuckDB := strings.NewReplacer("ITEMS",
		"(SELECT e.*, ordinality FROM (SELECT UNNEST(o.items) AS e, generate_subscripts(o.items, 1) AS ordinality)) AS i")

	expressions, err := os.ReadFile("testdata/array_expressions.txt")
	must(t, err)
	ours, theirs := "SELECT id", "SELECT id"
	for i, line := range strings.Split(strings.TrimSpace(string(expressions)), "\n") {
		forms := strings.Split(line, " -- DuckDB: ")
		ours += fmt.Sprintf(", %s AS line%d", inWeir.Replace(forms[0]), i+1)
		theirs += fmt.Sprintf(", %s AS line%d", inDuckDB.Replace(forms[len(forms)-1]), i+1)
	}

	lines, file := randomBaskets(rand.New(rand.NewPCG(1, 0))), filepath.Join(t.TempDir(), "o.jsonl")
	must(t, os.WriteFile(file, []byte(lines), 0o600))
	want := duckdbtest.Query(t, fmt.Sprintf("SELECT to_json(q) FROM (%s FROM read_json('%s', "+
		"columns = {id: 'INT', n: 'INT', ns: 'INT[]', items: 'STRUCT(%s)[]'}) o) q ORDER BY id", theirs, file, members))
	script := "CREATE TABLE o (id INT, n INT, ns ARRAY<INT>, items ARRAY<ROW<" + members + ">>);" +
		ours + " FROM o ORDER BY id"
	output := ask(t, script, map[string]string{"o": lines}, query.Options{Final: true, JSON: true, Warn: quiet})

	got := strings.Split(strings.TrimSpace(output), "\n")
	if len(got) != len(want) {
		t.Fatalf("%d rows, want %d:\n%.2000s", len(got), len(want), output)
	}
	for i := range want {
		var ourRow, theirRow map[string]any
		must(t, json.Unmarshal([]byte(got[i]), &ourRow))
		must(t, json.Unmarshal([]byte(want[i]), &theirRow))
		for column, value := range theirRow {
			if !reflect.DeepEqual(ourRow[column], value) {
				t.Errorf("row %d: %s is %v, want %v", i, column, ourRow[column], value)
			}
		}
	}
}
