package sql

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// The tests of this file write the same changes to a topic of upserts and to a feed with codes, and compare
// what the changelog functions make of them with a plain map of the rows.

const changelogTables = `SET 'pipeline.name' = 'job';
CREATE TABLE rows_ (id INT PRIMARY KEY, g INT, n INT) ` + upserts + `'rows');
CREATE TABLE feed (event INT, op STRING, id INT, g INT, n INT, ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',
  WATERMARK FOR ts AS ts - INTERVAL '1' SECOND) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = 'feed');
CREATE TABLE audit (op STRING, id INT, n INT) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = 'audit');
CREATE TABLE res (k INT PRIMARY KEY, n BIGINT) ` + upserts + `'res');
CREATE TABLE labels (g INT PRIMARY KEY, a INT, b INT) ` + upserts + `'labels');
CREATE TABLE other (id INT) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = 'other');
CREATE VIEW plain AS SELECT op, id, g, n FROM feed;
CREATE VIEW nameless AS SELECT op, g, n FROM feed;
CREATE VIEW once AS SELECT op, id, g, n FROM feed
  QUALIFY ROW_NUMBER() OVER (PARTITION BY event ORDER BY PROCTIME()) = 1;
CREATE VIEW sums AS SELECT g, SUM(n) AS n FROM rows_ GROUP BY g;
`

type changedRow struct{ g, n int }

// rowChange is a row of the table audit.
type rowChange struct {
	Op    string
	ID, N int
}

// changelogJob is a running script, with the model of its input.
type changelogJob struct {
	eventJob
	rows    map[int]changedRow
	changes []rowChange
	// at, unless it is 0, is the timestamp of the next records.
	at int64
}

func startChangelog(t *testing.T, script string, random *rand.Rand) *changelogJob {
	o := load(t, "job.sql", script)
	o.Partitions, o.Random = topology.Partitions{"rows": eventPartitions, "feed": eventPartitions}, random
	o.Subtasks, o.Unaligned, o.Groups = 1+random.IntN(4), random.IntN(2) == 0, 12
	job, err := offline.Start(o)
	must(t, err)
	t.Cleanup(job.Close)
	return &changelogJob{eventJob: eventJob{Job: job, t: t, random: random}, rows: map[int]changedRow{}}
}

// change sets a row, or deletes it if to is nil. The timestamps are out of order.
func (j *changelogJob) change(id int, to *changedRow) {
	was, exists := j.rows[id]
	upsert := record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id)}
	switch {
	case to == nil && exists:
		j.note("DELETE", id, was)
	case to == nil, exists && was == *to:
	case exists:
		j.note("UPDATE_BEFORE", id, was)
		j.note("UPDATE_AFTER", id, *to)
	default:
		j.note("INSERT", id, *to)
	}
	delete(j.rows, id)
	if to != nil {
		j.rows[id], upsert.Value = *to, fmt.Appendf(nil, `{"id":%d,"g":%d,"n":%d}`, id, to.g, to.n)
	}
	j.write("rows", id, upsert)
}

func (j *changelogJob) note(op string, id int, r changedRow) {
	value := fmt.Appendf(nil, `{"event":%d,"op":%q,"id":%d,"g":%d,"n":%d}`, len(j.changes), op, id, r.g, r.n)
	j.changes = append(j.changes, rowChange{op, id, r.n})
	j.write("feed", id, record.Record{Value: value})
}

func (j *changelogJob) write(topic string, id int, r record.Record) {
	if slices.Contains(j.Options().Graph.Inputs(nil), topic) {
		r.Partition, r.Timestamp = int32(id%eventPartitions), cmp.Or(j.at, j.Now().UnixMilli()-j.random.Int64N(120_000))
		_, err := j.Append(topic, r)
		must(j.t, err)
	}
}

