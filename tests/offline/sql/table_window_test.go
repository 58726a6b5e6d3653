package sql

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

func TestWindowsOverChangingRowsEqualTheReference(t *testing.T) {
	start := int(time.Date(2026, 10, 25, 0, 0, 0, 0, time.UTC).UnixMilli()) // Berlin repeats an hour

	seeds := []uint64{233} // three windows in a row, whose keys have long meanings
	for seed := range testrun.Seeds(t, 20) {
		seeds = append(seeds, seed)
	}

	var queries, empty int
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := &tableComposer{timeComposer: &timeComposer{Rand: rand.New(rand.NewPCG(seed, 7))}}
			zone, timeType := "UTC", "TIMESTAMP(3)"
			if seed%3 == 0 {
				zone, timeType, c.repeatsHour = "Europe/Berlin", "TIMESTAMP_LTZ(3)", true
			}
			tables := fmt.Sprintf(timedTables, zone, timeType) + fmt.Sprintf(itemsTable, timeType)
			if seed%2 == 0 { // all rows lie within this TTL
				tables = strings.Replace(tables, "ttl' = '0'", "ttl' = '12 h'", 1)
			}

			inputs := c.inputs(start)
			for i, item := range c.itemInputs(start) {
				inputs = slices.Insert(inputs, 2*i, item)
			}

			last := c.closedWindows()
			c.streams = append(c.streams, last)
			for range c.IntN(3) {
				last = c.level(last)
			}
			script := c.script.String() + "INSERT INTO results SELECT * FROM " + last.name
			t.Log(script)

			want := slices.SortedFunc(slices.Values(last.rows), compareTimed)
			if got := runRescaled(t, load(t, "job.sql", tables+script).Graph, inputs, c.Rand); !slices.Equal(got, want) {
				t.Errorf("got %d rows, want %d:\n%v\n%v", len(got), len(want), got, want)
			}

			queries++
			if len(want) == 0 {
				empty++
			}
		})
	}

	if empty > 1+queries/10 {
		t.Errorf("%d of %d queries have no rows", empty, queries)
	}
}

// runRescaled returns the results that the watermarks release. No window may leave state behind.
func runRescaled(t *testing.T, graph *topology.Graph, inputs []timedInput, random *rand.Rand) []timedRow {
	job := startTimed(t, graph, random)
	defer job.Close()

	topics, _ := graph.Topics()
	for _, in := range inputs {
		if !slices.Contains(topics, in.topic) {
			continue
		}

		in.send(t, job)
		disturb(t, job, random)
		if random.IntN(30) == 0 {
			o := job.Options()
			o.Subtasks = 1 + random.IntN(3)
			must(t, job.Restart(o))
		}
	}
	must(t, job.Commit(t.Context()))

	for name, entries := range countEntries(job) {
		onePerGroup := strings.HasSuffix(name, " progress") && entries <= job.Plan().Groups
		if strings.Contains(name, "-windows ") && !onePerGroup {
			t.Errorf("%s still has %d entries", name, entries)
		}
	}
	return timedResults(t, job)
}

const tableWindows = `{version: 1, job: j,
  sources: {in: {topic: in, format: json, table: true, time: {from: timestamp, disorder: 0s}, on_error: drop}},
  operators: {rows: {from: in, map: {at: at}},
    fixed: {from: rows, key: '"all"', window: {size: 20s, every: 10s}, window_rows: {time: at, wait: 1s}},
    visits: {from: rows, key: '"all"', window: {gap: 10s}, window_rows: {time: at}}},
  sinks: {fixed: {from: fixed, topic: fixed}, visits: {from: visits, topic: visits}}}`

func changeItem(t *testing.T, job *offline.Job, key string, timestamp int64, at any) {
	_, err := job.Append("in", record.Record{
		Key: []byte(key), Timestamp: timestamp, Value: fmt.Appendf(nil, `{"at":%v}`, at),
	})
	must(t, err)
}

