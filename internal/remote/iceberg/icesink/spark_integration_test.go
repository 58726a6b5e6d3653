//go:build integration

package icesink

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/iceberg/icebergtest"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

// spark is a running Spark. Each name in its catalog means the table of the lake that was last used.
type spark struct {
	catalog atomic.Pointer[icebergtest.Catalog]
	in      io.Writer
	out     *bufio.Reader
	log     string
}

func startSpark(t *testing.T) *spark {
	l := newLake(t)
	s := &spark{log: filepath.Join(t.TempDir(), "log")}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.catalog.Load().ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	log, err := os.Create(s.log)
	l.must(err)
	defer log.Close()

	script := testrun.File("internal/remote/iceberg/icebergtest/spark/spark.sh")
	cmd := exec.CommandContext(t.Context(), script, "query", server.URL, t.TempDir())
	cmd.Stderr = log
	s.in, err = cmd.StdinPipe()
	l.must(err)
	out, err := cmd.StdoutPipe()
	l.must(err)
	s.out = bufio.NewReader(out)
	l.must(cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it
	return s
}

// want runs a statement on the table of l, and compares the first column of its rows.
func (s *spark) want(l *lake, statement string, rows ...string) {
	l.Helper()
	s.catalog.Store(l.catalog)
	fmt.Fprintln(s.in, statement)
	line, err := s.out.ReadString('\n')
	if err != nil {
		log, _ := os.ReadFile(s.log)
		l.Fatalf("Spark has ended: %v\n%s", err, log)
	}
	if got, want := strings.TrimSuffix(line, "\n"), strings.Join(slices.Sorted(slices.Values(rows)), "; "); got != want {
		l.Errorf("%.300s\n got %.900s\nwant %s", statement, got, want)
	}
}

// filtered is a column with three ascending values. Spark has no type for Iceberg's time.
type filtered struct {
	name string
	of   schema.Type
	// literal is the format of a value in Spark's SQL.
	literal string
	values  [3]string
	// transforms are those that the type takes, besides identity.
	transforms string
}

const ofNumbers, ofDates = "bucket truncate", "bucket year month day"

var filteredColumns = []filtered{
	{"flag", schema.Type{Kind: schema.Bool}, "%s", [3]string{"false", "true", "true"}, ""},
	{
		"small", schema.Type{Kind: schema.Int, Precision: iceberg.Bits32}, "%s",
		[3]string{"-2000000001", "-1", "2147483647"}, ofNumbers,
	},
	{"large", *long, "%sL", [3]string{"-9000000000000000001", "0", "9223372036854775807"}, ofNumbers},
	{"single", schema.Type{Kind: schema.Float, Precision: iceberg.Bits32}, "%sF", [3]string{"-3e30", "0.1", "7"}, ""},
	{"double", schema.Type{Kind: schema.Float}, "%sD", [3]string{"-0.5", "1e-300", "1e300"}, ""},
	{
		"cents", schema.Type{Kind: schema.Decimal, Precision: 9, Scale: 2}, "%sBD",
		[3]string{"-1.28", "1.28", "9999999.99"}, ofNumbers,
	},
	{
		"money", schema.Type{Kind: schema.Decimal, Precision: 18, Scale: 2}, "%sBD",
		[3]string{"-0.01", "0.00", "12345678901.00"}, ofNumbers,
	},
	{
		"wide", schema.Type{Kind: schema.Decimal, Precision: 25, Scale: 3}, "%sBD",
		[3]string{"-123456789012345678901.345", "-0.001", "0.128"}, ofNumbers,
	},
	{"name", *text, "'%s'", [3]string{"", "süd/ost", "😀😀😀 and more than sixteen characters"}, ofNumbers},
	{
		"raw", schema.Type{Kind: schema.Bytes}, "unbase64('%s')",
		[3]string{"", "AP8=", "////////////////////////"}, ofNumbers,
	},
	{"uuid", schema.Type{Kind: schema.UUID}, "'%s'", [3]string{
		"123e4567-e89b-12d3-a456-426614174000", "123e4567-e89b-12d3-f456-426614174000",
		"f79c3e09-677c-4bbd-a479-3f349cb785e7",
	}, "bucket"},
	{"date", schema.Type{Kind: schema.Date}, "DATE'%s'", [3]string{"1969-12-31", "1970-01-01", "2026-01-31"}, ofDates},
	{
		"local", schema.Type{Kind: schema.LocalTimestamp, Scale: 6}, "TIMESTAMP_NTZ'%s'",
		[3]string{"1969-12-31T23:59:59.999999", "1970-01-01T00:00:00", "2026-01-31T08:00:00"}, ofDates + " hour",
	},
	{
		"instant", schema.Type{Kind: schema.Timestamp, Scale: 6}, "TIMESTAMP'%s'",
		[3]string{"1901-01-01T00:00:00.000001Z", "2026-01-01T00:30:00+01:00", "2026-01-01T00:00:00Z"}, ofDates + " hour",
	},
}

func (c *filtered) json(i int) string {
	if slices.Contains([]schema.Kind{schema.Bool, schema.Int, schema.Float}, c.of.Kind) {
		return c.values[i]
	}
	return `"` + c.values[i] + `"`
}

// filters returns the rows that each filter selects. Row i has the value i, and row 3 has null.
func (c *filtered) filters() map[string][]int {
	sql := func(i int) string { return fmt.Sprintf(c.literal, c.values[i]) }
	all := map[string][]int{"IS NULL": {3}}
	for i := range c.values {
		all["= "+sql(i)] = append(all["= "+sql(i)], i)
	}
	// Spark compares UUIDs as text and Iceberg as signed numbers, so a range has no single meaning.
	if c.of.Kind != schema.UUID {
		all["< "+sql(1)], all[">= "+sql(1)] = []int{0}, []int{1, 2}
	}
	return all
}

func TestSparkAgrees(t *testing.T) {
	s := startSpark(t)
	// A table has a partition field for each of its columns. Those that are called bounded have only one
	// decimal and no UUID, and so have bounds in their manifest lists.
	for name, c := range map[string]struct{ transform, version, columns string }{
		"no partitions":      {"", "2", ""},
		"identity":           {"identity", "3", ""},
		"identity, bounded":  {"identity", "2", "flag small large single double wide name raw date local instant"},
		"identity of a UUID": {"identity", "2", "uuid name"},
		"bucket":             {"bucket[7]", "2", ""},
		"truncate":           {"truncate[2]", "2", ""},
		"truncate, bounded":  {"truncate[10]", "3", "small large cents name raw"},
		"year":               {"year", "2", ""},
		"month":              {"month", "3", ""},
		"day":                {"day", "2", ""},
		"hour":               {"hour", "3", ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLake(t)
			l.target.Properties["format-version"] = c.version
			kind, _, _ := strings.Cut(c.transform, "[")
			columns := slices.DeleteFunc(slices.Clone(filteredColumns), func(f filtered) bool {
				return !strings.Contains("identity "+f.transforms, kind) ||
					c.columns != "" && !slices.Contains(strings.Fields(c.columns), f.name)
			})
			l.fillForFilters(columns, c.transform)
			for _, column := range columns {
				s.wantFilters(l, &column)
			}
		})
	}
	t.Run("nested and fixed", func(t *testing.T) { s.filterNestedAndFixed(newLake(t)) })
	t.Run("a shared table", func(t *testing.T) { s.shareATable(newLake(t)) })
}

