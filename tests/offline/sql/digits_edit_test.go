package sql

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

// timedTick is a record whose time is in nanoseconds. Its id is its place in the input.
type timedTick struct{ id, k, at int }

const tickMilli = int(time.Millisecond)

func (e timedTick) cut(digits int) timedTick {
	e.at -= e.at % int(math.Pow10(9-max(digits, 3))) // a source always reads the milliseconds
	return e
}

func tickRow(a, b any) string { return fmt.Sprintf(`{"a":%v,"b":%v}`, a, b) }

// tickScript has a table s with the given precision, and a table z of the same records with three digits.
func tickScript(query string, digits int) string {
	const topic = " WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = '%[1]s');\n"
	const table = "CREATE TABLE %s (id INT, k INT, ts TIMESTAMP(%d), WATERMARK FOR ts AS ts - INTERVAL '1' SECOND)" + topic
	end := strings.LastIndex(query, ";") + 1
	return "SET 'pipeline.name' = 'digits';" + fmt.Sprintf(table, "s", digits) + fmt.Sprintf(table, "z", 3) +
		fmt.Sprintf("CREATE TABLE o (a BIGINT, b BIGINT)"+topic, "o") + query[:end] + "INSERT INTO o " + query[end:]
}

func appendTicks(t *testing.T, job *offline.Job, topic string, ticks []timedTick) {
	var records []record.Record
	for _, e := range ticks {
		at := time.Unix(60, int64(e.at)).UTC().Format(time.RFC3339Nano)
		records = append(records, record.Record{Value: fmt.Appendf(nil, `{"id":%d,"k":%d,"ts":%q}`, e.id, e.k, at)})
	}
	appendAndCommit(t, job, topic, records)
}

// runWithPrecisions feeds s with each precision in turn, and z at the end. It returns the sorted results,
// and the records with the digits that they should have kept.
func runWithPrecisions(t *testing.T, query string, precisions []int) (rows []string, ticks []timedTick) {
	job, err := offline.Start(load(t, "job.sql", tickScript(query, precisions[0])))
	must(t, err)
	defer job.Close()

	random := rand.New(rand.NewPCG(1, 1))
	for _, digits := range precisions {
		if ticks != nil {
			must(t, job.Restart(load(t, "job.sql", tickScript(query, digits))))
		}
		stored := len(ticks)
		for range 40 {
			at := random.IntN(3)*tickMilli + random.IntN(2)*1000 + random.IntN(2)
			ticks = append(ticks, timedTick{len(ticks), random.IntN(12), at})
		}
		appendTicks(t, job, "s", ticks[stored:])
		for i := range ticks {
			ticks[i] = ticks[i].cut(digits)
		}
	}
	if strings.Contains(query, "z.ts") {
		appendTicks(t, job, "z", ticks)
	}

	must(t, job.Finish(t.Context()))
	for _, r := range job.Output("o") {
		rows = append(rows, string(r.Value))
	}
	slices.Sort(rows)
	return rows, ticks
}

// tickModel computes the results of a query for the records of one key, which are sorted by time and id.
type tickModel func(ticks []timedTick) []string

// joinedTicks joins s and z where s is later by the given nanoseconds.
func joinedTicks(least, most int, outer bool) tickModel {
	return func(ticks []timedTick) (rows []string) {
		for _, s := range ticks {
			before := len(rows)
			for _, z := range ticks {
				if d := s.at - z.cut(3).at; d >= least && d <= most {
					rows = append(rows, tickRow(s.id, z.id))
				}
			}
			if outer && len(rows) == before {
				rows = append(rows, tickRow(s.id, "null"))
			}
		}
		return rows
	}
}

func successiveTicks(ticks []timedTick) (rows []string) {
	for i, e := range ticks[1:] {
		rows = append(rows, tickRow(ticks[i].id, e.id))
	}
	return rows
}

const (
	firstTicks = " FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts) AS r FROM s) WHERE r = 1"
	nearTicks  = "JOIN z ON s.k = z.k AND s.ts BETWEEN z.ts AND z.ts + INTERVAL '0.001' SECOND"
)