// changeSome makes changes among so few values that equal rows and repeated upserts are common.
func (j *changelogJob) changeSome(count int) {
	for range count {
		to := &changedRow{j.random.IntN(3), j.random.IntN(3)}
		if j.random.IntN(4) == 0 {
			to = nil
		}
		j.change(j.random.IntN(12), to)
	}
}

// live runs the script through crashes, other numbers of subtasks, and an edit that adds a query.
func (j *changelogJob) live(script, table string) {
	for step := range 6 {
		j.changeSome(25)
		if step == 3 {
			j.edit(script + "; INSERT INTO other SELECT id FROM " + table + " WHERE FALSE")
		} else {
			j.crash()
		}
	}
}

func (j *changelogJob) result() map[int]int { return j.resultIn("res") }

func (j *changelogJob) resultIn(topic string) map[int]int {
	must(j.t, j.Finish(j.t.Context()))
	got := map[int]int{}
	for _, text := range compactedTopic(j.Job, topic) {
		var row struct{ K, N int }
		must(j.t, json.Unmarshal([]byte(text), &row))
		got[row.K] = row.N
	}
	return got
}

func (j *changelogJob) nByID() map[int]int {
	want := map[int]int{}
	for id, r := range j.rows {
		want[id] = r.n
	}
	return want
}

func (j *changelogJob) sumByG() map[int]int {
	want := map[int]int{}
	for _, r := range j.rows {
		want[r.g] += r.n
	}
	return want
}

func (j *changelogJob) changesByID() map[int]int {
	want := map[int]int{}
	for _, c := range j.changes {
		want[c.ID]++
	}
	return want
}

func TestChangelogFunctionsGiveTheRowsOfAModel(t *testing.T) {
	const upsertsOnly = "op_mapping => MAP['INSERT, UPDATE_AFTER', 'UPDATE_AFTER', 'DELETE', 'DELETE'], " +
		"error_handling => 'SKIP'"
	byID, byG, counted := (*changelogJob).nByID, (*changelogJob).sumByG, (*changelogJob).changesByID
	for query, want := range map[string]func(*changelogJob) map[int]int{
		"SELECT id, n FROM FROM_CHANGELOG(TABLE plain PARTITION BY id)":                            byID,
		"SELECT id, n FROM FROM_CHANGELOG(TABLE once PARTITION BY id)":                             byID,
		"SELECT id, n FROM FROM_CHANGELOG(TABLE plain)":                                            byID,
		"SELECT g, SUM(n) FROM FROM_CHANGELOG(TABLE plain PARTITION BY id) GROUP BY g":             byG,
		"SELECT id, n FROM FROM_CHANGELOG((SELECT *, NULL AS nothing FROM plain))":                 byID,
		"SELECT g, SUM(n) FROM FROM_CHANGELOG(TABLE nameless) GROUP BY g":                          byG,
		"SELECT id, COUNT(*) FROM TO_CHANGELOG(TABLE rows_) GROUP BY id":                           counted,
		"SELECT g, n FROM FROM_CHANGELOG((SELECT * FROM TO_CHANGELOG(TABLE sums)))":                byG,
		"SELECT g, n FROM FROM_CHANGELOG((SELECT * FROM TO_CHANGELOG(TABLE sums)) PARTITION BY g)": byG,
		"SELECT id, n FROM FROM_CHANGELOG(TABLE plain PARTITION BY id, " + upsertsOnly + ")":       byID,
	} {
		for seed := range uint64(4) {
			t.Run(fmt.Sprint(query, "/", seed), func(t *testing.T) {
				script := []string{keepsForever, keepsAnHour}[seed%2] + changelogTables + "INSERT INTO res " + query
				source := "feed"
				if strings.Contains(query, "TO_CHANGELOG") {
					source = "TO_CHANGELOG(TABLE rows_)"
				}
				j := startChangelog(t, script, rand.New(rand.NewPCG(seed, 0)))
				j.live(script, source)
				if got, want := j.result(), want(j); !maps.Equal(got, want) {
					t.Errorf("got %v, want %v", got, want)
				}
			})
		}
	}
}