// fillForFilters writes each row several times, so that its values pass through rewritten manifests.
func (l *lake) fillForFilters(columns []filtered, transform string) {
	l.target.Key, l.target.Fields = []string{"id"}, l.target.Fields[:1]
	for _, c := range columns {
		l.target.Fields = append(l.target.Fields, schema.Field{Name: c.name, Type: &c.of})
		if transform != "" {
			l.target.PartitionBy = append(l.target.PartitionBy, iceberg.Partition{Column: c.name, Transform: transform})
		}
	}
	j := l.start()
	// The rows from 4 on repeat the values, and are deleted by position.
	for _, ids := range [][]int{{0, 1, 2, 3, 4, 5, 6, 7}, {1}} {
		for _, id := range ids {
			row := fmt.Sprintf(`{"id":%d`, id)
			for _, c := range columns {
				if id%4 < len(c.values) {
					row += fmt.Sprintf(",%q:%s", c.name, c.json(id%4))
				}
			}
			l.send(id%2, fmt.Sprint(id), row+"}")
		}
		l.must(j.deliver())
	}
	for id := 4; id < 8; id++ {
		l.send(id%2, fmt.Sprint(id), "")
	}
	l.must(j.deliver())
}

// wantFilters runs the filters of a column in one statement, in which each has a scan of its own.
func (s *spark) wantFilters(l *lake, c *filtered) {
	var queries, want []string
	for filter, ids := range c.filters() {
		label := strings.ReplaceAll(filter, "'", "")
		queries = append(queries, fmt.Sprintf("SELECT '%s: ' || id FROM orders WHERE `%s` %s", label, c.name, filter))
		for _, id := range ids {
			want = append(want, fmt.Sprint(label, ": ", id))
		}
	}
	s.want(l, strings.Join(queries, " UNION ALL "), want...)
}