func tickModels() map[string]tickModel {
	const pruned = "SET 'weir.optimizer.prune_state' = 'true';"
	const pairs = "SELECT s.id, z.id FROM s "
	const within = "JOIN z ON s.k = z.k AND s.ts > z.ts AND s.ts < z.ts + INTERVAL '0.002' SECOND"
	const pattern = "SELECT a, b FROM s MATCH_RECOGNIZE (PARTITION BY k ORDER BY %s MEASURES X.id AS a, Y.id AS b " +
		"AFTER MATCH SKIP TO NEXT ROW PATTERN (X Y) DEFINE Y AS Y.id <> X.id)"
	first := func(ticks []timedTick) []string { return []string{tickRow(ticks[0].k, ticks[0].id)} }
	return map[string]tickModel{
		pairs + nearTicks: joinedTicks(0, tickMilli, false),
		"SET 'weir.order' = 'time';" + pairs + nearTicks:           joinedTicks(0, tickMilli, false),
		pairs + "LEFT " + within:                                   joinedTicks(1, 2*tickMilli-1, true),
		pairs + "JOIN z ON s.k = z.k AND s.ts > z.ts":              joinedTicks(1, math.MaxInt, false),
		"SELECT k, id" + firstTicks:                                first,
		"SET table.exec.state.ttl = 1h; SELECT k, id" + firstTicks: first,
		"SELECT id, EXTRACT(NANOSECOND FROM ts)" + firstTicks: func(ticks []timedTick) []string {
			return []string{tickRow(ticks[0].id, ticks[0].at)}
		},
		"SELECT s.id, z.id FROM z " + strings.Replace(nearTicks, "z", "s", 1): joinedTicks(0, tickMilli, false),
		pruned + pairs + nearTicks: joinedTicks(0, tickMilli, false),
		pruned + "SELECT k, id" + strings.Replace(firstTicks, "*", "k, id", 1): first,
		pruned + fmt.Sprintf(pattern, "ts"):                                    successiveTicks,
		fmt.Sprintf(pattern, "ts"):                                             successiveTicks,
		fmt.Sprintf(pattern, "ts, id DESC"): func(ticks []timedTick) []string {
			slices.SortFunc(ticks, func(a, b timedTick) int { return cmp.Or(a.at-b.at, b.id-a.id) })
			return successiveTicks(ticks)
		},
		"SELECT * FROM (SELECT LAG(id) OVER (PARTITION BY k ORDER BY ts) AS a, id FROM s) WHERE a >= 0": successiveTicks,
	}
}

func TestStoredRecordsGetANewPrecision(t *testing.T) {
	testrun.Slow(t)
	for query, model := range tickModels() {
		for _, precisions := range [][]int{{3, 6}, {6, 9}, {9, 6}, {6, 3}, {9, 0, 9}} {
			t.Run(fmt.Sprint(query, precisions), func(t *testing.T) {
				got, ticks := runWithPrecisions(t, query, precisions)

				slices.SortStableFunc(ticks, func(a, b timedTick) int { return a.at - b.at })
				byKey := map[int][]timedTick{}
				for _, e := range ticks {
					byKey[e.k] = append(byKey[e.k], e)
				}
				var want []string
				for _, ofKey := range byKey {
					want = append(want, model(ofKey)...)
				}
				slices.Sort(want)

				if len(want) == 0 || !slices.Equal(got, want) {
					t.Errorf("got %v\nwant %v", got, want)
				}
			})
		}
	}
}

