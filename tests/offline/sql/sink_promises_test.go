package sql

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// tripleScript takes a PRIMARY KEY and what follows FROM.
const tripleScript = cdcSettings + `
CREATE TABLE t (a BIGINT PRIMARY KEY, b BIGINT, c BIGINT) WITH ('topic' = 't', ` + cdcUpserts + `);
CREATE TABLE o (a BIGINT, b BIGINT, c BIGINT, PRIMARY KEY (%s)) WITH ('topic' = 'o', ` + cdcUpserts + `);
INSERT INTO o SELECT a, b, c FROM %s;`

// sinkRun is a job that writes a query over the table t to the topic o.
type sinkRun struct {
	*offline.Job
	t      *testing.T
	random *rand.Rand
	query  truthQuery
	key    string
	// history has the rows of t after each number of records, the latest row last.
	history [][]triple
}

func eachSeed(t *testing.T, seeds uint64, test func(*testing.T, *rand.Rand)) {
	for seed := range testrun.Seeds(t, seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { test(t, rand.New(rand.NewPCG(seed, 4))) })
	}
}

func newSinkRun(t *testing.T, random *rand.Rand, levels int) *sinkRun {
	keys := []string{"a", "a", "b", "c", "b, a", "a, c", "c, b, a"}
	return &sinkRun{
		t: t, random: random, history: [][]triple{nil},
		query: randomQueryOver(random, levels, "t"), key: keys[random.IntN(len(keys))],
	}
}

func (s *sinkRun) script(settings string) offline.Options {
	s.t.Logf("the key is (%s) for %s", s.key, s.query.text)
	return load(s.t, "job.sql", settings+fmt.Sprintf(tripleScript, s.key, s.query.text))
}

func (s *sinkRun) start(o offline.Options) {
	o.Random, o.Subtasks = s.random, 1+s.random.IntN(3)
	o.Partitions, o.Groups = topology.Partitions{"o": 1 + s.random.IntN(4)}, 12

	var err error
	s.Job, err = offline.Start(o)
	must(s.t, err)
}

func (s *sinkRun) table() []triple { return s.history[len(s.history)-1] }

// change inserts, updates or deletes a row. Neighboring changes share their timestamp.
func (s *sinkRun) change() {
	row := triple{s.random.IntN(5), s.random.IntN(3), s.random.IntN(4)}
	r := record.Record{Key: []byte(row.object("a")), Timestamp: int64(1 + len(s.history)/4)}

	rows := slices.DeleteFunc(slices.Clone(s.table()), func(old triple) bool { return old[0] == row[0] })
	if s.random.IntN(4) > 0 && !slices.Contains(s.table(), row) {
		rows, r.Value = append(rows, row), []byte(row.object(allColumns))
	}
	s.history = append(s.history, rows)

	_, err := s.Append("t", r)
	must(s.t, err)
}

// wantAnswer checks that the topic has exactly the keys of the result, each with one of its rows. It
// reports whether a key has different rows.
func (s *sinkRun) wantAnswer(table []triple) (shared bool) {
	s.t.Helper()
	want := map[string][]string{}
	for _, r := range s.query.rows(map[string][]triple{"t": table}) {
		key, value := r.object(s.key), r.object(allColumns)
		want[key] = append(want[key], value)
		shared = shared || want[key][0] != value
	}

	if got := compactedTopic(s.Job, "o"); !maps.EqualFunc(want, got, slices.Contains) {
		s.t.Fatalf("for the table %v, the topic has\n%v, want\n%v", table, got, want)
	}
	return shared
}

func TestASinkTakesAnyPrimaryKey(t *testing.T) {
	eachSeed(t, 80, func(t *testing.T, random *rand.Rand) {
		s := newSinkRun(t, random, 1+random.IntN(5))
		o := s.script([]string{"", miniBatch}[random.IntN(2)])
		o.Unaligned = random.IntN(2) == 0
		s.start(o)

		for range 4 {
			for range 8 {
				s.change()
				disturb(t, s.Job, random)
			}
			must(t, s.Commit(t.Context()))
			s.wantAnswer(s.table())
		}
	})
}

func TestOnlyASharedKeyGetsANotice(t *testing.T) {
	eachSeed(t, 40, func(t *testing.T, random *rand.Rand) {
		s := newSinkRun(t, random, 1+random.IntN(3))
		s.start(s.script(""))
		for range 20 {
			s.change()
		}
		must(t, s.Commit(t.Context()))
		must(t, s.Checkpoint(t.Context()))

		noticed := false
		for subtask := range s.Options().Subtasks {
			for _, n := range s.Stats(subtask).Notices.Read() {
				noticed = noticed || n.Cause == notice.KeyShared
			}
		}
		if shared := s.wantAnswer(s.table()); noticed != shared {
			t.Errorf("key_shared: got %t, want %t", noticed, shared)
		}
	})
}