func TestToChangelogHasEachChangeOfAKeyInOrder(t *testing.T) {
	const script = changelogTables + "INSERT INTO audit SELECT op, id, n FROM TO_CHANGELOG(TABLE rows_)"
	for seed := range uint64(8) {
		j := startChangelog(t, script, rand.New(rand.NewPCG(seed, 0)))
		j.live(script, "TO_CHANGELOG(TABLE rows_)")
		must(t, j.Finish(t.Context()))

		var got []rowChange
		for _, r := range j.Output("audit") {
			got = append(got, rowChange{})
			must(t, json.Unmarshal(r.Value, &got[len(got)-1]))
		}
		for _, list := range [][]rowChange{got, j.changes} {
			slices.SortStableFunc(list, func(a, b rowChange) int { return a.ID - b.ID })
		}
		if !reflect.DeepEqual(got, j.changes) {
			t.Errorf("seed %d:\n got %v\nwant %v", seed, got, j.changes)
		}
	}
}

// The old and the new row of an update have different values of g, so the lookup could part them.
func TestALookupKeepsTheOrderOfChanges(t *testing.T) {
	const script = keepsForever + changelogTables + `
CREATE VIEW labeled AS SELECT op, id, n, a FROM TO_CHANGELOG(TABLE rows_) c
  LEFT JOIN labels FOR SYSTEM_TIME AS OF PROCTIME() l ON l.g = c.g;
INSERT INTO res SELECT id, n + COALESCE(a, 0) FROM FROM_CHANGELOG(TABLE labeled PARTITION BY id)`
	for seed := range uint64(8) {
		j := startChangelog(t, script, rand.New(rand.NewPCG(seed, 0)))
		j.live(script, "TO_CHANGELOG(TABLE rows_)")
		if got, want := j.result(), j.nByID(); !maps.Equal(got, want) {
			t.Errorf("seed %d: got %v, want %v", seed, got, want)
		}
	}
}

// The edit recomputes the lookup from labels, and a new sum from rows_.
func TestARecomputationIsNoChangeOfItsTable(t *testing.T) {
	const script = keepsForever + changelogTables + `
INSERT INTO audit SELECT op, id, n + COALESCE(l.%s, 0) FROM TO_CHANGELOG(TABLE rows_) c
  LEFT JOIN labels FOR SYSTEM_TIME AS OF PROCTIME() l ON l.g = c.id;`
	j := startChangelog(t, fmt.Sprintf(script, "a"), rand.New(rand.NewPCG(1, 0)))
	j.changeSome(40)
	j.edit(fmt.Sprintf(script, "b") + "INSERT INTO res SELECT * FROM sums")
	j.changeSome(10)

	if got, want := j.result(), j.sumByG(); !maps.Equal(got, want) {
		t.Errorf("got the sums %v, want %v", got, want)
	}
	if got, want := len(j.Output("audit")), len(j.changes); got != want {
		t.Errorf("got %d changes, want %d", got, want)
	}
}

