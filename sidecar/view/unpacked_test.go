package view

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

const rankingPipeline = `version: 1
job: job
kafka: {brokers: [127.0.0.1:1]}
checkpoint: {store: file:///unused}
sources:
  a: {topic: a, format: json, fields: {k: int, s: string, v: int}}
operators:
  rows: {from: a, map: {v: v, k: k, s: s}}
  best: {from: rows, key: k, table: true, top: {n: 1, by: v, output: rows}}
  slots: {from: rows, key: "[s]", table: true, top: {n: 2, by: v, output: rows}}
  positions: {from: rows, key: "[k]", table: true, top: {n: 2, by: v, output: rows, row_key: position}}
sinks:
  w: {from: best, topic: w}
  x: {from: slots, topic: x}
  y: {from: positions, topic: y}
`

// rankingRows returns the dumps and lookups of all tables, and the number of steps with entries.
func rankingRows(t *testing.T, pipeline string) (rows []string, stored int) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err := config.Parse("pipeline.yaml", []byte(pipeline), nil)
	must(err)
	job, err := offline.Start(offline.Options{Graph: c.Graph, Start: time.Unix(1e6, 0), Groups: 5})
	must(err)
	for i := range 12 {
		_, err := job.Append("a", record.Record{Value: fmt.Appendf(nil, `{"k":%d,"s":"<,\"%[1]d","v":%d}`, i%3, i*7%5)})
		must(err)
	}

	v, state := viewOf(t, job)
	must(v.describe([]byte(job.Plan().Blueprint().Text())))
	for _, operator := range []string{"best.rows", "slots.rows", "positions.rows"} {
		keys := []string{"9", "[1,3]", "[]", `["x",1]`, `[",1]`, ","}
		must(v.Dump(t.Context(), operator, "", func(row *Row) error {
			rows = append(rows, string(row.AppendJSON(nil)))
			keys = append(keys, string(row.Key))
			return nil
		}))

		for _, key := range keys {
			if row, err := v.Get(t.Context(), operator, key); err != nil {
				rows = append(rows, err.Error())
			} else {
				rows = append(rows, "found "+string(row.AppendJSON(nil)))
			}
		}
	}

	slices.Sort(rows)
	return rows, len(state.operators)
}

func TestATableThatATopKeepsIsShownAsAStoredOne(t *testing.T) {
	want, twice := rankingRows(t, strings.ReplaceAll(rankingPipeline, "table: true", "table: true, ttl: 1h"))
	got, once := rankingRows(t, rankingPipeline)
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if once != 3 || twice != 6 {
		t.Errorf("%d steps have entries, and %d with a TTL; want 3 and 6", once, twice)
	}
}
