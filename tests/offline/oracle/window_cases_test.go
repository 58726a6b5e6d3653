package oracle

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// windowPipeline returns a pipeline with the operator w, which has the given keys.
func windowPipeline(keys string) string {
	return windowSource(0) + `
operators:
  w: {from: a, key: k, on_error: dead_letter, dead_letter: dead, ` + keys + `}
sinks:
  out: {from: w, topic: out}
`
}

// windowSend sends a record of the key k with the field n.
func windowSend(t *testing.T, job *offline.Job, at int64, n any) {
	t.Helper()
	send(t, job, event{source: "a", key: "k", fields: map[string]any{"k": "k", "t": at, "n": n}})
}

func windowFinish(t *testing.T, job *offline.Job) rows {
	t.Helper()
	job.End()
	must(t, job.Commit(t.Context()))
	expectNoState(t, job, "w")
	return output(t, job, "out")
}

// windowCounts counts records with the given times.
func windowCounts(t *testing.T, window string, times ...int64) rows {
	t.Helper()
	job := start(t, windowPipeline("aggregate: {n: count()}, window: "+window), 1, nil)
	for _, at := range times {
		windowSend(t, job, at, nil)
	}
	return windowFinish(t, job)
}

// windowRows returns the rows of the key k. Each window is its start, its end and its field n.
func windowRows(windows ...[3]int64) rows {
	want := rows{}
	for _, w := range windows {
		want.add("k", map[string]any{"window_start": w[0], "window_end": w[1], "n": w[2]})
	}
	return want
}

// windowExpectReasons checks that the headers of each record of a topic contain the given text.
func windowExpectReasons(t *testing.T, job *offline.Job, topic string, want ...string) {
	t.Helper()
	got := job.Output(topic)
	if len(got) != len(want) {
		t.Fatalf("topic %s has %d records, want %d", topic, len(got), len(want))
	}
	for i, r := range got {
		if headers := fmt.Sprintf("%s", r.Headers); !strings.Contains(headers, want[i]) {
			t.Errorf("record %d of %s has the headers %s, want %q", i, topic, headers, want[i])
		}
	}
}

func TestMistakeSessionsCloseOneTickEarly(t *testing.T) {
	job := start(t, windowPipeline("aggregate: {n: count()}, window: {gap: 100ms}"), 1, nil)
	windowSend(t, job, 0, nil)
	// Another key moves the watermark to exactly the end of the session.
	send(t, job, event{source: "a", key: "other", fields: map[string]any{"k": "other", "t": 100}})
	must(t, job.Commit(t.Context()))
	windowSend(t, job, 100, nil)
	windowSend(t, job, 201, nil)
	got := windowFinish(t, job)
	delete(got, "other")
	expect(t, "sessions", got, windowRows([3]int64{0, 200, 2}, [3]int64{201, 301, 1}))
}

func TestMistakeHoppingWindowOf1600msEvery700msLosesRecords(t *testing.T) {
	var times []int64
	for at := int64(-2100); at < 2100; at++ {
		times = append(times, at)
	}
	expect(t, "windows", windowCounts(t, "{size: 1600ms, every: 700ms}", times...), windowRows(
		[3]int64{-3500, -1900, 200}, [3]int64{-2800, -1200, 900}, [3]int64{-2100, -500, 1600}, [3]int64{-1400, 200, 1600},
		[3]int64{-700, 900, 1600}, [3]int64{0, 1600, 1600}, [3]int64{700, 2300, 1400}, [3]int64{1400, 3000, 700},
	))
}

