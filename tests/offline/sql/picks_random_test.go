package sql

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const pickTables = `SET 'pipeline.name' = 'shop';
CREATE TABLE events (id INT, k INT, n INT, s STRING) WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'json');
CREATE TABLE changing (id INT PRIMARY KEY, k INT, n INT, s STRING)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'in', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE in_topic WITH ('topic' = 'rows') LIKE changing;
CREATE VIEW in_view AS SELECT s, n, k, id FROM in_topic WHERE id >= 0;
CREATE TABLE keyless (id INT, k INT, n INT, s STRING)` + inDatabase + `
CREATE TABLE keyed (s STRING, n INT, k INT, id INT PRIMARY KEY)` + inDatabase + `
CREATE TABLE cached WITH ('lookup.cache.max-rows' = '20') LIKE keyed;
`

// pickCase is the left side and the table of a life. keys are the equalities that its lookups may use.
type pickCase struct {
	from, table string
	keys        []pickTest
}

func pickCases() []pickCase {
	anyKey := append(slices.Clone(pickKeys), pickTests[0]) // the last one makes a broadcast
	return []pickCase{
		{"events", "in_topic", anyKey}, {"events", "keyed", pickKeys}, {"events", "in_view", anyKey},
		{"events", "keyless", pickKeys}, {"events", "in_topic", pickKeys[:3]}, {"events", "cached", pickKeys},
		{"changing", "keyed", pickKeys}, {"changing", "in_topic", pickKeys[3:]},
	}
}

// pickLife is a job whose table, events and query change at random.
type pickLife struct {
	pickCase
	t      *testing.T
	random *rand.Rand
	job    *offline.Job
	query  pickQuery
	rules  string
	rows   map[int]pickRow
	// want has the result of each event by its id, and clock counts the records.
	want  map[int]string
	clock int
}

// TestPickedRowsAgreeWithALoop through crashes, rescaling, changes of the table and edits of the query.
func TestPickedRowsAgreeWithALoop(t *testing.T) {
	cases := pickCases()
	for seed := range testrun.Seeds(t, 8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			l := &pickLife{pickCase: cases[int(seed)%len(cases)], t: t, random: random, want: map[int]string{}}
			l.rules, l.rows = spellOut(random, "[||"+prunesJoins+"|"+rulesOff+"]"), map[int]pickRow{}
			for range 1 + random.IntN(3) {
				l.query = append(l.query, drawPickLookup(random, random.IntN(pickForms+2)%pickForms, l.keys))
			}
			l.live()
		})
	}
}

func (l *pickLife) live() {
	job, err := offline.Start(l.options())
	must(l.t, err)
	defer job.Close()
	l.job = job

	for round := range 4 {
		l.changeTable()
		// An edit of a lookup for rows that change also applies to the stored rows; see TestEditsOfAPick.
		if round > 0 && l.from == "events" {
			l.edit()
		}
		l.t.Log(l.rules, l.query.sql(l.from, l.table))
		// As with any lookup in a topic, reading a further column of the stream needs consent, because
		// records might wait in the lookup. None does here, so the results must still be right.
		edited := l.options()
		edited.AcceptNulls = true
		must(l.t, job.Restart(edited))
		must(l.t, job.Commit(l.t.Context()))

		l.sendEvents()
		must(l.t, job.Commit(l.t.Context()))
		l.check()
	}
}

func (l *pickLife) options() offline.Options {
	sink := "WITH ('connector' = 'kafka', 'format' = 'json'"
	if l.from == "changing" {
		sink = "(PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'upsert-kafka', 'key.format' = 'json', " +
			"'value.format' = 'json'"
	}
	script := l.rules + pickTables + "CREATE TABLE o " + sink + ", 'topic' = 'out') AS " + l.query.sql(l.from, l.table)

	var rows []byte
	for _, row := range l.rows { // the order of a map stands for that of a database
		rows = append(rows, row.json()...)
	}
	o := withStandIn(l.t, script, rows)
	o.Random, o.Subtasks, o.Groups, o.Unaligned = l.random, 1+l.random.IntN(3), 12, l.random.IntN(2) == 0
	return o
}

// withStandIn compiles a script in which rows replace each table of a database.
func withStandIn(t *testing.T, script string, rows []byte) offline.Options {
	t.Helper()
	c, err := config.Parse("job.sql", []byte(script), nil)
	must(t, err)
	for _, l := range offline.Lookups(&c.Spec) {
		l.StandIn(rows)
	}

	graph, faults := topology.Compile(c.Spec)
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	return offline.Options{Graph: graph, Start: versionsClock}
}

func (l *pickLife) write(topic string, id int, value []byte) {
	l.clock++
	r := record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: value, Timestamp: int64(l.clock)}
	_, err := l.job.Append(topic, r)
	must(l.t, err)
}

func (l *pickLife) changeTable() {
	for range 12 {
		id, value := l.random.IntN(14), []byte(nil)
		delete(l.rows, id)
		if l.random.IntN(5) > 0 {
			l.rows[id] = drawPickRow(l.random, id)
			value = l.rows[id].json()
		}
		if l.table == "in_topic" || l.table == "in_view" {
			l.write("rows", id, value)
		}
	}
}

// edit draws one lookup again. It keeps the form, which decides the type of its column.
func (l *pickLife) edit() {
	i := l.random.IntN(len(l.query))
	l.query[i] = drawPickLookup(l.random, l.query[i].form, l.keys)
}

func (l *pickLife) sendEvents() {
	for n := range 30 {
		id := l.clock
		if l.from == "changing" {
			id = l.random.IntN(10)
			l.write("in", id, nil) // a row that stays the same would not be looked up again
			must(l.t, l.job.Commit(l.t.Context()))
		}
		e := drawPickRow(l.random, id)
		l.write("in", id, e.json())
		l.want[id] = l.query.result(e, l.rows)
		must(l.t, l.job.Step(l.t.Context(), l.random.IntN(3)))

		switch n {
		case 10:
			must(l.t, l.job.Checkpoint(l.t.Context()))
		case 13, 25:
			must(l.t, l.job.Restart(l.options()))
		}
	}
}

func (l *pickLife) check() {
	results := map[string]string{}
	for i, r := range l.job.Output("out") {
		if l.from == "changing" {
			results[string(r.Key)] = string(r.Value)
		} else {
			results[fmt.Sprint(i)] = string(r.Value)
		}
	}

	present := func(all []string) []string { return slices.DeleteFunc(all, func(s string) bool { return s == "" }) }
	got, want := present(slices.Sorted(maps.Values(results))), present(slices.Sorted(maps.Values(l.want)))
	if !slices.Equal(got, want) {
		l.t.Fatalf("with the rows %v, the results are\n%v, want\n%v", l.rows, got, want)
	}
}