// wantWindowRows compares the number of results with each time, window_start and window_end.
func wantWindowRows(t *testing.T, job *offline.Job, topic string, want map[[3]int]int) {
	t.Helper()
	must(t, job.Commit(t.Context()))

	got := map[[3]int]int{}
	for _, r := range job.Output(topic) {
		var row [3]int
		_, err := fmt.Sscanf(string(r.Value), `{"at":%d,"window_start":%d,"window_end":%d}`, &row[0], &row[1], &row[2])
		must(t, err)
		got[row]++
	}
	if !maps.Equal(got, want) {
		t.Errorf("%s: got %v, want %v", topic, got, want)
	}
}

func TestStoredWindowsOfATableContinue(t *testing.T) {
	job := startRetimed(t, tableWindows, 1)
	for i, key := range []string{"a", "b", "c"} {
		changeItem(t, job, key, 11_000+int64(i), 11_000)
	}
	must(t, job.Commit(t.Context()))

	must(t, job.Restore(storedCheckpoint(t, "testdata/window-rows-1.json", job), job.Options()))
	changeItem(t, job, "a", 12_000, 12_000)
	changeItem(t, job, "z", 30_000, 90_000)
	wantWindowRows(t, job, "fixed", map[[3]int]int{{11_000, 0, 20_000}: 2, {12_000, 0, 20_000}: 1})
	wantWindowRows(t, job, "visits", map[[3]int]int{{11_000, 11_000, 22_000}: 2, {12_000, 11_000, 22_000}: 1})

	for from, to := range map[string]string{"gap: 10s": "gap: 5s", "time: at}": "time: at + 1}", "20s": "30s"} {
		o := job.Options()
		o.Graph = load(t, "job.yaml", strings.Replace(tableWindows, from, to, 1)).Graph
		if err := job.Restart(o); err == nil {
			t.Errorf("the windows continue with %s", to)
		}
	}
}

func TestChangesThatMissTheirWindowsAreCounted(t *testing.T) {
	job := startRetimed(t, tableWindows, 1)
	changeItem(t, job, "moved", 11_000, 11_000)
	changeItem(t, job, "invalid", 12_000, 12_000)
	changeItem(t, job, "invalid", 13_000, "null")
	changeItem(t, job, "invalid", 14_000, 90_000)
	changeItem(t, job, "just in time", 20_999, 13_000)
	changeItem(t, job, "moved", 21_000, 14_000)
	changeItem(t, job, "late", 31_000, 15_000)
	changeItem(t, job, "z", 50_000, 90_000)
	wantWindowRows(t, job, "fixed", map[[3]int]int{
		{11_000, 0, 20_000}: 1, {13_000, 0, 20_000}: 1, {13_000, 10_000, 30_000}: 1, {14_000, 10_000, 30_000}: 1,
	})

	got := map[notice.Cause]int64{}
	for _, n := range job.Stats(0).Notices.Read() {
		if n.Node == "fixed" {
			got[n.Cause] = n.Count
		}
	}
	want := map[notice.Cause]int64{notice.LateChange: 2, notice.LateRemoval: 1, notice.Dropped: 1}
	if !maps.Equal(got, want) {
		t.Errorf("got the notices %v, want %v", got, want)
	}
}

func TestARemovalFromAClosedSessionIsCountedInsideAnOpenOne(t *testing.T) {
	job := startRetimed(t, tableWindows, 1)
	changeItem(t, job, "emitted", 10_000, 10_000)
	changeItem(t, job, "reaches back", 25_000, 18_000)
	changeItem(t, job, "emitted", 26_000, 26_000)
	changeItem(t, job, "z", 50_000, 90_000)
	must(t, job.Commit(t.Context()))

	for _, n := range job.Stats(0).Notices.Read() {
		if n.Node == "visits" && n.Cause == notice.LateRemoval && n.Count == 1 {
			return
		}
	}
	t.Error("a row counts in two sessions without a notice")
}