func TestMiniBatchesHideNoChange(t *testing.T) {
	const script = keepsForever + "SET 'table.exec.mini-batch.enabled' = 'true';" + changelogTables + `
CREATE VIEW counts AS SELECT id, COUNT(*) AS n FROM feed GROUP BY id;
INSERT INTO res SELECT id, COUNT(*) FROM TO_CHANGELOG(TABLE counts) WHERE op <> 'UPDATE_BEFORE' GROUP BY id`
	j := startChangelog(t, script, rand.New(rand.NewPCG(1, 0)))
	j.changeSome(50)
	if got, want := j.result(), j.changesByID(); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestRowtimeIsTheEventTime(t *testing.T) {
	const columns = "(id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts"
	const tables = keepsForever + changelogTables + `
CREATE TABLE events ` + columns + `) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = 'rows');
CREATE TABLE versions ` + columns + `, PRIMARY KEY (id) NOT ENFORCED) ` + upserts + `'rows');
CREATE VIEW filtered AS SELECT ts, id FROM versions WHERE id > 0;
CREATE VIEW latest AS SELECT * FROM events QUALIFY ROW_NUMBER() OVER (PARTITION BY id ORDER BY ts DESC) = 1;
`
	for _, table := range []string{"events", "versions", "filtered", "latest"} {
		t.Run(table, func(t *testing.T) {
			script := tables + "INSERT INTO res SELECT id, SUM(YEAR(rowtime)) FROM TO_CHANGELOG(input => TABLE " + table +
				", on_time => DESCRIPTOR(ts)) GROUP BY id"
			j := startChangelog(t, script, rand.New(rand.NewPCG(1, 0)))
			j.write("rows", 1, record.Record{Key: []byte(`{"id":1}`), Value: []byte(`{"id":1,"ts":"2020-05-01 08:00:00"}`)})
			if got := j.result(); got[1] != 2020 {
				t.Errorf("got the years %v, want 2020", got)
			}
		})
	}
}

func TestDelayedChangesLeadToTheSameRows(t *testing.T) {
	const script = keepsForever + changelogTables + `
CREATE TABLE dated (id INT PRIMARY KEY, n INT, ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',
  WATERMARK FOR ts AS ts - INTERVAL '3' MINUTE) ` + upserts + `'rows');
CREATE VIEW changes AS SELECT op, id, n, rowtime AS changed, rowtime + INTERVAL '1' HOUR AS due
  FROM TO_CHANGELOG(input => TABLE dated, on_time => DESCRIPTOR(ts));
CREATE VIEW delayed AS SELECT op, id, n
  FROM DELAY(input => TABLE changes PARTITION BY id, until => DESCRIPTOR(due), on_time => DESCRIPTOR(changed));
INSERT INTO res SELECT id, n FROM FROM_CHANGELOG(TABLE delayed PARTITION BY id)`
	for seed := range uint64(4) {
		j := startChangelog(t, script, rand.New(rand.NewPCG(seed, 0)))
		for range 4 {
			j.changeSome(25)
			j.crash()
		}
		if got, want := j.result(), j.nByID(); !maps.Equal(got, want) {
			t.Errorf("seed %d: got %v, want %v", seed, got, want)
		}
	}
}

// datedChanges has a table with event time, of which sameTimes changes many rows at each time.
const datedChanges = keepsForever + changelogTables + `
CREATE TABLE dated (id INT PRIMARY KEY, g INT, n INT, ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',
  WATERMARK FOR ts AS ts - INTERVAL '3' MINUTE) ` + upserts + `'rows');
CREATE VIEW kept AS SELECT id, g, n, ts FROM dated WHERE id >= 0;
CREATE VIEW changes AS SELECT op, id, n, rowtime FROM TO_CHANGELOG(input => TABLE kept, on_time => DESCRIPTOR(ts));
`

const countsByDay = "INSERT INTO res SELECT id, COUNT(*) FROM TUMBLE(changes, rowtime, INTERVAL '1' DAY) " +
	"GROUP BY id, window_start, window_end;"

// sameTimes runs a script over changes that share a given number of times, in ascending order.
func sameTimes(t *testing.T, script string, times int64, seed uint64) *changelogJob {
	j := startChangelog(t, datedChanges+script, rand.New(rand.NewPCG(seed, 0)))
	j.random = rand.New(rand.NewPCG(seed, 1))
	for step := range times {
		j.at = 1_700_000_000_000 + step
		j.changeSome(60)
	}
	return j
}

func TestAWindowGetsEachOfTheChangesWithOneTime(t *testing.T) {
	const audit = "INSERT INTO audit SELECT op, id, n FROM changes;"
	for seed, script := range []string{countsByDay, countsByDay + audit, "SET 'weir.order' = 'time';" + audit} {
		j := sameTimes(t, script, 1, uint64(seed))
		j.crash()
		got := j.result()
		if want := j.changesByID(); strings.Contains(script, countsByDay) && !maps.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", script, got, want)
		}
		if got, want := len(j.Output("audit")), len(j.changes); strings.Contains(script, audit) && got != want {
			t.Errorf("%s: got %d changes, want %d", script, got, want)
		}
	}
}