func TestWindowsFollowTheCalendar(t *testing.T) {
	utc := func(text string) int64 {
		at, err := time.Parse("2006-01-02 15:04", text)
		must(t, err)
		return at.UnixMilli()
	}
	// Each case lists the boundaries of consecutive windows, in UTC.
	for name, c := range map[string][]string{
		"23 hours": {
			"{size: 1d, zone: Europe/Berlin}", "2026-03-27 23:00", "2026-03-28 23:00", "2026-03-29 22:00", "2026-03-30 22:00",
		},
		"25 hours": {"{size: 1d, zone: Europe/Berlin}", "2026-10-24 22:00", "2026-10-25 23:00"},
		"skipped midnight": {
			"{size: 1d, zone: America/Sao_Paulo}", "2018-11-03 03:00", "2018-11-04 03:00", "2018-11-05 02:00",
		},
		"back at midnight": {"{size: 1d, zone: America/Sao_Paulo}", "2019-02-16 02:00", "2019-02-17 03:00"},
		"repeated midnight": {
			"{size: 1d, zone: America/Havana}", "2023-11-04 04:00", "2023-11-05 04:00", "2023-11-06 05:00",
		},
		"skipped day": {"{size: 1d, zone: Pacific/Apia}", "2011-12-29 10:00", "2011-12-30 10:00", "2011-12-31 10:00"},
		"end of a leap year": {
			"{size: 1d, zone: America/New_York}", "2028-12-30 05:00", "2028-12-31 05:00", "2029-01-01 05:00", "2029-01-02 05:00",
		},
		"offset": {"{size: 1d, offset: 6h, zone: Europe/Berlin}", "2026-03-28 05:00", "2026-03-29 04:00"},
		"skipped offset": {
			"{size: 1d, offset: 2h30m, zone: Europe/Berlin}", "2026-03-28 01:30", "2026-03-29 01:00", "2026-03-30 00:30",
		},
		"week":                {"{size: 1w, zone: Asia/Kolkata}", "2026-01-04 18:30", "2026-01-11 18:30"},
		"week from Sunday":    {"{size: 1w, offset: -1d, zone: UTC}", "1969-12-21 00:00", "1969-12-28 00:00"},
		"months":              {"{size: 1mo}", "1968-01-01 00:00", "1968-02-01 00:00", "1968-03-01 00:00"},
		"month in a zone":     {"{size: 1mo, zone: America/New_York}", "2026-03-01 05:00", "2026-04-01 04:00"},
		"month from the 15th": {"{size: 1mo, offset: 14d}", "2026-01-15 00:00", "2026-02-15 00:00", "2026-03-15 00:00"},
		"fiscal year":         {"{size: 12mo, offset: 3mo, zone: Asia/Tokyo}", "2025-03-31 15:00", "2026-03-31 15:00"},
	} {
		var times []int64
		var want [][3]int64
		for i := 2; i < len(c); i++ {
			times, want = append(times, utc(c[i-1]), utc(c[i])-1), append(want, [3]int64{utc(c[i-1]), utc(c[i]), 2})
		}
		expect(t, name, windowCounts(t, c[0], times...), windowRows(want...))
	}
	expect(t, "hopping months", windowCounts(t, "{size: 2mo, every: 1mo, zone: Europe/Berlin}",
		utc("2026-03-15 00:00")), windowRows(
		[3]int64{utc("2026-01-31 23:00"), utc("2026-03-31 22:00"), 1},
		[3]int64{utc("2026-02-28 23:00"), utc("2026-04-30 22:00"), 1}))
	expect(t, "hopping over a skipped day", windowCounts(t, "{size: 2d, every: 1d, zone: Pacific/Apia}",
		utc("2011-12-30 09:00"), utc("2011-12-30 10:00")), windowRows(
		[3]int64{utc("2011-12-28 10:00"), utc("2011-12-30 10:00"), 1},
		[3]int64{utc("2011-12-29 10:00"), utc("2011-12-30 10:00"), 1},
		[3]int64{utc("2011-12-30 10:00"), utc("2011-12-31 10:00"), 1},
		[3]int64{utc("2011-12-30 10:00"), utc("2012-01-01 10:00"), 1}))
}

func TestWindowClosesWhenTheWatermarkReachesItsEnd(t *testing.T) {
	job := start(t, windowPipeline("aggregate: {n: count()}, window: {size: 1s}"), 1, nil)
	windowSend(t, job, 999, nil)
	must(t, job.Commit(t.Context()))
	expect(t, "before the end", output(t, job, "out"), rows{})
	windowSend(t, job, 1000, nil)
	windowSend(t, job, 998, nil)
	must(t, job.Commit(t.Context()))
	expect(t, "at the end", output(t, job, "out"), windowRows([3]int64{0, 1000, 1}))
	if at := job.Output("out")[0].Timestamp; at != 999 {
		t.Errorf("the row has the event time %d, want 999", at)
	}
	windowExpectReasons(t, job, "late",
		"its event time is 1970-01-01T00:00:00.998Z, and the watermark of its partition was 1970-01-01T00:00:01Z, "+
			"so its window [1970-01-01T00:00:00Z, 1970-01-01T00:00:01Z) had closed")
}