func TestALargeWindowOfATableLeavesWholeAcrossCrashes(t *testing.T) {
	const copies = 2100 // the first part of the results ends within the second row

	eachSeed(t, 1, func(t *testing.T, random *rand.Rand) {
		o := load(t, "job.yaml", tableWindows)
		o.Start, o.Random, o.Unaligned = versionsClock, random, true
		job, err := offline.Start(o)
		must(t, err)
		defer job.Close()

		for i := range 2 * copies {
			changeItem(t, job, fmt.Sprint(i), 1, 1+i%2)
		}
		changeItem(t, job, "y", 3, 3)
		must(t, job.Commit(t.Context()))

		changeItem(t, job, "z", 12_000, 90_000)
		for range 60 {
			disturb(t, job, random)
		}
		wantWindowRows(t, job, "visits", map[[3]int]int{{1, 1, 10_003}: copies, {2, 1, 10_003}: copies, {3, 1, 10_003}: 1})
	})
}

// The job restarts after each change, so the sizes of the sessions must be stored.
func TestASessionOfATableLimitsItsCurrentRows(t *testing.T) {
	job := startRetimed(t, strings.Replace(tableWindows, "time: at}", "time: at, max_rows: 2}", 1), 1)
	for i, change := range []struct {
		key string
		at  int
	}{
		{"a", 1000}, {"b", 2000}, {"a", 3000}, // an update needs no further room
		{"too many", 4000}, {"c", 20_000}, {"joins both", 12_000},
		{"too many", 5000}, // the old row was not stored, and frees nothing
	} {
		changeItem(t, job, change.key, int64(i+1), change.at)
		must(t, job.Commit(t.Context()))
		must(t, job.Restart(job.Options()))
	}

	changeItem(t, job, "z", 50_000, 90_000)
	wantWindowRows(t, job, "visits", map[[3]int]int{
		{2000, 1000, 13_000}: 1, {3000, 1000, 13_000}: 1, {20_000, 20_000, 30_000}: 1,
	})
}

