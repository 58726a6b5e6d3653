package view

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/app/offline"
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
  best: {from: rows, key: k, top: {n: 1, by: v}}
  winner: {from: best, table: true, map: "top[0]"}
  by_int: {from: rows, key: k, top: {n: 2, by: v, output: changes}}
  ints: {from: by_int, table: true, key: "[k, position]", map: element}
  by_text: {from: rows, key: s, top: {n: 2, by: v, output: changes}}
  texts: {from: by_text, table: true, key: "[s, position]", map: element}
  by_parts: {from: rows, key: 'sql("ROW(k::INT)")', top: {n: 2, by: v, output: changes}}
  parts: {from: by_parts, table: true, key: 'sql("ROW(KEY(1)::INT, position::INT)")', map: element}
sinks:
  w: {from: winner, topic: w}
  x: {from: ints, topic: x}
  y: {from: texts, topic: y}
  z: {from: parts, topic: z}
`

// rankingRows returns the dumps and lookups of all steps, and the number of steps with entries.
func rankingRows(t *testing.T, firstForms bool) (rows []string, stored int) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err := config.Parse("pipeline.yaml", []byte(rankingPipeline), nil)
	must(err)
	job, err := offline.Start(offline.Options{Graph: c.Graph, Start: time.Unix(1e6, 0), Groups: 5, FirstForms: firstForms})
	must(err)
	for i := range 12 {
		_, err := job.Append("a", record.Record{Value: fmt.Appendf(nil, `{"k":%d,"s":"<,\"%[1]d","v":%d}`, i%3, i*7%5)})
		must(err)
	}

	v, state := viewOf(t, job)
	must(v.describe([]byte(job.Plan().Blueprint().Text())))
	for _, operator := range v.Operators() {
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
	want, twice := rankingRows(t, true)
	got, once := rankingRows(t, false)
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if once != 4 || twice != 8 {
		t.Errorf("%d steps have entries, and %d without the rule; want 4 and 8", once, twice)
	}
}