func TestWindowSkipsTombstones(t *testing.T) {
	for window, want := range map[string][3]int64{
		"{size: 1s}": {0, 1000, 1}, "{size: 1mo, zone: UTC}": {0, 31 * 86_400_000, 1}, "{gap: 1s}": {5, 1005, 1},
	} {
		job := start(t, strings.Replace(windowPipeline("aggregate: {n: count()}, window: "+window), "key: k,",
			"key: key,", 1), 1, nil)
		send(t, job, event{source: "a", key: "k"})
		windowSend(t, job, 5, nil)
		send(t, job, event{source: "a", key: "k"})
		expect(t, window, windowFinish(t, job), windowRows(want))
		windowExpectReasons(t, job, "late")
		windowExpectReasons(t, job, "dead")
	}
}

func TestWindowThatOverflowsDoesNotStopLaterOnes(t *testing.T) {
	const most = math.MaxInt64
	for keys, want := range map[string]rows{
		"window: {size: 2s}": windowRows([3]int64{4000, 6000, 7}),
		"window: {gap: 1s}":  windowRows([3]int64{5000, 6000, 7}),
		"window: {size: 2s, every: 1s}": windowRows([3]int64{-1000, 1000, most}, [3]int64{1000, 3000, 1},
			[3]int64{4000, 6000, 7}, [3]int64{5000, 7000, 7}),
		"window: {size: 2s, every: 1s}, emit: every_update": windowRows(
			[3]int64{-1000, 1000, most}, [3]int64{0, 2000, most}, [3]int64{1000, 3000, 1}, [3]int64{4000, 6000, 7},
			[3]int64{5000, 7000, 7}),
	} {
		job := start(t, windowPipeline("aggregate: {n: sum(n)}, "+keys), 1, nil)
		windowSend(t, job, 0, most)
		windowSend(t, job, 1000, 1)
		windowSend(t, job, 5000, 7)
		windowSend(t, job, 9000, "no number")
		expect(t, keys, windowFinish(t, job), want)
		if dead := fmt.Sprintf("%s", job.Output("dead")[0].Headers) +
			fmt.Sprintf("%s", job.Output("dead")[1].Headers); !strings.Contains(dead,
			`key "k", window [1970-01-01T00:00:00Z, 1970-01-01T00:00:02Z): n: the sum does not fit`) ||
			!strings.Contains(dead, "expects a number") {
			t.Errorf("%s: the dead letters are %s", keys, dead)
		}
	}
}

func TestWindowGivesProvisionalRowsOfARecordInParts(t *testing.T) {
	job := start(t, windowPipeline("aggregate: {n: count()}, window: {size: 5s, every: 1ms}, emit: every_update"), 1, nil)
	windowSend(t, job, 4999, nil)
	var want [][3]int64
	for from := range int64(5000) {
		want = append(want, [3]int64{from, from + 5000, 1})
	}
	expect(t, "rows", windowFinish(t, job), windowRows(want...))
}

func TestWindowKeepsItsColumnsWhenOthersAreAdded(t *testing.T) {
	const window = "window: {size: 2s, every: 1s}, "
	job := start(t, windowPipeline(window+"aggregate: {most: max(n), kinds: count_distinct(n)}"), 1, nil)
	windowSend(t, job, 0, "z")
	windowSend(t, job, 1000, "b")
	must(t, job.Commit(t.Context()))
	o := job.Options()
	o.Graph = compile(t, windowPipeline(window+
		"aggregate: {least: min(n), kinds: count_distinct(n), fresh: count_distinct(n), most: max(n)}"))
	o.AcceptNulls = true
	must(t, job.Restart(o))
	windowSend(t, job, 1001, "c")
	expect(t, "rows", windowFinish(t, job), rows{"k": {
		`{"kinds":1,"most":"z","window_end":1000,"window_start":-1000}`,
		`{"fresh":1,"kinds":3,"least":"c","most":"z","window_end":2000,"window_start":0}`,
		`{"fresh":1,"kinds":2,"least":"c","most":"c","window_end":3000,"window_start":1000}`,
	}})
}

