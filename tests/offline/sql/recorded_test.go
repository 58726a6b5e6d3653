package sql

import (
	"encoding/json"
	"flag"
	"math/big"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/weirstream/weir/app/query"
)

// The files in recordedQueries have queries with the final rows that Flink gave. The command "both" is
// a query on which Weir must agree. The commands "flink" and "weir" show a difference that the manual
// lists. Each table has NAME.sql and NAME.jsonl in recordedTables.
const recordedQueries, recordedTables = "testdata/flink/queries", "testdata/flink/tables"

// failed stands for the rows of a query that is refused or fails.
const failed = "error\n"

func TestQueriesAgreeWithTheRecordedRowsOfFlink(t *testing.T) {
	if flag.Lookup("rewrite").Value.String() == "true" {
		t.Skip("only Flink may record these rows; see make flink-test")
	}
	eachRecordedQuery(t, "weir", func(t *testing.T, script string, tables []recordedTable) string {
		files := map[string]string{}
		for _, table := range tables {
			files[table.name], script = table.lines, table.definition+";\n"+script
		}
		return describeRows(t, ask(t, script, files, query.Options{Final: true, JSON: true, Warn: quiet}))
	})
}

type recordedTable struct{ name, definition, lines string }

// eachRecordedQuery compares the answers of a system with the files. answer gets the tables that the
// script names.
func eachRecordedQuery(t *testing.T, system string, answer func(*testing.T, string, []recordedTable) string) {
	definitions, err := filepath.Glob(recordedTables + "/*.sql")
	must(t, err)
	var tables []recordedTable
	for _, path := range definitions {
		stem := strings.TrimSuffix(path, ".sql")
		definition, err := os.ReadFile(path)
		must(t, err)
		lines, err := os.ReadFile(stem + ".jsonl")
		must(t, err)
		tables = append(tables, recordedTable{filepath.Base(stem), string(definition), string(lines)})
	}
	datadriven.Walk(t, recordedQueries, func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if !slices.Contains([]string{"both", "flink", "weir"}, d.Cmd) {
				d.Fatalf(t, "unknown command %s", d.Cmd)
			}
			if d.Cmd != "both" && d.Cmd != system {
				return d.Expected
			}
			unused := func(table recordedTable) bool { return !strings.Contains(d.Input, table.name) }
			return answer(t, d.Input, slices.DeleteFunc(slices.Clone(tables), unused))
		})
	})
}

// describeRows returns the column names of JSON lines, and then their values in sorted rows.
func describeRows(t *testing.T, lines string) string {
	var names, rows []string
	for line := range strings.Lines(lines) {
		if !json.Valid([]byte(line)) {
			t.Log(lines)
			return failed
		}
		members := json.NewDecoder(strings.NewReader(line))
		members.UseNumber()
		_, err := members.Token()
		must(t, err)
		var values []string
		for names = nil; members.More(); {
			name, err := members.Token()
			must(t, err)
			var value any
			must(t, members.Decode(&value))
			names, values = append(names, name.(string)), append(values, describeValue(t, value))
		}
		rows = append(rows, strings.Join(values, " | ")+"\n")
	}
	if rows == nil {
		return "no rows\n"
	}
	slices.Sort(rows)
	return strings.Join(names, " | ") + "\n" + strings.Join(rows, "")
}

var stringOrNumber = regexp.MustCompile(`"(\\.|[^"\\])*"|-?\d[\d.eE+-]*`)

// describeValue returns JSON in which members are sorted, and equal numbers have the same text.
func describeValue(t *testing.T, value any) string {
	text, err := json.Marshal(value)
	must(t, err)
	return stringOrNumber.ReplaceAllStringFunc(string(text), func(token string) string {
		n, isNumber := new(big.Rat).SetString(token)
		if !isNumber {
			return token
		}
		places, _ := n.FloatPrec()
		return n.FloatString(places)
	})
}
