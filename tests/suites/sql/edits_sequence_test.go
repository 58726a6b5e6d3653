package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/app/offline"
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

func TestSortedUpsertsGainAColumnButLoseNoValue(t *testing.T) {
	script := func(columns, values string) string {
		return byKafkaTime + pairStatements("CREATE TABLE o (p INT PRIMARY KEY, "+columns+") "+upserts+"'o');"+
			"INSERT INTO o SELECT k, "+values+" FROM s")
	}
	job := startRuleJob(t, script("a INT", "m"), offline.Options{})
	job.put("s", 1, `"k":1,"m":2`)
	job.commit(nil)

	if err := job.edit(load(t, "job.sql", script("b INT", "m")).Graph); !strings.Contains(fmt.Sprint(err), "nulls") {
		t.Errorf("a renamed column gives %v", err)
	}
	must(t, job.edit(load(t, "job.sql", script("b INT, a INT", "id, m")).Graph))
	job.finish()
	wantCompacted(t, job.Job, "o", map[string]string{`{"p":1}`: `{"p":1,"b":null,"a":2}`})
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