func TestWindowChangesAreRefusedByName(t *testing.T) {
	const count = ", aggregate: {n: count()}"
	for _, c := range [][3]string{
		{"window: {size: 1h}" + count, "window: {size: 2h}" + count, `window.size was "1h" and is now "2h"`},
		{"window: {size: 1h}" + count, "window: {size: 1h, every: 1m}" + count, "window.every"},
		{"window: {size: 1h}" + count, "window: {size: 1h, offset: 1m}" + count, "window.offset"},
		{"window: {size: 1d}" + count, "window: {size: 1d, zone: Asia/Tokyo}" + count, "window.zone"},
		{"window: {gap: 1h}" + count, "window: {gap: 2h}" + count, "window.gap"},
		{
			"window: {size: 1h}" + count, "window: {size: 1h}, emit: every_update" + count,
			"emit was on_close and is now every_update",
		},
		{"window: {size: 1h}" + count, "window: {size: 1h}, aggregate: {n: sum(n)}", "it was count() and is now sum(n)"},
		{"window: {size: 1h}, top: {n: 1, by: n}", "window: {size: 1h}, top: {n: 2, by: n desc}", "top.by"},
	} {
		job := start(t, windowPipeline(c[0]), 1, nil)
		windowSend(t, job, 0, 1)
		must(t, job.Commit(t.Context()))
		o := job.Options()
		o.Graph = compile(t, windowPipeline(c[1]))
		if err := job.Restart(o); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("from %s to %s: got %v, want %q", c[0], c[1], err, c[2])
		}
	}
}

func TestWindowDefinitionsAreValidated(t *testing.T) {
	count := func(keys string) string { return windowPipeline("aggregate: {n: count()}, " + keys) }
	source := func(keys string) string {
		return strings.Replace(count("window: {size: 1h}"), windowSource(0),
			"sources:\n  a: {topic: a, format: json"+keys+"}", 1)
	}
	for pipeline, want := range map[string]string{
		count("window: {}"): "has neither size nor gap",
		count("window: {size: 0s, every: 1s}"): `window.size: ` +
			`"0s" is not a duration of at least 1ms`,
		count("window: {size: 1h, every: 0s}"): `window.every: ` +
			`"0s" is not a duration of at least 1ms`,
		count("window: {gap: -1s}"): `window.gap: ` +
			`"-1s" is not a duration of at least 1ms`,
		count("window: {size: 1500us}"):                                          "fraction of a millisecond",
		count("window: {size: 1s, offset: 1us}"):                                 "fraction of a millisecond",
		count("window: {size: 1m, every: 2m}"):                                   "2m is longer than the size 1m",
		count("window: {size: 1h, every: 1ms}"):                                  "up to 3600000 windows",
		count("window: {size: 1h, gap: 1m}"):                                     "gap makes sessions",
		count("window: {size: 1d, step: 7h}"):                                    "7h does not divide the size 1d",
		count("window: {size: 1d, step: 1s}"):                                    "into 86400 steps",
		count("window: {size: 1mo, step: 2d}"):                                   "does not divide every month",
		count("window: {size: 31d, step: 1mo}"):                                  "is in months but size is not",
		count("window: {size: 1d, step: 1h, every: 1h}"):                         "every makes hopping windows",
		windowPipeline("top: {n: 1, by: n, until: t}, ttl: 1h"):                  "remove ttl",
		windowPipeline("top: {n: 1, by: n, until: t}, window: {size: 1h}"):       "as window does",
		windowPipeline("top: {n: 1, by: n, until: t, output: changes}"):          "has no changes",
		windowPipeline("aggregate: {x: \"avg(n > 1 ? decimal(n) : n)\"}"):        "may or may not yield a decimal",
		windowPipeline("aggregate: {x: \"sum(n > 1 ? decimal(n) : n)\"}"):        "may or may not yield a decimal",
		count("window: {size: 1mo, offset: -99999mo}"):                           "is not a number of months",
		count("window: {size: 1mo, offset: 99999mo}"):                            "is not a number of months",
		count("window: {size: 0mo}"):                                             "is not a number of months",
		count("window: {size: 1mo, every: 1d}"):                                  "only one of size and every is in months",
		count("window: {size: 1d, offset: 1mo}"):                                 "is in months but size is not",
		count("window: {size: 1h, zone: UTC}"):                                   "requires size and every in whole days",
		count("window: {size: 1d, zone: Local}"):                                 "depends on the machine",
		count("window: {size: 1d, zone: Europe}"):                                "is not a time zone",
		count("window: {size: 1d, zone: Europe/Berln}"):                          "Europe/Berlin?",
		count("window: {size: 1d}, emit: on_checkpoint"):                         "use on_close for final rows",
		count("window: {size: 1d}, ttl: 1h"):                                     "remove ttl",
		count("emit: on_close"):                                                  "on_close needs a window",
		source(""):                                                               "the input has no event time; add time",
		source(", table: true"):                                                  "windows need a stream",
		source(", time: {disorder: 1s}"):                                         "on_late",
		windowPipeline("top: {n: 1001, by: n}"):                                  "from 1 to 1000",
		windowPipeline("top: {n: 1, by: []}"):                                    "top.by",
		windowPipeline("window: {size: 1d}, aggregate: {window_start: count()}"): "choose another name",
	} {
		if _, err := parse(pipeline); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot %v, want %q", pipeline, err, want)
		}
	}
}