func TestAnAggregateBehindAJoinContinuesWithANewPrecision(t *testing.T) {
	const query = `SET 'weir.optimizer.prune_state' = 'true'; DROP TABLE o;
		CREATE TABLE o (a INT PRIMARY KEY, b BIGINT)
		  WITH ('connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json', 'topic' = 'o');
		SELECT s.k, SUM(z.id) FROM s ` + nearTicks + " GROUP BY s.k"
	job, err := offline.Start(load(t, "job.sql", tickScript(query, 6)))
	must(t, err)
	defer job.Close()
	appendTicks(t, job, "s", []timedTick{{at: 0}, {at: tickMilli + 1000}})
	appendTicks(t, job, "z", []timedTick{{id: 1}})

	must(t, job.Restart(load(t, "job.sql", tickScript(query, 3))))
	appendTicks(t, job, "z", []timedTick{{id: 10}})
	must(t, job.Finish(t.Context()))

	results := job.Output("o")
	if got, want := string(results[len(results)-1].Value), tickRow(0, 1+10+10); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRowsAreRetractedAfterANewPrecision(t *testing.T) {
	const upserts = " WITH ('connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json', 'topic' = "
	const tables = `SET 'pipeline.name' = 'digits';
		CREATE TABLE s (id INT, k INT, ts TIMESTAMP_LTZ(@)) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = 's');
		CREATE TABLE d (id INT, k INT PRIMARY KEY, ts TIMESTAMP(@))` + upserts + `'d');
		CREATE TABLE o (a INT PRIMARY KEY, b BIGINT)` + upserts + "'o'); INSERT INTO o SELECT 0, "
	const ranked = "SUM(id) FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY id DESC) AS r FROM s) WHERE r <= "
	feed := func(job *offline.Job, topic string, id, k int, at string) {
		value := fmt.Appendf(nil, `{"id":%d,"k":%d,"ts":%s}`, id, k, at)
		appendAndCommit(t, job, topic, []record.Record{{Key: fmt.Appendf(nil, `{"k":%d}`, k), Value: value}})
	}

	for _, digits := range [][2]int{{3, 6}, {6, 3}, {9, 6}} {
		nanos := timedTick{at: 111111111}.cut(digits[1]).at
		for _, c := range []struct {
			topic, query string
			want         int
		}{
			{"s", ranked + "1", 2 + 16},
			{"s", ranked + "2", 2 + 8 + 16},
			{"d", strings.Replace(ranked, "FROM s", "FROM d", 1) + "2", 2 + 16},
			{"d", "EXTRACT(NANOSECOND FROM MAX(ts)) FROM d", nanos},
			{"d", "SUM(x.id) FROM d x JOIN d y ON x.ts = y.ts", 16},
		} {
			script := func(i int) string { return strings.ReplaceAll(tables, "@", fmt.Sprint(digits[i])) + c.query }
			t.Run(fmt.Sprint(c.query, digits), func(t *testing.T) {
				job, err := offline.Start(load(t, "job.sql", script(0)))
				must(t, err)
				defer job.Close()
				feed(job, c.topic, 1, 1, `"1970-01-01T00:00:00.999999999Z"`)
				feed(job, c.topic, 2, 2, "null")
				if c.topic == "d" {
					feed(job, "d", 32, 3, `"1970-01-01T00:00:00.888888888Z"`)
				}

				must(t, job.Restart(load(t, "job.sql", script(1))))
				if c.topic == "d" {
					appendAndCommit(t, job, "d", []record.Record{{Key: []byte(`{"k":3}`)}})
				}
				feed(job, c.topic, 8, 1, "null")
				feed(job, c.topic, 16, 1, `"1970-01-01T00:00:00.111111111Z"`)
				must(t, job.Finish(t.Context()))

				results := job.Output("o")
				if got, want := string(results[len(results)-1].Value), tickRow(0, c.want); got != want {
					t.Errorf("got %s, want %s", got, want)
				}
			})
		}
	}
}

func TestANewPrecisionIsRefusedWhereStateDependsOnTheOldOne(t *testing.T) {
	const scaled = "SELECT s.id / @, z.id FROM (SELECT id * @ AS id, k, ts FROM s) s " + nearTicks
	const shifted = "SELECT s.id, z.id FROM (SELECT id, k, ts + INTERVAL '@' SECOND AS u FROM s) s " +
		"JOIN z ON s.k = z.k AND u > z.ts + INTERVAL '@' SECOND"
	for _, query := range []string{
		"SELECT s.id, z.id FROM s JOIN z ON s.ts = z.ts",
		"SELECT k, id" + strings.Replace(firstTicks, "BY k", "BY k, ts", 1),
		"SELECT k, COUNT(DISTINCT ts) FROM s GROUP BY k, TUMBLE(ts, INTERVAL '1' HOUR)",
		"SELECT k, id" + strings.Replace(firstTicks, "FROM s", "FROM s WHERE id > @", 1) + " AND id > 5 - @",
		scaled, shifted,
	} {
		job, err := offline.Start(load(t, "job.sql", tickScript(strings.ReplaceAll(query, "@", "2"), 9)))
		must(t, err)
		t.Cleanup(job.Close)
		appendTicks(t, job, "s", []timedTick{{at: 1}})

		err = job.Restart(load(t, "job.sql", tickScript(strings.ReplaceAll(query, "@", "3"), 6)))
		if !strings.Contains(fmt.Sprint(err), "would lose state") {
			t.Errorf("%s: got %v, want a refusal because of the state", query, err)
		}
	}
}

// editTicks feeds s before and after an edit, and then z. It returns the results.
func editTicks(t *testing.T, before, after string, stored, later timedTick) (rows []string, refusal error) {
	job, err := offline.Start(load(t, "job.sql", before))
	must(t, err)
	defer job.Close()
	appendTicks(t, job, "s", []timedTick{stored})

	if err := job.Restart(load(t, "job.sql", after)); err != nil {
		return nil, err
	}
	appendTicks(t, job, "s", []timedTick{later})
	if strings.Contains(after, "z.ts") {
		appendTicks(t, job, "z", []timedTick{{}})
	}
	must(t, job.Finish(t.Context()))

	for _, r := range job.Output("o") {
		rows = append(rows, string(r.Value))
	}
	return rows, nil
}

func firstOf(columns, input string) string {
	return "SELECT " + columns + strings.Replace(firstTicks, "FROM s", "FROM ("+input+")", 1)
}

func TestANewPrecisionHidesNoOtherChange(t *testing.T) {
	const union = "SELECT id * %d AS id, k, ts FROM s UNION ALL SELECT id * %d, k, ts FROM z"
	for name, scripts := range map[string][2]string{
		"the sources swap their units": {
			tickScript(firstOf("k, id", fmt.Sprintf(union, 1, 100)), 9),
			tickScript(firstOf("k, id / 100", fmt.Sprintf(union, 100, 1)), 6),
		},
		"another format": {
			tickScript("SELECT k, id"+firstTicks, 9),
			strings.Replace(tickScript("SELECT k, id / 100"+firstTicks, 6), "json", "csv", 1),
		},
	} {
		t.Run(name, func(t *testing.T) {
			rows, err := editTicks(t, scripts[0], scripts[1], timedTick{id: 7}, timedTick{at: tickMilli})
			if !strings.Contains(fmt.Sprint(err), "would lose state") {
				t.Errorf("got %v and %v, want a refusal because of the state", rows, err)
			}
		})
	}
}

func TestANewPrecisionGoesWithAChangeBeforeTheState(t *testing.T) {
	const input = "SELECT id * @ AS id, k, ts, ts + INTERVAL '@' HOUR AS u FROM s WHERE id > @"
	const pattern = "SELECT a, b FROM (" + input + ") MATCH_RECOGNIZE (PARTITION BY k ORDER BY ts " +
		"MEASURES X.id AS a, Y.id AS b PATTERN (X Y) DEFINE Y AS Y.id <> X.id)"
	for query, want := range map[string]string{
		firstOf("k, id", input):                                   tickRow(0, 20),
		strings.Replace(firstOf("k, id", input), "*", "k, id", 1): tickRow(0, 20),
		pattern: tickRow(20, 300),
	} {
		for _, digits := range [][2]int{{3, 6}, {9, 6}, {6, 0}} {
			before := tickScript(strings.ReplaceAll(query, "@", "2"), digits[0])
			after := tickScript(strings.ReplaceAll(query, "@", "3"), digits[1])
			rows, err := editTicks(t, before, after, timedTick{id: 10}, timedTick{id: 100, at: 2 * tickMilli})
			if !slices.Equal(rows, []string{want}) {
				t.Errorf("%s %v: got %v and %v, want %s", query, digits, rows, err, want)
			}
		}
	}
}

func TestAFilterOnTheTimeGoesWithANewPrecision(t *testing.T) {
	const query = "SELECT s.id, z.id FROM (SELECT * FROM s WHERE ts > TIMESTAMP '1970-01-01 00:00:00' " +
		"AND ts < DATE '1971-01-01') s " + nearTicks
	for _, kind := range []string{"TIMESTAMP(", "TIMESTAMP_LTZ("} {
		script := func(digits int) string { return strings.ReplaceAll(tickScript(query, digits), "TIMESTAMP(", kind) }
		rows, err := editTicks(t, script(0), script(6), timedTick{id: 1}, timedTick{id: 2, at: tickMilli + 1000})
		if want := tickRow(1, 0); !slices.Equal(rows, []string{want}) {
			t.Errorf("%s): got %v and %v, want %s", kind, rows, err, want)
		}
	}
}

func TestAStoredTimeKeepsItsFormerShift(t *testing.T) {
	const query = "SELECT s.id, z.id FROM (SELECT id, k, ts + INTERVAL '%d' SECOND AS u FROM s) s " +
		"JOIN z ON s.k = z.k AND u > z.ts"
	for _, digits := range []int{9, 6, 3} {
		before, after := tickScript(fmt.Sprintf(query, 2), 9), tickScript(fmt.Sprintf(query, -2), digits)
		rows, err := editTicks(t, before, after, timedTick{id: 1}, timedTick{id: 2})
		if want := tickRow(1, 0); !slices.Equal(rows, []string{want}) {
			t.Errorf("%d digits: got %v and %v, want %s", digits, rows, err, want)
		}
	}
}

func TestRecordsInFlightBringNoFormerPrecision(t *testing.T) {
	for _, query := range []string{"SELECT k, id" + firstTicks, "SELECT s.id, z.id FROM s " + nearTicks} {
		for _, digits := range [][2]int{{3, 6}, {9, 6}, {6, 3}} {
			was := startRuleJob(t, tickScript(query, digits[0]), offline.Options{}).Plan()
			is := startRuleJob(t, tickScript(query, digits[1]), offline.Options{}).Plan()

			name, misreads := is.MatchInFlight(was.Blueprint())(was.Destinations(was.Edges[0].Out)[0])
			if _, fits := is.Destination(name); fits && !misreads {
				t.Errorf("%v: the records would reach %s", digits, name)
			}
		}
	}
}

func TestAFirstRowKeepsItsTimeWhenACoarserCopyGoes(t *testing.T) {
	const branch = "SELECT id, k, ts, CAST(ts AS TIMESTAMP(3)) AS a FROM "
	for _, input := range []string{branch + "s", branch + "s UNION ALL " + branch + "z"} {
		before := tickScript(strings.Replace(firstOf("k, id", input), "*", "a, ts, k, id", 1), 9)
		after := tickScript(strings.Replace(firstOf("k, id", input), "*", "k, id", 1), 6)

		rows, err := editTicks(t, before, after, timedTick{id: 1, at: 9000}, timedTick{id: 2, at: 5000})
		if want := tickRow(0, 2); !slices.Equal(rows, []string{want}) {
			t.Errorf("%s: got %v and %v, want %s", input, rows, err, want)
		}
	}
}

func TestABacklogGetsANewPrecision(t *testing.T) {
	const union = "(SELECT k, n, ts, p FROM a WHERE n < 5 UNION ALL SELECT k, n, ts, p FROM a WHERE n >= 5)"
	for query, want := range map[string]int{
		busySums: busySum,
		"SELECT k, SUM(n) FROM " + union + " GROUP BY k":                  busySum,
		"SELECT k, SUM(n) OVER (PARTITION BY k ORDER BY p) FROM " + union: busySum,
		"SELECT k, SUM(n) FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k, n ORDER BY p) r FROM a) " +
			"WHERE r = 1 GROUP BY k": busySum,
		"SELECT k, n FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY n) r FROM a) WHERE r = 1": 1,
		"SELECT k, SUM(n) FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY n DESC) r FROM a) " +
			"WHERE r <= 2 GROUP BY k": 2*backlogRounds - 1,
	} {
		script := func(digits int) string {
			return oneHourTTL + overAAndB(fmt.Sprintf("k INT, n BIGINT, ts TIMESTAMP(%d), p AS PROCTIME()", digits), query, true)
		}
		for _, digits := range [][2]int{{3, 6}, {9, 6}, {6, 3}} {
			t.Run(fmt.Sprint(query, digits), func(t *testing.T) {
				j := startBusyBacklog(t, script(digits[0]), 1, 0)
				j.deploy(script(digits[1]))
				j.finish(func(int) string { return fmt.Sprint(want) })
			})
		}
	}
}

func TestAFirstRowKeepsItsTimeThroughSeveralPrecisions(t *testing.T) {
	precisions := []int{0, 3, 6}
	got, _ := runWithPrecisions(t, "SELECT k, id"+strings.Replace(firstTicks, "*", "k, id", 1), precisions)
	want, _ := runWithPrecisions(t, "SELECT k, id"+firstTicks, precisions)
	if !slices.Equal(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
}
