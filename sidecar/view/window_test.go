package view

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

const hoppingPipeline = `version: 1
job: job
kafka: {brokers: [127.0.0.1:1]}
checkpoint: {store: file:///unused}
sources:
  a: {topic: a, format: json, time: {disorder: 40s}, on_late: drop}
operators:
  brief: {from: a, key: k, window: {size: 25s, every: 10s}, aggregate: {l: last(v)}}
  long: {from: a, key: k, window: {size: 2m, every: 11s}, aggregate: {n: count(), d: count_distinct(v)}}
  best: {from: a, key: k, window: {size: 1m, every: 20s}, top: {n: 1, by: v}}
sinks:
  x: {from: brief, topic: x}
  y: {from: long, topic: y}
  z: {from: best, topic: z}
`

// hoppingRows returns the dumps and lookups of several checkpoints. Some records are late, and some
// have a text with which their pane does not fit into the entry of its key.
func hoppingRows(t *testing.T) (rows []string) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err := config.Parse("pipeline.yaml", []byte(hoppingPipeline), nil)
	must(err)
	job, err := offline.Start(offline.Options{Graph: c.Graph, Start: time.Unix(1e6, 0), Groups: 2})
	must(err)
	timers := regexp.MustCompile(`^{"queue":\[.*?\]`) // form 2 has fewer
	add := func(row *Row) error {
		if row == nil {
			return nil
		}
		if value := timers.ReplaceAll(row.Value, nil); string(value) != "}" {
			rows = append(rows, fmt.Sprintf("%s %s %s", row.Operator, row.Key, value))
		}
		return nil
	}
	random, keys := rand.New(rand.NewPCG(1, 2)), []string{"a", "b", "c", "ab"}
	for i := range int64(300) {
		value := fmt.Appendf(nil, `{"k":%q,"v":%q}`, keys[random.IntN(len(keys))], strings.Repeat("x", 600>>random.IntN(5)))
		_, err := job.Append("a", record.Record{Value: value, Timestamp: 1e6 + 1500*i - random.Int64N(60_000)})
		must(err)
		if i%20 != 0 {
			continue
		}
		v, _ := viewOf(t, job)
		for _, operator := range v.Operators() {
			must(v.Dump(t.Context(), operator, "", add))
			must(v.GetEach(t.Context(), operator, keys, func(_ int, row *Row) error { return add(row) }))
		}
	}
	return rows
}

// releasedRows returns the hoppingRows of release d4beb77 with state form 1.
func releasedRows(t *testing.T) (rows []string) {
	file, err := os.Open("testdata/hopping-form-1.json.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	text, err := gzip.NewReader(file)
	if err == nil {
		err = json.NewDecoder(text).Decode(&rows)
	}
	if err != nil {
		t.Fatal(err)
	}
	return rows
}

func TestHoppingWindowsAreShownAsInTheFirstForm(t *testing.T) {
	want, got := releasedRows(t), hoppingRows(t)
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("row %d is\n%s in form 2, and\n%s in form 1", i, got[i], want[i])
		}
	}
	if len(got) != len(want) || len(got) == 0 {
		t.Errorf("form 2 has %d rows, and form 1 has %d", len(got), len(want))
	}
}
