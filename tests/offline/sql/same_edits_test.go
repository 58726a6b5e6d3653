package sql

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

const backlogRounds, backlogKeys = 12, 6

// holdBacklog gives each key a record every 40 minutes in both topics, in alternating partitions. In
// one partition alone, a TTL of an hour ends after each record. The job can read all of partition 0,
// and the first round of partition 1.
func (j clockedJob) holdBacklog() {
	for i := range backlogRounds * backlogKeys {
		round, k := i/backlogKeys, i%backlogKeys
		at := j.epoch(fiveDaysAgo + time.Duration(2400*round+k)*time.Second)
		for _, topic := range j.Options().Graph.Inputs(nil) {
			_, err := j.AppendHeld(topic, record.Record{
				Partition: int32(round % 2), Timestamp: at,
				Value: fmt.Appendf(nil, `{"k":%d,"n":%d,"ts":%d}`, k, backlogRounds-round, at),
			})
			must(j.t, err)
			if round%2 == 0 || round == 1 {
				j.Deliver(topic, int32(round%2))
			}
		}
	}
}

// catchUp delivers the rest of holdBacklog.
func (j clockedJob) catchUp() {
	j.pass(0)
	for range (backlogRounds/2 - 1) * backlogKeys {
		for _, topic := range j.Options().Graph.Inputs(nil) {
			j.Deliver(topic, 1)
		}
	}
	j.pass(quietLimit)
}

// startInBacklog returns a job that has stopped in the middle of holdBacklog.
func startInBacklog(t *testing.T, file, text string) clockedJob {
	j := startClocked(t, file, text, 2, 2)
	j.holdBacklog()
	j.pass(0)
	must(t, j.Stop(t.Context()))
	return j
}

// backlogEdit is an edit after which the final results equal those of the new pipeline alone.
type backlogEdit struct {
	// addsAggregates passes --accept-nulls.
	addsAggregates bool
	text           string
	replace        []string
	// refusal is a part of the error while records wait. stream compares all results.
	refusal string
	stream  bool
}

func (e backlogEdit) check(t *testing.T, file string) {
	fresh := startClocked(t, file, strings.NewReplacer(e.replace...).Replace(e.text), 2, 3)
	fresh.holdBacklog()
	fresh.catchUp()
	want := resultValues(fresh.Job, !e.stream)
	if len(want) == 0 {
		t.Fatal("the pipeline has no results")
	}

	for _, groups := range []int{12, 5} {
		j, edited := startInBacklog(t, file, e.text), fresh.Options()
		if len(waitingSteps(t, j.Job)) == 0 {
			t.Fatal("no record waits")
		}

		edited.Groups, edited.DropState = groups, strings.Contains(e.text, readerWithTTL)
		edited.AcceptNulls = e.addsAggregates
		if e.refusal != "" {
			j.wantRefusalUntilCaughtUp(edited, e.refusal)
		} else {
			must(t, j.Restart(edited))
			j.catchUp()
		}
		j.wantRows(0, !e.stream, want...)
	}
}

func (j clockedJob) wantRefusalUntilCaughtUp(edited offline.Options, reason string) {
	saved, err := j.Save()
	must(j.t, err)
	trial, err := offline.Start(j.Options())
	must(j.t, err)
	refusal := fmt.Sprint(trial.Restore(saved, edited))
	if !strings.Contains(refusal, reason) || !strings.Contains(refusal, "let the job catch up") {
		j.t.Fatalf("got %s, want a refusal because of %q", refusal, reason)
	}

	must(j.t, j.Restart(j.Options()))
	j.catchUp()
	must(j.t, j.Restart(edited))
}

const (
	readerWithTTL = "  reader: {from: rows, key: k, aggregate: {n: count()}, ttl: 1h}\n"
	timedSource   = ", time: {from: ts, disorder: 5s}"
	backlogFields = "k: int(k), n: int(n)"
)

// backlogPipeline has the operator kept between two maps.
func backlogPipeline(source, kept, result string) string {
	return fmt.Sprintf(`version: 1
job: same
sources:
  a: {topic: a, format: json%s}
operators:
  narrow: {from: a, map: {%s}}
  kept: {from: narrow, key: k, %s}
  rows: {from: kept, map: {%s}}
sinks:
  result: {from: rows, topic: result}
`, source, backlogFields, kept, result)
}

