package sql

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// besideWindows gives the inputs of truthScript event time, because a further statement has windows.
func besideWindows(script string) string {
	const timed = "c BIGINT, ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', WATERMARK FOR ts AS ts) WITH"
	return strings.ReplaceAll(script, "c BIGINT) WITH", timed) + `
		CREATE TABLE hours (n BIGINT) WITH ('topic' = 'hours', 'connector' = 'kafka', 'format' = 'json');
		INSERT INTO hours SELECT COUNT(*) FROM TUMBLE(s, ts, INTERVAL '1' HOUR) GROUP BY window_start, window_end;`
}

func TestEveryCommittedRecordWasTrueBesideAWindow(t *testing.T) {
	eachSeed(t, 80, func(t *testing.T, random *rand.Rand) {
		query := randomTruthQuery(random, 1+random.IntN(3))
		t.Log(query.text)
		script := besideWindows(fmt.Sprintf(truthScript, "0", "a", query.text))
		r := startTruthScript(t, random, script, "a", query)
		r.logs = slices.DeleteFunc(r.logs, func(l *truthLog) bool { return l.topic == "hours" })
		for range truthRounds {
			wantOnlyTrueRecords(t, r.round(0))
		}
	})
}

// sendVersions writes so many versions of one row to the stream s and to the table t.
func sendVersions(t *testing.T, job *offline.Job, versions int, row func(i int) triple) {
	inputs, _ := job.Options().Graph.Topics()
	for _, topic := range slices.DeleteFunc(inputs, func(name string) bool { return name != "s" && name != "t" }) {
		log := truthLog{topic: topic, prefixes: [][]triple{nil}}
		for i := range versions {
			sent := record.Record{Timestamp: job.Now().UnixMilli()}
			sent.Key, sent.Value = log.add(row(i), false)
			_, err := job.Append(topic, sent)
			must(t, err)
		}
	}
}

// mostInputs returns the greatest number of records that a group over a table, or a sink, has received.
func mostInputs(job *offline.Job) (ofGroup, ofSink int64) {
	for i, s := range job.Plan().Steps {
		in := job.Stats(0).Steps[i].RecordsIn.Load()
		switch {
		case strings.Contains(s.Does, "retracting"):
			ofGroup = max(ofGroup, in)
		case s.Role == topology.RoleNet:
			ofSink = max(ofSink, in)
		}
	}
	return ofGroup, ofSink
}

func TestChangesAreMergedBeforeTheWork(t *testing.T) {
	const versions = 50
	const last = `(SELECT a, b, c FROM s QUALIFY ROW_NUMBER() OVER (PARTITION BY a ORDER BY c DESC) = 1)`
	const copyOfT = "CREATE TABLE p (a BIGINT PRIMARY KEY, c BIGINT) WITH ('topic' = 'p', " + cdcUpserts + ");" +
		"INSERT INTO p SELECT a, c FROM t;"
	plain := func(script string) string { return script }
	for _, c := range []struct {
		what, from string
		edit       func(string) string
		ofGroup    int64
	}{
		{"a table", "t", plain, 1},
		{"a table with event time", "t", besideWindows, 1},
		{"the last rows", last, plain, 1},
		{"the last rows beside a window", last, besideWindows, 1},
		{"a group beside a window", "(SELECT a, a AS b, MAX(c) AS c FROM s GROUP BY a)", besideWindows, 1},
		{"a group", "(SELECT a, a AS b, MAX(c) AS c FROM s GROUP BY a)", plain, 1},
		{"a group whose reader can fail", "(SELECT a, a AS b, MAX(c) / MAX(b) AS c FROM s GROUP BY a)", plain, 1},
		{"a table that is also copied", "t", func(script string) string { return script + copyOfT }, versions},
		{"a table whose copy has mini-batches", "t", func(script string) string { return miniBatch + script + copyOfT }, 1},
	} {
		query := "(" + fmt.Sprintf(groupStep.text, c.from) + ")"
		job, err := offline.Start(load(t, "job.sql", c.edit(fmt.Sprintf(truthScript, "0", "a", query))))
		must(t, err)
		sendVersions(t, job, 1, func(int) triple { return triple{1, 1, -1} })
		must(t, job.Commit(t.Context()))
		sendVersions(t, job, versions, func(i int) triple { return triple{1, 1, i} })
		must(t, job.Commit(t.Context()))

		if ofGroup, ofSink := mostInputs(job); ofGroup != 1+c.ofGroup || ofSink != 1+1 {
			t.Errorf("%s: the group gets %d changes and the sink %d, want %d and 2", c.what, ofGroup, ofSink, 1+c.ofGroup)
		}
		wantCompacted(t, job, "o", map[string]string{`{"a":1}`: `{"a":1,"b":1,"c":49}`})
	}
}

