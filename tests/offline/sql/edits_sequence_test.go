package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

var withTimeOfID = strings.NewReplacer("pt AS PROCTIME()", "ts AS TO_TIMESTAMP_LTZ(id, 0), WATERMARK FOR ts AS ts")

func TestSortedUpsertsAreEditedWhileTheyWait(t *testing.T) {
	for name, c := range map[string]struct {
		query, was, is string
		want           [][3]int
	}{
		"top-N": {
			"SELECT rn, 0, n FROM (SELECT n, ROW_NUMBER() OVER (PARTITION BY window_start, window_end ORDER BY n) rn " +
				"FROM TUMBLE(s, ts, INTERVAL '10' SECOND)) WHERE rn <= 1",
			"<= 1", "<= 2", [][3]int{{1, 0, 21}, {2, 0, 22}},
		},
		"array": {
			"SELECT c, 0, n FROM s, UNNEST(ARRAY[k]) t(c)", "[k]", "[k + 10]", [][3]int{{1, 0, 2}, {11, 0, 22}},
		},
		"key":   {"SELECT k, 0, n FROM s", "k, 0", "k, n", [][3]int{{1, 0, 2}, {1, 21, 21}, {1, 22, 22}}},
		"value": {"SELECT id / 20, 0, n FROM s", "0, n", "0, k", [][3]int{{0, 0, 2}, {1, 0, 1}}},
	} {
		t.Run(name, func(t *testing.T) {
			script := byKafkaTime + withTimeOfID.Replace(pairStatements("INSERT INTO counted "+c.query))
			job := startRuleJob(t, script, offline.Options{Subtasks: 3})
			put := func(ids ...int) {
				for _, id := range ids {
					job.put("s", id, fmt.Sprintf(`"k":1,"n":%d`, id))
				}
			}
			put(1, 2)
			job.commit(nil)
			must(t, job.edit(load(t, "job.sql", strings.Replace(script, c.was, c.is, 1)).Graph))
			put(21, 22)

			var want []string
			for _, row := range c.want {
				want = append(want, fmt.Sprintf(`{"p":%d,"q":%d,"n":%d}`, row[0], row[1], row[2]))
			}
			wantRuleRows(t, job.finish(), want)
		})
	}
}

// waitingUpserts returns a job in which two rows of one key wait, if the script sorts.
func waitingUpserts(t *testing.T, script string) ruleJob {
	started, err := offline.Start(offline.Options{
		Graph: startWithSchemas(t, script).Options().Graph, Start: time.Unix(1000, 0),
		Subtasks: 3, Partitions: topology.Partitions{"o": 7},
	})
	must(t, err)

	job := ruleJob{started, t}
	job.put("s", 1, `"k":1,"m":2`)
	job.put("s", 1, `"k":1,"m":3`)
	job.commit(nil)
	return job
}

const editedUpserts = "CREATE TABLE o (p INT PRIMARY KEY, a INT) " + upserts + "'o'); INSERT INTO o SELECT k, m FROM s"

// A job that does not sort has written those rows before the edit.
func TestWaitingUpsertsAreWrittenInTheirOldForm(t *testing.T) {
	testrun.Slow(t)
	registry := srfake.New()
	defer registry.Close()
	t.Setenv("TEST_REGISTRY", registry.URL())

	sinks := map[string][]string{
		"avro": {
			"'json'", "'avro-confluent'",
			"'o')", "'o', 'key.avro-confluent.url' = '${TEST_REGISTRY}', 'value.avro-confluent.url' = '${TEST_REGISTRY}')",
		},
		"json":    nil,
		"csv":     {"'value.format' = 'json'", "'value.format' = 'csv'"},
		"crc32":   {"'o')", "'o', 'weir.partitioner' = 'crc32', 'value.fields-include' = 'EXCEPT_KEY')"},
		"raw key": {"'key.format' = 'json'", "'key.format' = 'raw'"},
		"metadata": {
			"(p", "(t TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', h MAP<STRING, STRING> METADATA FROM 'headers', p",
			"SELECT", "SELECT TO_TIMESTAMP_LTZ(9 - k, 3), MAP['h', 'v'],",
		},
	}
	edits := map[string][]string{
		"renamed column":       {"a INT", "b INT"},
		"renamed key":          {"p INT", "q INT"},
		"renamed table":        {" o ", " other "},
		"added column":         {"a INT", "b INT, a INT", "k, m", "k, id, m"},
		"other type":           {"a INT", "a BOOLEAN", "k, m", "k, m > 0"},
		"no upserts":           {" PRIMARY KEY", "", "'upsert-kafka'", "'kafka', 'key.fields' = 'p'"},
		"new topic and column": {"'o'", "'counted'", "a INT", "b INT"},
		"new topic and table":  {"'o'", "'counted'", " o ", " other "},
		"group":                {"m FROM s", "SUM(m) FROM s GROUP BY k"},
	}
	for sink, options := range sinks {
		was := strings.NewReplacer(options...).Replace(editedUpserts)
		for name, edit := range edits {
			t.Run(sink+"/"+name, func(t *testing.T) {
				is := strings.NewReplacer(edit...).Replace(was)
				wantRuleRows(t, writtenAroundEdit(t, byKafkaTime, was, is), writtenAroundEdit(t, "", was, is))
			})
		}
	}
}