func TestTheLatestRemainingRowWins(t *testing.T) {
	const pipeline = `{version: 1, job: j, sources: {t: {topic: t, format: json, table: true}},
		sinks: {o: {from: t, topic: o, key: '{b: b}'}}}`

	eachSeed(t, 12, func(t *testing.T, random *rand.Rand) {
		s := newSinkRun(t, random, 0)
		s.key = "b"
		s.start([]offline.Options{s.script(""), load(t, "job.yaml", pipeline)}[random.IntN(2)])

		for range 10 {
			for range 5 {
				s.change()
				disturb(t, s.Job, random)
			}
			must(t, s.Commit(t.Context()))

			want := map[string]string{}
			for _, r := range s.table() {
				want[r.object("b")] = r.object(allColumns)
			}
			wantCompacted(t, s.Job, "o", want)
		}
	})
}

func TestEachTransactionHasTheNetChangesToACorrectAnswer(t *testing.T) {
	eachSeed(t, 80, func(t *testing.T, random *rand.Rand) {
		s := newSinkRun(t, random, 1+random.IntN(5))
		s.start(s.script(miniBatch))
		must(t, s.Commit(t.Context()))

		for range 12 {
			before, written := compactedTopic(s.Job, "o"), len(s.Output("o"))
			s.Trigger() // at most this checkpoint completes before the next comparison
			for range random.IntN(6) {
				s.change()
				must(t, s.Step(t.Context(), random.IntN(40)))
			}
			if random.IntN(5) == 0 {
				must(t, s.Restart(s.Options()))
			}

			saved, err := s.Save()
			must(t, err)
			s.wantAnswer(s.history[saved.Positions[0].Offset])
			wantNetChanges(t, before, s.Output("o")[written:])
		}

		must(t, s.Commit(t.Context()))
		s.wantAnswer(s.table())
	})
}

func wantNetChanges(t *testing.T, before map[string]string, transaction []record.Record) {
	t.Helper()
	seen := map[string]bool{}
	for _, r := range transaction {
		key := string(r.Key)
		if seen[key] || before[key] == string(r.Value) {
			t.Fatalf("the transaction writes %s twice, or leaves it %q", key, before[key])
		}
		seen[key] = true
	}
}

// An edit rewrites the topic while the table changes. It may also turn net changes on or off.
func TestAnEditLeavesNoFormerRowInASink(t *testing.T) {
	eachSeed(t, 30, func(t *testing.T, random *rand.Rand) {
		s := newSinkRun(t, random, 0)
		settings := []string{"", miniBatch, miniBatch}
		s.start(s.script(settings[random.IntN(3)]))
		for range 10 {
			s.change()
		}
		must(t, s.Commit(t.Context()))

		s.query = filterStep.over(s.query, s.query)
		s.query.text = "t WHERE c <> 1" // without the subquery
		edited := s.Options()
		edited.Graph = s.script(settings[random.IntN(3)]).Graph
		must(t, s.Restart(edited))
		for range 4 {
			s.change()
		}
		must(t, s.Commit(t.Context()))
		s.wantAnswer(s.table())
	})
}

// eventsScript takes the joins of e.
const eventsScript = cdcSettings + `
CREATE TABLE e (id INT, customer INT, n INT) WITH ('topic' = 'e', 'connector' = 'kafka', 'format' = 'json');
CREATE TABLE c (id INT PRIMARY KEY, v INT) WITH ('topic' = 'c', ` + cdcUpserts + `);
CREATE TABLE o (id INT PRIMARY KEY, n INT, v INT) WITH ('topic' = 'o', ` + cdcResults + `);
INSERT INTO o SELECT e.id, n, COALESCE(c.v, 0) FROM e %s;`

const withCustomer = "LEFT JOIN c ON e.customer = c.id"