// The keys exceed the memory of the open groups. Each has two runs of three changes.
func TestOpenGroupsAreStoredWhenTheyAreFull(t *testing.T) {
	job, err := offline.Start(load(t, "job.yaml", `{version: 1, job: j,
		sources: {t: {topic: t, format: json, table: true}},
		operators: {sums: {from: t, key: k, aggregate: {n: sum(n)}}}, sinks: {o: {from: sums, topic: o}}}`))
	must(t, err)

	const keys = 1500
	for i := range 6 * keys {
		_, err := job.Append("t", record.Record{
			Key: fmt.Append(nil, i), Value: fmt.Appendf(nil, `{"k":"%04000d","n":1}`, i/3%keys),
		})
		must(t, err)
	}
	must(t, job.Commit(t.Context()))

	if _, ofSink := mostInputs(job); ofSink < 2*keys || ofSink > 3*keys {
		t.Errorf("the sink gets %d changes, want about one for each of %d runs", ofSink, 2*keys)
	}
	rows := compactedTopic(job, "o")
	for _, row := range rows {
		if row != `{"n":6}` || len(rows) != keys {
			t.Fatalf("one of %d sums is %s, want %d sums of 6", len(rows), row, keys)
		}
	}
}

// The second row makes the quotient fail.
func TestTheErrorOfAGroupThatWasOpen(t *testing.T) {
	script := fmt.Sprintf(truthScript, "0", "a", "(SELECT b AS a, COUNT(*) AS b, 1 / MIN(c) AS c FROM t GROUP BY b)")
	run := func(script string, rows int) (*offline.Job, error) {
		job, err := offline.Start(load(t, "job.sql", script))
		must(t, err)
		sendVersions(t, job, rows, func(i int) triple { return triple{i, 0, (i + 1) % 2} })
		return job, job.Commit(t.Context())
	}

	_, err := run(script, 3)
	if cause, ok := errors.AsType[*task.RecordError](err); !ok || cause.Source != "t" || cause.Offset != 1 {
		t.Errorf("got %v, want an error that names the second record", err)
	}

	const withLetters = "'topic' = 't', 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'dead',"
	job, err := run(strings.Replace(script, "'topic' = 't',", withLetters, 1), 3)
	must(t, err)
	letters := job.Output("dead")
	namesOffset := func(h record.Header) bool {
		return strings.HasSuffix(string(h.Key), "offset") && string(h.Value) == "2"
	}
	if len(letters) != 1 || !slices.ContainsFunc(letters[0].Headers, namesOffset) {
		t.Errorf("got the dead letters %v, want one with the offset of the last change", letters)
	}
}