func writtenAroundEdit(t *testing.T, order, was, is string) (records []string) {
	job := waitingUpserts(t, order+pairStatements(was))
	if waits := len(job.Output("o")) == 0; waits != (order != "") {
		t.Fatalf("rows wait: %t", waits)
	}
	must(t, job.edit(startWithSchemas(t, order+pairStatements(is)).Options().Graph))
	job.put("s", 1, `"k":1,"m":4`)
	job.finish()

	counts := map[int32]int{}
	for _, r := range job.Output("o") {
		counts[r.Partition]++
		place := fmt.Sprint(r.Partition, counts[r.Partition], r.Timestamp)
		records = append(records, fmt.Sprintf("%s %q %s %s", place, r.Key, r.Value, r.Headers))
	}
	return slices.Sorted(slices.Values(records))
}

func TestSortedUpsertsPassTheBufferOfTheirSink(t *testing.T) {
	buffered := strings.Replace(editedUpserts, "'o'", "'o', 'weir.emit' = 'on_checkpoint'", 1)
	job := waitingUpserts(t, byKafkaTime+pairStatements(buffered))
	job.finish()
	if got := job.Output("o"); len(got) != 1 || string(got[0].Value) != `{"p":1,"a":3}` {
		t.Errorf("got %v, want only the last row", got)
	}
}

func TestWaitingUpsertsFollowAnUnchangedTable(t *testing.T) {
	job := waitingUpserts(t, byKafkaTime+pairStatements(editedUpserts))
	moved := strings.Replace(editedUpserts, "'o'", "'counted'", 1)
	must(t, job.edit(load(t, "job.sql", byKafkaTime+pairStatements(moved)).Graph))
	wantRuleRows(t, job.finish(), []string{`{"p":1,"a":3}`})
}

func TestWaitingUpsertsFollowARenamedDestination(t *testing.T) {
	const was = `CREATE TABLE o (p INT PRIMARY KEY, a INT) WITH ('connector' = 'jdbc', 'topic' = 'o',
  'url' = 'jdbc:postgresql://127.0.0.1:1/shop', 'table-name' = 't'); INSERT INTO o SELECT k, m FROM s`
	for _, edit := range [][3]string{{"'t'", "m + 1", "counted"}, {"'u'", "m", "counted"}, {"'u'", "m + 1", "o"}} {
		table, column, topic := edit[0], edit[1], edit[2]
		job := waitingUpserts(t, byKafkaTime+pairStatements(was))
		is := strings.NewReplacer("'o'", "'counted'", " o ", " other ", "k, m", "k, "+column, "'t'", table).Replace(was)
		must(t, job.edit(load(t, "job.sql", byKafkaTime+pairStatements(is)).Graph))
		job.finish()
		if got := job.Output(topic); len(got) != 2 || len(job.Output("o"))+len(job.Output("counted")) != 2 {
			t.Errorf("with %s, the topic %s has %v", edit, topic, got)
		}
	}

	for _, name := range []string{" o ", " other "} {
		job := waitingUpserts(t, byKafkaTime+pairStatements(was))
		is := strings.NewReplacer("'o'", "'counted'", " o ", name, "a INT", "b INT", "'t'", "'public.t'").Replace(was)
		err := job.edit(load(t, "job.sql", byKafkaTime+pairStatements(is)).Graph)
		if !strings.Contains(fmt.Sprint(err), "would lack them") {
			t.Errorf("for a table that may be the same: got %v", err)
		}
	}
}

// The job crashes after its first checkpoint, which is unaligned. Its key groups do not fit the former topic.
func TestWaitingUpsertsOutlastTheirInsert(t *testing.T) {
	for seed := range uint64(12) {
		job := waitingUpserts(t, byKafkaTime+pairStatements(editedUpserts))
		o := job.Options()
		o.Graph = load(t, "job.sql", byKafkaTime+pairStatements("INSERT INTO counted SELECT k, 0, n FROM z")).Graph
		o.Groups, o.Unaligned, o.Random = 5, true, rand.New(rand.NewPCG(seed, 0))
		must(t, job.Restart(o))
		must(t, job.Checkpoint(t.Context()))
		must(t, job.Restart(o))

		if rows := job.finish(); len(rows) > 0 {
			t.Errorf("the new topic has %s", rows)
		}
		wantCompacted(t, job.Job, "o", map[string]string{`{"p":1}`: `{"p":1,"a":3}`})
		if got := job.Output("o"); len(got) != 2 || got[0].Partition != int32(record.GroupOf(got[0].Key, 7)) {
			t.Errorf("the former topic has %v", got)
		}
	}
}