func TestTheStateOfWindowRowsIsShownAsRows(t *testing.T) {
	job := startRetimed(t, tableWindows, 1)
	for i, at := range []int{12_000, 11_000, 11_000, 90_000} { // the last change still waits
		changeItem(t, job, fmt.Sprint(i), int64(i+1), at)
	}
	must(t, job.Commit(t.Context()))

	state, err := job.Options().Graph.StoredState(job.Plan().Blueprint().Operator("visits"))
	must(t, err)

	var got string
	for _, table := range state.Tables() {
		for _, e := range job.State()["visits"] {
			if e.Table == table.Name && table.Name == "rows" {
				shown, err := table.Render(e, nil)
				must(t, err)
				got += string(shown.JSON)
			}
		}
	}
	if want := `{"rows":[{"copies":2,"row":{"at":11000}},{"copies":1,"row":{"at":12000}}]}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestWindowRowsNamesWhatItLacks(t *testing.T) {
	for removed, want := range map[string]string{
		"table: true,": "needs a table", "window: {gap: 10s},": "needs the option window",
		"time: {from: timestamp, disorder: 0s},": "needs an input with event time",
	} {
		_, err := config.Parse("job.yaml", []byte(strings.Replace(tableWindows, removed, "", 1)), nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("without %s: got %v, want %q", removed, err, want)
		}
	}
}

// The first key has a row at the minutes 1, 5 and 12, and the second at minute 3.
func TestSettingsAndFormsOfWindowsOverChangingRows(t *testing.T) {
	const (
		tumble  = " GROUP BY TUMBLE(ts, INTERVAL '10' MINUTE)"
		lastOfA = "(SELECT * FROM a QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts DESC) = 1)"
		noWait  = "SET 'weir.window_rows.wait' = '0';"
	)
	rows := []timedRow{
		{k: 0, n: 1, ts: minute}, {k: 1, n: 2, ts: 3 * minute}, {k: 0, n: 4, ts: 5 * minute},
		{k: 0, n: 8, ts: 12 * minute}, {k: -1, ts: 90 * minute},
	}

	for _, c := range []struct {
		ttl, settings, columns, from string
		want                         []int
	}{
		{"0", "", "0, SUM(n)", "items" + tumble, []int{2, 8}},
		{"0", noWait, "0, SUM(n)", "items" + tumble, []int{6, 8}},
		{"0", noWait, "0, 10 * FIRST_VALUE(n) + LAST_VALUE(n)", "items" + tumble, []int{24, 88}},
		{"0", "", "0, SUM(n)", "(SELECT n, ts - INTERVAL '1' HOUR AS ts FROM items)" + tumble, []int{2, 8}},
		{"0", "", "0, SUM(n)", lastOfA + tumble, []int{2, 8}},
		{"1 min", "", "0, SUM(n)", lastOfA + tumble, []int{7, 8}}, // each row becomes final
		{"0", noWait, "k AS c, SUM(n)", "items GROUP BY c, SESSION(ts, INTERVAL '8' MINUTE)", []int{2, 8}},
		{"0", noWait, "k, SUM(n)", "items WHERE n <> 4 GROUP BY 1, SESSION(ts, INTERVAL '3' MINUTE)", []int{1, 2, 8}},
	} {
		tables := fmt.Sprintf(timedTables, "UTC", "TIMESTAMP(3)") + fmt.Sprintf(itemsTable, "TIMESTAMP(3)")
		tables = strings.Replace(tables, "ttl' = '0'", "ttl' = '"+c.ttl+"'", 1)
		script := c.settings + "INSERT INTO results (k, n) SELECT " + c.columns + " FROM " + c.from

		var inputs []timedInput
		for _, r := range rows {
			inputs = append(inputs, timedInput{"items", 0, r}, timedInput{"a", 0, r})
		}
		inputs = append(inputs, timedInput{"a", 1, rows[len(rows)-1]})

		var got []int
		for _, r := range runRescaled(t, load(t, "job.sql", tables+script).Graph, inputs, rand.New(rand.NewPCG(1, 7))) {
			got = append(got, r.n)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", script, got, c.want)
		}
	}
}

// An order keeps its time, so only the watermark tells whether a change of it is late.
func TestAWindowFollowsChangeEvents(t *testing.T) {
	const script = `SET 'pipeline.name' = 'shop';
		CREATE TABLE orders (k INT PRIMARY KEY, n BIGINT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '2' SECOND)
		  WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'debezium-json');
		CREATE TABLE results (n BIGINT) WITH ('connector' = 'kafka', 'topic' = 'results', 'format' = 'json');
		INSERT INTO results SELECT SUM(n) FROM orders GROUP BY TUMBLE(ts, INTERVAL '10' SECOND)`

	job, err := offline.Start(load(t, "job.sql", script))
	must(t, err)
	defer job.Close()

	for _, e := range []struct {
		op, image     string
		k, n, seconds int
	}{
		{"c", "after", 1, 1, 1}, {"c", "after", 2, 2, 2}, {"c", "after", 3, 4, 8}, {"c", "after", 4, 8, 11},
		{"u", "after", 1, 16, 1}, {"d", "before", 2, 2, 2},
		{"c", "after", 5, 32, 14}, // closes the first window
		{"u", "after", 1, 64, 1}, {"d", "before", 3, 4, 8}, {"c", "after", 6, 0, 24},
	} {
		event := fmt.Sprintf(`{"op":%q,%q:{"k":%d,"n":%d,"ts":%d}}`, e.op, e.image, e.k, e.n, e.seconds*1000)
		commitRecord(t, job, fmt.Sprintf(`{"k":%d}`, e.k), event)
	}

	if got, want := timedResults(t, job), []timedRow{{n: 20}, {n: 40}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