func TestListingTheChangesOfATableLeavesItsTemporalJoinAlone(t *testing.T) {
	const join = "INSERT INTO audit SELECT f.op, f.event, d.n FROM feed f " +
		"LEFT JOIN dated FOR SYSTEM_TIME AS OF f.ts d ON d.id = f.id;"
	var results [2][]string
	for i, script := range []string{join, join + countsByDay} {
		j := sameTimes(t, script, 3, 1)
		must(t, j.Finish(t.Context()))
		for _, r := range j.Output("audit") {
			results[i] = append(results[i], string(r.Value))
		}
		slices.Sort(results[i])
	}
	if len(results[0]) == 0 || !slices.Equal(results[0], results[1]) {
		t.Errorf("got %v, want %v", results[1], results[0])
	}
}

// Each record adds 1 and n to the sum, and takes n away again.
func TestListingTheChangesOfAGroupShowsNoReaderAPartOfARecord(t *testing.T) {
	const script = `CREATE VIEW totals AS SELECT id, SUM(x) AS n, MAX(ts) AS ts
  FROM feed CROSS JOIN UNNEST(ARRAY[n + 100, 1, -n - 100]) AS u(x) GROUP BY id;
SET 'weir.order' = 'time';
INSERT INTO res SELECT id, n FROM totals;
INSERT INTO audit SELECT op, id, n FROM TO_CHANGELOG(TABLE totals);`
	j := sameTimes(t, script, 1, 1)
	if got, want := j.result(), j.changesByID(); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for _, r := range j.Output("res") {
		var row struct{ N int }
		must(t, json.Unmarshal(r.Value, &row))
		if row.N < 1 || row.N >= 100 {
			t.Fatalf("the row %s was never true", r.Value)
		}
	}
}

// A delete has only its key, and n = 10 * id + g is the key of the sink unless that is id.
func TestAFeedWithBareDeletesFillsSinksWithAnyKey(t *testing.T) {
	const tables = keepsForever + changelogTables + `
CREATE TABLE strict (op STRING NOT NULL, id INT NOT NULL, n INT NOT NULL)
  WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = 'feed');
CREATE TABLE db (k INT PRIMARY KEY, n BIGINT NOT NULL)
  WITH ('connector' = 'jdbc', 'url' = 'postgres://db.invalid/shop', 'table-name' = 'db', 'topic' = 'db');
`
	for _, sink := range []string{"res", "db"} {
		for seed, key := range []string{"id", "n"} {
			script := tables + "INSERT INTO " + sink + " SELECT " + key + ", n FROM FROM_CHANGELOG(TABLE strict PARTITION BY id)"
			j, rows := startChangelog(t, script, rand.New(rand.NewPCG(uint64(seed), 0))), map[int]int{}
			for step := range 120 {
				id := j.random.IntN(12)
				rows[id] = 10*id + j.random.IntN(3)
				value := fmt.Appendf(nil, `{"op":"UPDATE_AFTER","id":%d,"n":%d}`, id, rows[id])
				if j.random.IntN(3) == 0 {
					value = fmt.Appendf(nil, `{"op":"DELETE","id":%d}`, id)
					delete(rows, id)
				}
				j.write("feed", id, record.Record{Value: value})
				if step%30 == 0 {
					j.crash()
				}
			}

			want := map[int]int{}
			for id, n := range rows {
				want[[]int{id, n}[seed]] = n
			}
			if got := j.resultIn(sink); !maps.Equal(got, want) {
				t.Errorf("%s by %s: got %v, want %v", sink, key, got, want)
			}
		}
	}
}