// A script cannot look up rows that expire, or read a join by time.
const (
	editedSources = `version: 1
job: j
sources:
  s: {topic: s, format: json}
  z: {topic: z, format: json}
  u: {topic: u, format: json, table: true, time: {from: id, disorder: 1s, order: on_demand}}
sinks:
  appended: {from: out, topic: $TOPIC}
operators:
`
	editedLookup = `  l: {from: s, map: {a: sql("m::BIGINT")}}
  w: {from: z, key: id, aggregate: {m: max(m)}, table: true, order: arrival}
  r: {from: w, map: {b: sql("m::BIGINT")}}
  out:
    from: l
    join: {with: r, broadcast: true, on: 'sql("(^left.a^::BIGINT = ^right.b^::BIGINT)")', select: {b: right.b}}
`
	editedComparison = `  l: {from: u, map: {id: sql("id::BIGINT"), a: sql("n::BIGINT"), m: sql("m::BIGINT")}}
  r: {from: u, map: {b: sql("n::BIGINT")}}
  j:
    from: l
    key: sql("NAMED_ROW('id', m::BIGINT)")
    join: {with: r, type: left, select: {id: left.id, a: left.a, b: right.b}}
  out: {from: j, filter: sql("((a::BIGINT > b::BIGINT) IS TRUE)")}
`
	readerByTime = `  late: {from: sorted, topic: late}
operators:
  sorted: {from: out, key: key, window_rows: {time: id}, window: {size: 1h}}
`
)

// The first edit gives a job a property with which it would not have taken its shortcut.
func TestAShortcutRefusesNoSequenceOfEdits(t *testing.T) {
	for name, c := range map[string]struct {
		topic, operators string
		edits            [][2]string
	}{
		"rows expire": {"appended", editedLookup, [][2]string{
			{"order: arrival", "order: arrival, ttl: 1h, final: true"},
			{"`left.a`::BIGINT", "COALESCE(`left.a`::BIGINT, 1)"},
		}},
		"join is copied": {"counted", editedComparison, [][2]string{{"operators:\n", readerByTime}, {" > ", " < "}}},
	} {
		t.Run(name, func(t *testing.T) {
			rows := func(file string, applies bool) []string {
				job := startRuleGraph(t, offline.Options{Graph: load(t, "job.yaml", file).Graph, Subtasks: 2})
				job.pairRounds(1, 0, 9)
				if applies != (job.Shortcuts() != nil) {
					t.Errorf("the job has the shortcuts %q", job.Shortcuts())
				}
				for i, edit := range c.edits {
					file = strings.Replace(file, edit[0], edit[1], 1)
					if err := job.edit(load(t, "job.yaml", file).Graph); err != nil {
						t.Fatalf("edit %d, with shortcuts %t: %v", i, applies, err)
					}
					job.commit(nil)
					job.pairRounds(1, 9+3*i, 12+3*i)
				}
				return job.finish()
			}
			file := strings.NewReplacer("$TOPIC", c.topic, "^", "`").Replace(editedSources + c.operators)
			want := rows(file+"optimizer: {rules: false}\n", false)
			wantRuleRows(t, rows(file+"optimizer: {sql_rules: 1}\n", true), want)
		})
	}
}

// Only a pipeline file can read a column of a lookup key as a type that its value lacks.
func TestAForwardedRecordThatFailsGoesToOnError(t *testing.T) {
	file := strings.NewReplacer(
		"$TOPIC", "appended", "^", "`", "topic: s,", "topic: s, on_error: dead_letter, dead_letter: letters,",
		"{a: sql", "{e: string(e), a: sql", "{b: right.b}", "{b: right.b, e: left.e}", "from: z", "from: u",
		", table: true, order: arrival", "", "from: out", "from: counts",
		"  z: {topic: z, format: json}\n", "", ", time: {from: id, disorder: 1s, order: on_demand}", "",
	).Replace(editedSources + editedLookup)
	file += "  counts: {from: out, key: e, aggregate: {n: count()}, table: true}\noptimizer: {sql_rules: 1}\n"
	job := startRuleGraph(t, offline.Options{Graph: load(t, "job.yaml", file).Graph})
	_, err := job.AppendHeld("u", record.Record{Key: []byte(`{"id":1}`), Value: []byte(`{"id":1,"m":7}`)})
	must(t, err)
	job.put("s", 1, `"m":1,"e":"text"`)
	job.put("s", 2, `"m":1,"e":7`)
	job.commit(nil)

	must(t, job.edit(load(t, "job.yaml", strings.Replace(file, "left.a", "left.e", 1)).Graph))
	job.commit(nil)
	if n := len(job.Output("letters")); n != 1 {
		t.Errorf("%d records have failed before the table is loaded, want one; the shortcuts are %q", n, job.Shortcuts())
	}
	job.Deliver("u", 0)
	job.finish()
	wantCompacted(t, job.Job, "appended", map[string]string{"7": `{"n":1}`})
}