func TestWindowStateIsShownWithItsWindow(t *testing.T) {
	const first, second = `"window_start":"1969-12-31T23:59:59Z","window_end":"1970-01-01T00:00:01Z"`,
		`"window_start":"1970-01-01T00:00:00Z","window_end":"1970-01-01T00:00:02Z"`
	for keys, want := range map[string][]string{
		"window: {size: 2s, every: 1s}, aggregate: {n: sum(n)}": {
			`[{` + first + `,"windows":2,"contents":{"n":3}}]`, `{` + second + `,"windows":2,"contents":{"n":4}}`,
		},
		"window: {gap: 2s}, aggregate: {n: sum(n)}": {`{` + second + `}`, `{"contents":{"n":3}}`},
		"window: {size: 2s}, top: {n: 1, by: n}": {
			`{` + second + `,"contents":{"candidates":[{"k":"k","n":3,"t":0},`,
		},
		"top: {n: 1, by: n}": {`{"candidates":[{"k":"k","n":3,"t":0}]}`},
	} {
		job := start(t, windowPipeline(keys), 1, nil)
		windowSend(t, job, 0, 3)
		windowSend(t, job, 1000, 4)
		must(t, job.Commit(t.Context()))
		shown := windowShown(t, job, job.Options().Graph)
		for _, text := range want {
			if !strings.Contains(shown, text) {
				t.Errorf("%s: the state is shown as\n%swant %s", keys, shown, text)
			}
		}
	}
}

// windowShown renders the state of the operator w.
func windowShown(t *testing.T, job *offline.Job, g *topology.Graph) (shown string) {
	t.Helper()
	state, err := g.StoredState(&g.Blueprint().Operators[0])
	must(t, err)
	for _, table := range state.Tables() {
		for _, text := range renderTable(t, table, job.State()["w"]) {
			shown += text + "\n"
		}
	}
	return shown
}

// renderTable returns what "weir state" shows of one table of an operator.
func renderTable(t *testing.T, table verb.TableSpec, entries []verb.Entry) (texts []string) {
	t.Helper()
	stored := func(name string, visit func(verb.Entry) error) (err error) {
		for _, e := range entries {
			if e.Table == name && err == nil {
				err = visit(e)
			}
		}
		return err
	}
	render := func(e verb.Entry) error {
		r, err := table.Render(e, nil)
		if r.JSON != nil {
			texts = append(texts, string(r.JSON))
		}
		return err
	}
	if table.Shown != nil {
		must(t, table.Shown(stored, render))
	} else if table.Render != nil {
		must(t, stored(table.Name, render))
	}
	return texts
}