func TestAComparisonKnowsThatChangesComeFromATable(t *testing.T) {
	g := load(t, "job.sql", changelogTables+"INSERT INTO audit SELECT op, id, n FROM TO_CHANGELOG(TABLE rows_)").Graph
	if use := topology.AppendUseOf(g, "audit"); !use.FromTables {
		t.Errorf("got %+v", use)
	}
}

func TestFromChangelogForgetsDeletedRows(t *testing.T) {
	for _, table := range []string{"plain", "plain PARTITION BY id"} {
		script := changelogTables + "INSERT INTO res SELECT g, SUM(n) FROM FROM_CHANGELOG(TABLE " + table + ") GROUP BY g"
		j := startChangelog(t, script, rand.New(rand.NewPCG(1, 0)))
		j.changeSome(100)
		for id := range j.rows {
			j.change(id, nil)
		}
		must(t, j.Commit(t.Context()))
		for name, entries := range j.State() {
			if len(entries) > 0 {
				t.Errorf("%s: %s has %d entries without any row", table, name, len(entries))
			}
		}
	}
}

func TestChangelogFunctionsNameTheirMistakes(t *testing.T) {
	for call, want := range map[string]string{
		"TO_CHANGELOG(TABLE feed)":                                                  "op => DESCRIPTOR(name)",
		"TO_CHANGELOG(TABLE rows_, op_mapping => MAP['insert', 'i'])":               "'insert' is no kind of change",
		"TO_CHANGELOG(TABLE rows_, op_mapping => MAP['INSERT', 'i', 'INSERT', ''])": "has 'INSERT' twice",
		"TO_CHANGELOG(TABLE rows_, op_mapping => 'INSERT')":                         "must be a MAP",
		"TO_CHANGELOG(TABLE sums, on_time => DESCRIPTOR(n))":                        "not the event time",
		"FROM_CHANGELOG(TABLE rows_)":                                               "TO_CHANGELOG",
		"FROM_CHANGELOG(TABLE plain, op => DESCRIPTOR(n))":                          "expected a STRING",
		"FROM_CHANGELOG(TABLE plain, op => DESCRIPTOR(kind))":                       "kind",
		"FROM_CHANGELOG(TABLE plain, op_mapping => MAP['u', 'UPDATE_AFTER'])":       "PARTITION BY id",
		"FROM_CHANGELOG(TABLE plain PARTITION BY op)":                               "no part of the rows",
		"FROM_CHANGELOG(TABLE plain, error_handling => 'ignore')":                   "'FAIL' or 'SKIP'",
	} {
		_, err := config.Parse("job.sql", []byte(changelogTables+"INSERT INTO res SELECT 1, n FROM "+call), nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", call, err, want)
		}
	}
}

func TestAnUnknownCodeStopsTheJob(t *testing.T) {
	j := startChangelog(t, changelogTables+"INSERT INTO res SELECT id, n FROM FROM_CHANGELOG(TABLE plain PARTITION BY id)",
		rand.New(rand.NewPCG(1, 0)))
	j.note("TRUNCATE", 1, changedRow{})
	if err := j.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), `expected one of ["DELETE" "INSERT"`) {
		t.Errorf("got %v, want an error with the known codes", err)
	}
}

func TestTheStoredRowsOfAChangelogContinue(t *testing.T) {
	const script = changelogTables + "INSERT INTO res SELECT g, SUM(n) FROM FROM_CHANGELOG(TABLE nameless) GROUP BY g"
	j := startChangelog(t, script, rand.New(rand.NewPCG(1, 0)))
	for id := range 6 {
		j.change(id, &changedRow{id % 2, 1})
	}
	must(t, j.Commit(t.Context()))
	must(t, j.Restore(storedCheckpoint(t, "testdata/changelog-1.json", j.Job), j.Options()))

	j.change(0, nil)
	j.change(1, &changedRow{0, 5})
	if got, want := j.result(), j.sumByG(); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