// backlogEdits returns the edits for a source, and for the options that take its records on arrival.
func backlogEdits(source, order string) map[string]backlogEdit {
	const sums, extraSink = "aggregate: {shop: max(k), n: sum(n)}", "  read: {from: reader, topic: read}\n"
	totals := backlogPipeline(source, sums+", ttl: 1h"+order, "k: shop, n: n")
	unique := backlogPipeline(source, "deduplicate: {within: 1h}"+order, "k: k, n: n")
	top := backlogPipeline(source, "top: {n: 1, by: n desc}, ttl: 1h"+order, `k: "top[0].k", n: "top[0].n"`)
	widen := []string{backlogFields, "x: int(ts), n: int(n), k: int(k)"}
	readWide := append([]string{"n: sum(n)", "n: sum(n), x: max(x)"}, widen...)

	edits := map[string]backlogEdit{
		"none":            {text: totals},
		"no TTL":          {text: totals, replace: []string{", ttl: 1h", ""}},
		"processing time": {text: totals, replace: []string{"ttl: 1h", "ttl: 1h, ttl_time: processing"}},
		"columns":         {text: totals, replace: widen},
		"columns, no TTL": {text: totals, replace: append([]string{", ttl: 1h", ""}, widen...)},
		"columns, field":  {text: totals, replace: append([]string{"{shop:", "{c: count(), shop:"}, widen...)},
		"unique":          {text: unique, replace: widen, stream: true},
		"top":             {text: top, replace: []string{backlogFields, "n: int(n), k: int(k)"}},
	}
	read := strings.Replace(strings.Replace(totals, ", ttl: 1h", "", 1), "sinks:\n", readerWithTTL+"sinks:\n"+extraSink, 1)
	edits["no reader"] = backlogEdit{text: read, replace: []string{readerWithTTL, "", extraSink, ""}}
	if order != "" {
		edits["no stage"] = backlogEdit{
			text: read, replace: append([]string{readerWithTTL, "", extraSink, "", source, "", order, ""}, widen...),
		}
		edits["new column"] = backlogEdit{text: read, replace: readWide}
		edits["sorted"] = backlogEdit{text: unique, replace: []string{order, ""}, stream: true}
		return edits
	}

	edits["new column"] = backlogEdit{text: totals, replace: readWide}
	edits["other unit"] = backlogEdit{
		text: totals, replace: []string{"int(n)", "int(n) + 1", "sum(n)", "sum(n - 1)"}, refusal: "misread",
	}
	edits["other clock"] = backlogEdit{text: totals, replace: []string{"json", "json" + timedSource}}
	return edits
}

func TestAnEditInABacklogKeepsTheWaitingRecords(t *testing.T) {
	testrun.Slow(t)
	for form, edits := range map[string]map[string]backlogEdit{
		"without time": backlogEdits("", ""), "on arrival": backlogEdits(timedSource, ", order: arrival"),
	} {
		for name, edit := range edits {
			edit.addsAggregates = name == "new column" || name == "columns, field"
			t.Run(form+" "+name, func(t *testing.T) { edit.check(t, "job.yaml") })
		}
	}
}

func TestAReaderCannotBypassWaitingRecords(t *testing.T) {
	text := backlogPipeline("", "deduplicate: {within: 1h}", "k: k, n: n") + "  other: {from: kept, topic: other}\n"
	edit := backlogEdit{
		text: text, replace: []string{"other: {from: kept", "other: {from: narrow"}, refusal: "would miss", stream: true,
	}
	edit.check(t, "job.yaml")
}

func TestAScriptIsEditedInABacklog(t *testing.T) {
	t.Parallel()
	testrun.Slow(t)
	withEachClock(t, func(t *testing.T, columns string) {
		edits := map[string]string{
			"rescale": oneHourTTL, "sorted": oneHourTTL + sortedByTime,
			"longer": strings.Replace(oneHourTTL, "1 h", "36500 d", 1),
		}

		for name, query := range liveQueries {
			for change, settings := range edits {
				edit := backlogEdit{text: oneHourTTL + overAAndB(columns, query, true), replace: []string{oneHourTTL, settings}}
				t.Run(name+" "+change, func(t *testing.T) { edit.check(t, "job.sql") })
			}
		}
	})
}

// The column may be hours away from the Kafka timestamps by which the records wait.
func TestAWatermarkIsAddedInABacklog(t *testing.T) {
	queries := maps.Clone(liveQueries)
	queries["last"] = "SELECT k, 100 * COUNT(*) + LAST_VALUE(n) FROM a GROUP BY k"
	for _, hours := range []int{0, -5, 5} {
		plain := fmt.Sprintf("k INT, n BIGINT, ts BIGINT, t AS TO_TIMESTAMP_LTZ(ts + %d, 3)", hours*3_600_000)
		for name, query := range queries {
			edit := backlogEdit{
				text: oneHourTTL + overAAndB(plain, query, true), replace: []string{plain, plain + ", WATERMARK FOR t AS t"},
			}
			t.Run(fmt.Sprint(name, " ", hours), func(t *testing.T) { edit.check(t, "job.sql") })
		}
	}
}
