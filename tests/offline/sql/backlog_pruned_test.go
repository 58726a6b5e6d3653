package sql

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/record"
)

// startPrunedBacklog returns a job in which three records wait, half an hour apart. Each has n = 1, and
// a text s that is long enough to be pruned.
func startPrunedBacklog(t *testing.T, file, text string) clockedJob {
	j := startClocked(t, file, text, 2, 2)
	j.Stall("a", 1, true)
	for i := range 3 {
		at := j.epoch(fiveDaysAgo + time.Duration(i)*30*time.Minute)
		value := fmt.Appendf(nil, `{"k":0,"n":1,"s":"%s","ts":%d}`, strings.Repeat("x", 70), at)
		_, err := j.Append("a", record.Record{Timestamp: at, Value: value})
		must(t, err)
	}
	j.wantRows(0, true)
	return j
}

// No record has a null in k or s, so each new aggregate must stay 0.
func TestANewAggregateReadsNoPrunedColumnOfABacklog(t *testing.T) {
	script := func(watermark, result string) string {
		return oneHourTTL + overAAndB("s STRING, "+busyColumns+watermark, "SELECT k, "+result+" FROM a GROUP BY k", true)
	}
	const ofText, ofKey = "SUM(n) + COUNT(IF(s IS NULL, 1, NULL))", "SUM(n) + COUNT(IF(k IS NULL, 1, NULL))"

	for name, edits := range map[string][]string{
		"no edit":   {script("", "SUM(n)")},
		"text":      {script("", ofText)},
		"key":       {script("", ofKey)},
		"twice":     {script("", ofText), script("", ofText+" + COUNT(IF(s > '', NULL, 1))")},
		"watermark": {script(busyWatermark, "SUM(n)"), script(busyWatermark, ofText)},
	} {
		t.Run(name, func(t *testing.T) {
			j := startPrunedBacklog(t, "job.sql", script("", "SUM(n)"))
			for _, text := range edits {
				o := j.Options()
				o.Graph, o.AcceptNulls = load(t, "job.sql", text).Graph, true
				must(t, j.Restart(o))
				must(t, j.Checkpoint(t.Context()))
			}
			j.Stall("a", 1, false)
			j.wantRows(quietLimit, true, `{"k":0,"n":3}`)
		})
	}
}

func TestAnEditThatReadsAPrunedColumnWaitsForTheBacklog(t *testing.T) {
	const sums, unique = "aggregate: {shop: max(k), n: sum(n)}, ttl: 1h", "deduplicate: {within: 2h}"
	before := func(kept, reader string) string {
		return strings.Replace(backlogPipeline("", kept, "k: shop, n: n"), "  kept: {from: narrow, key: k,", reader, 1)
	}
	const behindUnique = "  once: {from: narrow, key: k, deduplicate: {within: 1m}}\n  kept: {from: once, key: key,"

	for name, c := range map[string]struct {
		text, read, reads string
		want              int
	}{
		"argument": {backlogPipeline("", sums, "k: shop, n: n"), "sum(n)", `"sum(s == nil ? 100 : n)"`, 3},
		"upstream": {before(sums, behindUnique), "sum(n)", `"sum(s == nil ? 100 : n)"`, 3},
		"reader":   {backlogPipeline("", unique, "k: k, n: n + 0"), "n + 0", `"s == nil ? 100 : n"`, 1},
	} {
		for format, text := range map[string]string{
			"rows": strings.Replace(c.text, backlogFields, backlogFields+", s: string(s)", 1),
			"json": strings.Replace(c.text, "map: {"+backlogFields+"}", "filter: n > 0", 1),
		} {
			t.Run(name+" "+format, func(t *testing.T) {
				j := startPrunedBacklog(t, "job.yaml", text)
				edited := j.Options()
				edited.Graph, edited.AcceptNulls = load(t, "job.yaml", strings.Replace(text, c.read, c.reads, 1)).Graph, true

				saved, err := j.Save()
				must(t, err)
				if err := j.Restore(saved, edited); err == nil || !strings.Contains(err.Error(), "may lack a field") {
					t.Errorf("the edit gives %v, want a refusal", err)
				} else {
					edited.Graph = load(t, "job.yaml", text).Graph
					must(t, j.Restore(saved, edited))
				}
				j.Stall("a", 1, false)
				j.wantRows(quietLimit, true, fmt.Sprintf(`{"k":0,"n":%d}`, c.want))
			})
		}
	}
}