// The orders exceed the memory of their merger, and that for failing rows.
func TestAFactMeetsTheDimensionThatWasReadBeforeIt(t *testing.T) {
	testrun.Slow(t)
	const query = `(SELECT t.b AS a, COUNT(*) AS b, SUM(t.c / COALESCE(u.c, 0)) AS c
		FROM t LEFT JOIN u ON t.b = u.a GROUP BY t.b)`
	const withDrop = "'weir.on_error' = 'drop', 'topic' = '"
	script := strings.NewReplacer("'topic' = 't'", withDrop+"t'", "'topic' = 'u'", withDrop+"u'").Replace(truthScript)
	job, err := offline.Start(load(t, "job.sql", fmt.Sprintf(script, "0", "a", query)))
	must(t, err)

	send := func(topic string, row triple) {
		sent := record.Record{Key: []byte(row.object("a")), Value: []byte(row.object(allColumns))}
		_, err := job.Append(topic, sent)
		must(t, err)
	}
	send("u", triple{0, 0, 1})
	must(t, job.Settle(t.Context()))
	for a := range 50_000 {
		send("t", triple{a, 0, 1})
	}
	must(t, job.Commit(t.Context()))

	if n := noticesOf(job, notice.ErrorReplaced); n > 0 {
		t.Errorf("%d orders were joined without their rate", n)
	}
	wantCompacted(t, job, "o", map[string]string{`{"a":0}`: `{"a":0,"b":50000,"c":50000}`})
}

func TestAMergedRowKeepsItsTimestamp(t *testing.T) {
	sums := "(SELECT a, a AS b, SUM(c) AS c FROM s GROUP BY a)"
	script := besideWindows(fmt.Sprintf(truthScript, "0", "a", "("+fmt.Sprintf(groupStep.text, sums)+")"))
	job, err := offline.Start(load(t, "job.sql", script))
	must(t, err)

	want := map[string]int64{}
	for i := range 6 {
		job.SetClock(job.Now().Add(time.Hour))
		sendVersions(t, job, 1, func(int) triple { return triple{i / 2, 0, 1} })
		must(t, job.Settle(t.Context()))
		want[fmt.Sprintf(`{"a":%d}`, i/2)] = job.Now().UnixMilli()
	}
	must(t, job.Commit(t.Context()))

	got := map[string]int64{}
	for _, r := range job.Output("o") {
		got[string(r.Key)] = r.Timestamp
	}
	if !maps.Equal(got, want) {
		t.Errorf("the rows have the timestamps %v, want %v", got, want)
	}
}

// resultsOfGroup returns the number of rows that the first aggregate of a job has emitted.
func resultsOfGroup(job *offline.Job) int64 {
	i := slices.IndexFunc(job.Plan().Steps, func(s topology.Step) bool { return strings.HasPrefix(s.Does, "aggregate ") })
	return job.Stats(0).Steps[i].RecordsOut.Load()
}

// A group on the right side of a join also emits its first row.
func TestAGroupEmitsOneRowForEachCheckpoint(t *testing.T) {
	const lookedUp = "(SELECT x.a, y.b, y.c FROM u x JOIN %s y ON x.b = y.a)"
	for _, from := range []string{"s", "t"} {
		for _, column := range []string{"COUNT(*)", "SUM(c)", "SUM(c) / MAX(b)"} {
			for reader, want := range map[string]int64{"%s": 1, lookedUp: 2} {
				group := fmt.Sprintf("(SELECT b AS a, MAX(b) AS b, %s AS c FROM %s GROUP BY b)", column, from)
				query := "(" + fmt.Sprintf(groupStep.text, fmt.Sprintf(reader, group)) + ")"
				job, err := offline.Start(load(t, "job.sql", besideWindows(fmt.Sprintf(truthScript, "0", "a", query))))
				must(t, err)
				if reader == lookedUp {
					_, err = job.Append("u", record.Record{Key: []byte(`{"a":1}`), Value: []byte(`{"a":1,"b":1,"c":1}`)})
					must(t, err)
				}
				sendVersions(t, job, 50, func(i int) triple { return triple{i, 1, 1} })
				must(t, job.Commit(t.Context()))

				if n := resultsOfGroup(job); n != want {
					t.Errorf("%s: the group emits %d rows, want %d", query, n, want)
				}
				wantCompacted(t, job, "o", map[string]string{`{"a":1}`: `{"a":1,"b":1,"c":50}`})
			}
		}
	}
}