func TestAJoinKeepsTheLatestRowOfItsStream(t *testing.T) {
	eachSeed(t, 16, func(t *testing.T, random *rand.Rand) {
		s := &sinkRun{t: t, random: random}
		joins := []string{withCustomer, withCustomer + " LEFT JOIN c d ON e.id = d.v"}[random.IntN(2)]
		s.start(load(t, "job.sql", fmt.Sprintf(eventsScript, joins)))

		events, customers := map[int][2]int{}, map[int]int{}
		for n := range 40 {
			id, customer := random.IntN(4), random.IntN(3)
			topic, r := "e", record.Record{Timestamp: int64(1 + n)}
			if random.IntN(3) > 0 {
				events[id] = [2]int{customer, n}
				r.Value = fmt.Appendf(nil, `{"id":%d,"customer":%d,"n":%d}`, id, customer, n)
			} else {
				customers[customer] = id
				topic, r.Timestamp = "c", random.Int64N(100)
				r.Key, r.Value = fmt.Appendf(nil, `{"id":%d}`, customer), fmt.Appendf(nil, `{"id":%d,"v":%d}`, customer, id)
			}

			_, err := s.Append(topic, r)
			must(t, err)
			disturb(t, s.Job, random)
		}
		must(t, s.Commit(t.Context()))

		want := map[string]string{}
		for id, e := range events {
			want[fmt.Sprintf(`{"id":%d}`, id)] = fmt.Sprintf(`{"n":%d,"v":%d}`, e[1], customers[e[0]])
		}
		wantCompacted(t, s.Job, "o", want)
	})
}

// Without latest, the operator is that of release 23b9540, which does not maintain the index.
func TestLatestContinuesFromTheStateOfATop(t *testing.T) {
	const pipeline = `{version: 1, job: j, sources: {t: {topic: t, format: json, table: true}},
		operators: {k: {from: t, key: '{b: b}', top: {n: 1, by: ["1"]%s}}, row: {from: k, map: 'top[0]'}},
		sinks: {o: {from: row, topic: o}}}`
	versions := []offline.Options{
		load(t, "job.yaml", fmt.Sprintf(pipeline, "")), load(t, "job.yaml", fmt.Sprintf(pipeline, ", latest: true")),
	}
	if was, is := versions[0].Graph.Blueprint().Text(), versions[1].Graph.Blueprint().Text(); was != is {
		t.Fatalf("the blueprint was\n%s\nand is\n%s", was, is)
	}

	eachSeed(t, 10, func(t *testing.T, random *rand.Rand) {
		s := newSinkRun(t, random, 0)
		s.key = "b"
		s.start(versions[0])

		// The release does not notice each deletion of a row that latest has chosen among several.
		for _, phase := range []struct{ version, unchecked, checked int }{{0, 0, 8}, {1, 0, 8}, {0, 8, 0}, {1, 30, 8}} {
			o := s.Options()
			o.Graph = versions[phase.version].Graph
			must(t, s.Restart(o))

			for range phase.unchecked {
				s.change()
			}
			must(t, s.Commit(t.Context()))
			for range phase.checked {
				s.change()
				must(t, s.Commit(t.Context()))
				s.wantAnswer(s.table())
			}
		}
	})
}

// sumsByGroup writes the sum of each k under the key k / 10.
const sumsByGroup = `SET 'pipeline.name' = 'j'; SET 'table.exec.state.ttl' = '10 s';
CREATE TABLE e (k INT, n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
WITH ('topic' = 'e', 'connector' = 'kafka', 'format' = 'json');
CREATE TABLE o (g INT PRIMARY KEY, n INT) WITH ('topic' = 'o', ` + cdcResults + `);
INSERT INTO o SELECT k / 10, SUM(n) FROM e GROUP BY k HAVING SUM(n) > 0;`

// startSums returns a job of sumsByGroup, and a function that commits one event.
func startSums(t *testing.T, script string) (*offline.Job, func(second int64, k, n int)) {
	o := load(t, "job.sql", script)
	o.Start = time.Unix(0, 0)
	job, err := offline.Start(o)
	must(t, err)

	return job, func(second int64, k, n int) {
		job.SetClock(time.Unix(second, 0))
		value := fmt.Appendf(nil, `{"k":%d,"n":%d,"ts":%d}`, k, n, 1000*second)
		_, err := job.Append("e", record.Record{Value: value, Timestamp: 1000 * second})
		must(t, err)
		must(t, job.Commit(t.Context()))
	}
}

func TestAFinalRowOutlastsTheOtherRowsOfItsKey(t *testing.T) {
	for _, settings := range []string{"", miniBatch, miniBatch + "SET 'weir.order' = 'time';"} {
		job, event := startSums(t, settings+sumsByGroup)
		event(1, 1, 5)
		for second := int64(2); second < 60; second += 3 { // the row of 1 becomes final
			event(second, 2, 1)
		}
		event(60, 2, -100)
		event(61, 2, 0)

		wantCompacted(t, job, "o", map[string]string{`{"g":0}`: `{"n":5}`})
		isRow := func(e verb.Entry) bool { return e.Table == "rows" }
		for _, step := range []string{"o-by-key-last", "o-by-key-last.rows"} {
			if job.Options().Graph.Blueprint().Operator(step) == nil || slices.ContainsFunc(job.State()[step], isRow) {
				t.Errorf("with %q, %s is missing or still has rows", settings, step)
			}
		}
	}
}