// filterNestedAndFixed covers the remaining types. Only another program can create a fixed column.
// Java's library 1.12 misreads a partition of that type, which it decodes as if it had a length.
func (s *spark) filterNestedAndFixed(l *lake) {
	l.must(l.catalog.Create(`{"schema":{"type":"struct","schema-id":0,"fields":[` + fixedColumns + `]}}`))
	raw := &schema.Type{Kind: schema.Bytes}
	l.target.Fields = []schema.Field{
		{Name: "id", Type: long}, {Name: "a", Type: raw}, {Name: "b", Type: raw}, {Name: "line", Type: line},
		{Name: "ratios", Type: &schema.Type{Kind: schema.Map, Element: &schema.Type{Kind: schema.Float}}},
	}
	l.send(0, "", `{"id":0,"a":"AP8=","b":"/wA=","line":{"tags":[1,null],"note":"x"},"ratios":{"k":"NaN"}}`)
	l.send(0, "", `{"id":1,"a":"/wA=","line":{"tags":[]},"ratios":{"k":0.5}}`)
	l.send(0, "", `{"id":2,"a":"/wA="}`)
	l.must(l.start().deliver())
	for filter, id := range map[string]string{
		"a = X'00ff' AND b = X'ff00'": "0", "a > X'00ff' AND line IS NULL": "2", "line.note = 'x'": "0",
		"array_contains(line.tags, 1)": "0", "cardinality(line.tags) = 0": "1", "isnan(ratios['k'])": "0",
		"ratios IS NULL": "2",
	} {
		s.want(l, "SELECT id FROM orders WHERE "+filter, id)
	}
}

// shareATable lets Spark add a column that the sink cannot write, and rows with values in it.
func (s *spark) shareATable(l *lake) {
	l.target.Key, l.target.Properties["format-version"] = []string{"id"}, "3"
	j := l.start()
	l.order(0, "north", 0)
	l.must(j.deliver())
	s.want(l, "ALTER TABLE orders ADD COLUMN doc VARIANT")
	s.want(l, `INSERT INTO orders SELECT /*+ COALESCE(1) */ id, 'spark', 0, parse_json('{"a":7}') FROM range(1, 4)`)

	l.must(j.tick())
	l.order(1, "south", 1)
	l.order(4, "west", 2)
	l.must(j.deliver())
	for range 2 { // the first merge finds that it cannot copy Spark's file
		l.ahead += 2 * time.Hour
		l.must(j.tick())
	}
	s.want(l, "SELECT concat_ws(' ', id, shop, to_json(doc)) FROM orders",
		"0 north", "1 south", `2 spark {"a":7}`, `3 spark {"a":7}`, "4 west")
	s.want(l, "SELECT count(DISTINCT _file) FROM orders", "2") // the sink has merged its own files
}