// The total gets a record of 00:30, and after a checkpoint one of 00:25. The watermark may pass both
// while the second result is held.
func TestTheTimestampsOfAMergedKeyNeverDecrease(t *testing.T) {
	const sums = "(SELECT a, a AS b, SUM(c) AS c FROM s GROUP BY a)"
	script := besideWindows(fmt.Sprintf(truthScript, "0", "a", "("+fmt.Sprintf(groupStep.text, sums)+")"))
	script = strings.ReplaceAll(script, "FOR ts AS ts", "FOR ts AS ts - INTERVAL '10' MINUTE")

	for name, lastMinute := range map[string]int{"the watermark stays": 30, "the watermark passes": 55} {
		t.Run(name, func(t *testing.T) {
			o := load(t, "job.sql", script)
			job, err := offline.Start(o)
			must(t, err)
			job.SetClock(o.Start.Add(time.Hour))
			send := func(key, minute int) {
				at := o.Start.Add(time.Duration(minute) * time.Minute)
				_, err := job.Append("s", record.Record{
					Value: []byte(triple{key, 0, 1}.object(allColumns)), Timestamp: at.UnixMilli(),
				})
				must(t, err)
				must(t, job.Settle(t.Context()))
			}
			send(1, 30)
			must(t, job.Commit(t.Context()))
			send(1, 25)
			send(2, lastMinute)
			must(t, job.Commit(t.Context()))

			var times []int64
			for _, r := range job.Output("o") {
				if string(r.Key) == `{"a":1}` {
					times = append(times, r.Timestamp)
				}
			}
			if len(times) != 2 || !slices.IsSorted(times) || !mergesNow(job) {
				t.Errorf("the key has the timestamps %v, want two that do not decrease, from a job that merges", times)
			}
		})
	}
}

func TestTheStageSequenceForgetsAMergedKey(t *testing.T) {
	const sums = "(SELECT a, a AS b, SUM(c) AS c FROM s GROUP BY a)"
	script := besideWindows(fmt.Sprintf(truthScript, "0", "a", "("+fmt.Sprintf(groupStep.text, sums)+")"))
	job, err := offline.Start(load(t, "job.sql", script))
	must(t, err)
	for key := range 5 {
		job.SetClock(job.Now().Add(time.Hour))
		sendVersions(t, job, 1, func(int) triple { return triple{key, 1, 1} })
		must(t, job.Commit(t.Context()))
	}
	must(t, job.Commit(t.Context()))

	for name, entries := range job.State() {
		keys := 0
		for _, e := range entries {
			if e.Table == "latest" {
				keys++
			}
		}
		if keys > 1 {
			t.Errorf("%s has %d keys, but the watermark has passed all but one", name, keys)
		}
	}
}

// The last record makes the joined row fail. Merging would hold back the harmless change of t that
// precedes it, and that change would then meet the bad row of u.
func TestAnErrorTakesThePolicyOfItsCause(t *testing.T) {
	const query = `(SELECT t.b AS a, COUNT(*) AS b, SUM(t.c / COALESCE(u.c, 1)) AS c
		FROM t LEFT JOIN u ON t.b = u.a GROUP BY t.b)`
	const drop, letters = "'weir.on_error' = 'drop', ", "'weir.on_error' = 'dead_letter', 'weir.dead_letter' = "
	for name, policies := range map[string][2]string{
		"drop and fail": {drop, ""}, "fail and drop": {"", drop}, "drop and a topic": {drop, letters + "'dead', "},
		"two topics": {letters + "'other', ", letters + "'dead', "},
	} {
		script := strings.NewReplacer(
			"'topic' = 't'", policies[0]+"'topic' = 't'", "'topic' = 'u'", policies[1]+"'topic' = 'u'",
		).Replace(fmt.Sprintf(truthScript, "0", "a", query))

		outcome := func(unmerged bool) string {
			o := load(t, "job.sql", script)
			o.Unmerged = unmerged
			job, err := offline.Start(o)
			must(t, err)
			send := func(topic string, row triple) {
				_, err := job.Append(topic, record.Record{Key: []byte(row.object("a")), Value: []byte(row.object(allColumns))})
				must(t, err)
				must(t, job.Settle(t.Context()))
			}
			send("t", triple{1, 7, 1})
			must(t, job.Commit(t.Context()))
			send("t", triple{1, 7, 2})
			send("u", triple{7, 0, 0})
			err = job.Commit(t.Context())
			return fmt.Sprintf("%d dead letters and the error %v", len(job.Output("dead")), err)
		}
		if got, want := outcome(false), outcome(true); got != want {
			t.Errorf("%s: got %s with merging, and %s without", name, got, want)
		}
	}
}

