package sql

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/record"
)

func tradingJob(t *testing.T, script string) *bankJob {
	job := newBank(t, 1)
	job.start(script)
	job.trade(0, editSecond)
	job.commit()
	return job
}

func expectRemedy(t *testing.T, before, now, want string) {
	t.Helper()
	for _, transition := range compareScripts(t, before, now) {
		if transition.Remedy != "" {
			if !strings.Contains(transition.Remedy, want) {
				t.Errorf("the remedy is %q, want %q", transition.Remedy, want)
			}
			return
		}
	}
	t.Error("the plan has no remedy")
}

func TestACopiedDeclarationRebuildsOneQuery(t *testing.T) {
	for _, reader := range []string{"first", "versions"} {
		now := jobOf("table", reader).script()
		before, _, _ := strings.Cut(now, "INSERT INTO res")
		expectObjection(t, before, now)
		expectRemedy(t, before, now, "read the input of res again: copy the declaration of stock and of each view")

		job := tradingJob(t, before)
		_, err := job.edit(declareInputs("2") + strings.Replace(now, "ts FROM stock", "ts FROM stock2", 1))
		must(t, err)
		if got, want := job.finishedRows("res"), job.replayed(now).finishedRows("res"); !maps.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", reader, got, want)
		}
	}
}

// The window gives stock a sorted copy.
func TestTheOrderOfTimeComesAndGoes(t *testing.T) {
	for _, j := range []editedJob{jobOf("outer", "other key"), jobOf("sums", "sum"), jobOf("table", "tumble")} {
		t.Run(j.input.name, func(t *testing.T) {
			j.ttl = true
			declared := j.script()
			plain := strings.Replace(declared, declaredTime, "", 1)
			sorted := strings.Replace(plain, "'arrival'", "'time'", 1)
			if j.input.name == "sums" {
				expectRemedy(t, sorted, plain, "'weir.event_time' = 'declared'")
			}

			job := tradingJob(t, plain)
			for i, script := range []string{sorted, declared} {
				_, err := job.edit(script)
				must(t, err)
				job.trade(editSecond+10*i, editSecond+10*i+10)
				job.commit()
			}
			if got, want := job.finishedRows("res"), job.replayed(sorted).finishedRows("res"); !maps.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}

func TestANewWindowLeavesItsTableAlone(t *testing.T) {
	now := jobOf("table", "tumble").script()
	before, _, _ := strings.Cut(now, "INSERT INTO res")
	expectPlanWarning(t, "job.sql", before, now, "first windows are incomplete")

	job := tradingJob(t, before)
	_, err := job.edit(now)
	must(t, err)
	job.trade(editSecond, 90)

	const complete = `{"k":85}`
	got, want := job.finishedRows("res"), job.replayed(now).finishedRows("res")
	if len(got) != 3 || got[complete] != want[complete] {
		t.Errorf("got %v, want the last three of %v", got, want)
	}
}

// More windows close at once than one call of Advance handles.
func TestAHalfClosedWindowIsNotFilledAgain(t *testing.T) {
	j := jobOf("table", "hop")
	j.reader.query = sumOfWindows("HOP(edited, ts, INTERVAL '1' SECOND, INTERVAL '10' MINUTE)")
	job := newBank(t, 1)
	job.start(j.script())
	for k := range 500 {
		job.sendRow("stock", k, 1, 1)
	}

	job.sendRow("stock", -1, 1, 1000)
	for i := 0; i < 100 && len(job.Output("res")) == 0; i++ {
		must(t, job.Step(t.Context(), 1))
		must(t, job.Checkpoint(t.Context()))
	}

	j.increased = true
	if _, err := job.edit(j.script()); err == nil || !strings.Contains(err.Error(), "behind its table") {
		t.Errorf("got %v, want a refusal", err)
	}
}

func (b *bankJob) sendRow(topic string, k, v int, second int64) {
	b.send(topic, record.Record{
		Key: fmt.Appendf(nil, `{"k":%d}`, k), Timestamp: 1000 * second,
		Value: fmt.Appendf(nil, `{"k":%d,"v":%d,"ts":%d}`, k, v, 1000*second),
	})
}

// Two rows share each key of the sink.
func TestARecomputedLastRowKeepsFinalAndLaterRows(t *testing.T) {
	j := jobOf("last", "other key")
	j.ttl, j.reader.query = true, "SELECT k / 10, v FROM edited"

	job := newBank(t, 1)
	job.start(j.script())
	job.sendRow("sales", 10, 400, 1)
	job.sendRow("sales", 11, 500, 2)
	job.sendRow("sales", 10, 400, 15)
	job.sendRow("sales", 20, 400, 30)
	job.commit()

	job.SetClock(time.Unix(40, 0))
	_, err := job.edit(strings.Replace(j.script(), "v > 0", "k <> 10", 1))
	must(t, err)
	job.sendRow("sales", 21, 600, 31)

	if rows := job.finishedRows("res"); len(rows) != 2 || !strings.Contains(rows[`{"k":2}`], "601") {
		t.Errorf("got %v, want a row for 1, and 601 for 2", rows)
	}
}

func TestAChangeShowsBehindJoinsAndAggregates(t *testing.T) {
	const file = `
version: 1
job: shop
sources:
  a: {topic: a, format: json}
  b: {topic: b, format: json, table: true}
operators:
  some: {from: a, filter: n > 1}
  priced: {from: some, map: {k: k, n: n * 2, unread: m * 3, list: '[{n: n * 2}]'}}
  between: {from: priced, %s}
  total: {from: between, key: '"all"', aggregate: {total: sum(n)}}
sinks:
  res: {from: total, topic: res}
`
	for _, between := range []string{
		"key: k, join: {with: b, at: latest, select: {n: left.n + right.n}}",
		"key: k, aggregate: {n: max(n)}",
		"flat_map: list",
	} {
		t.Run(between, func(t *testing.T) {
			before := fmt.Sprintf(file, between)
			for old, want := range map[string]string{"> 1": "total.total", "* 2": "total.total", "* 3": ""} {
				expectPlanWarning(t, "job.yaml", before, strings.ReplaceAll(before, old, old+"0"), want)
			}
		})
	}
}