// The group fails from the second record on.
func TestTheErrorOfAMergedRowAtAStopNamesItsFirstCause(t *testing.T) {
	script := fmt.Sprintf(truthScript, "0", "a", "(SELECT b AS a, COUNT(*) AS b, 1 / MIN(c) AS c FROM t GROUP BY b)")
	job, err := offline.Start(load(t, "job.sql", script))
	must(t, err)
	sendVersions(t, job, 3, func(i int) triple { return triple{i, 0, (i + 1) % 2} })
	must(t, job.Settle(t.Context()))

	err = job.Stop(t.Context())
	if cause, ok := errors.AsType[*task.RecordError](err); !ok || cause.Source != "t" || cause.Offset != 1 {
		t.Errorf("got %v, want an error that names the second record", err)
	}
}

// streamGroup takes the options of the source, and the fields of a group over it.
const streamGroup = `{version: 1, job: j, sources: {s: {topic: s, format: json %s}},
	operators: {sums: {from: s, key: k, table: true, aggregate: {%s}}},
	sinks: {o: {from: sums, topic: o, emit: on_checkpoint}}}`

// The keys exceed the memory of the held results.
func TestAGroupOverAStreamReleasesItsOldestKeys(t *testing.T) {
	o := load(t, "job.yaml", fmt.Sprintf(streamGroup, "", "n: sum(n)"))
	job, err := offline.Start(o)
	must(t, err)

	const keys, repeats = 2500, 3
	for i := range 2 * keys * repeats {
		_, err := job.Append("s", record.Record{Value: fmt.Appendf(nil, `{"k":"%04000d","n":1}`, i/repeats%keys)})
		must(t, err)
	}
	must(t, job.Commit(t.Context()))

	if n := resultsOfGroup(job); n <= keys || n > 2*keys {
		t.Errorf("the group emits %d rows, want more than one for each key, and at most one for each run", n)
	}
	rows := compactedTopic(job, "o")
	for _, row := range rows {
		if row != `{"n":6}` || len(rows) != keys {
			t.Fatalf("one of %d sums is %s, want %d sums of 6", len(rows), row, keys)
		}
	}
}

// The formula fails for the third and the fifth record.
func TestAFormulaOverAStreamFailsForEachOfItsRecords(t *testing.T) {
	const withLetters = ", on_error: dead_letter, dead_letter: dead"
	job, err := offline.Start(load(t, "job.yaml", fmt.Sprintf(streamGroup, withLetters, "n: 12 / sum(n)")))
	must(t, err)
	for _, n := range []int{1, 1, -2, 3, -3} {
		_, err := job.Append("s", record.Record{Value: fmt.Appendf(nil, `{"k":"a","n":%d}`, n)})
		must(t, err)
	}
	must(t, job.Commit(t.Context()))

	if letters, rows := len(job.Output("dead")), resultsOfGroup(job); letters != 2 || rows != 1 {
		t.Errorf("got %d dead letters and %d rows, want 2 and 1", letters, rows)
	}
	wantCompacted(t, job, "o", map[string]string{"a": `{"n":4}`})
}
