package sql

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// nettingOf lists the steps of a job that hold rows, and then the reasons for which sinks lack them.
func nettingOf(t *testing.T, o offline.Options) string {
	job, err := offline.Start(o)
	must(t, err)

	var words []string
	for _, s := range job.Plan().Steps {
		if s.Role == topology.RoleBatch || s.Role == topology.RoleNet {
			words = append(words, string(s.Role))
		}
	}
	if slices.ContainsFunc(job.Plan().Outputs, func(o topology.Output) bool { return o.NetsAtOutput }) {
		words = append(words, "output")
	}
	for _, e := range topology.TransientRows(o.Graph) {
		words = append(words, e.Kind)
	}
	return strings.Join(words, " ")
}

func TestWhichQueriesGetNetChanges(t *testing.T) {
	table, other, s := truthInput("t"), truthInput("u"), truthInput("s")
	sums, legs := groupStep.over(s, s), legsStep.over(s, s)
	for _, c := range []struct {
		ttl, key string
		query    truthQuery
		want     string
	}{
		{"0", "a", table, ""},
		{"0", "b, a", table, ""},
		{"0", "a", sums, ""},
		{"1 d", "a", sums, ""},
		{"0", "a", havingStep.over(s, s), ""},
		{"0", "a", rankStep.over(s, s), ""},
		{"0", "a", legs, ""},
		{"0", "a", enrichStep.over(table, other), ""},
		{"0", "a", enrichStep.over(table, table), "net"},
		{"0", "b", table, ""},
		{"0", "a", unionStep.over(table, other), ""},
		{"0", "a", unionStep.over(table, table), "net"},
		{"0", "a", groupStep.over(unionStep.over(table, other), s), "net"},
		{"0", "b", sums, "net"},
		{"0", "a", groupStep.over(table, s), "net"},
		{"0", "a", groupStep.over(legs, s), "batch net"},
		{"1 d", "a", groupStep.over(legs, s), "net"},
		{"0", "a", groupStep.over(sums, s), "batch net"},
		{"1 d", "a", groupStep.over(sums, s), "net"},
		{"0", "a", rankStep.over(sums, s), "batch net"},
	} {
		if got := nettingOf(t, load(t, "job.sql", fmt.Sprintf(truthScript, c.ttl, c.key, c.query.text))); got != c.want {
			t.Errorf("%s with the key (%s) and the TTL %s: got %q, want %q", c.query.text, c.key, c.ttl, got, c.want)
		}
	}
}

func TestTheWinnersOfWindowsDoNotReplaceEachOther(t *testing.T) {
	const script = cdcSettings + `
		CREATE TABLE e (k INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
		WITH ('topic' = 'e', 'connector' = 'kafka', 'format' = 'json');
		CREATE TABLE o (w TIMESTAMP(3) %s, k INT, n BIGINT) WITH ('topic' = 'o', %s);
		INSERT INTO o SELECT window_end, k, COUNT(*) AS n FROM TUMBLE(e, ts, INTERVAL '1' HOUR)
		GROUP BY k, window_start, window_end QUALIFY ROW_NUMBER() OVER (PARTITION BY window_end ORDER BY n DESC) = 1`

	sinks := map[string]string{"PRIMARY KEY": cdcUpserts, "": "'connector' = 'kafka', 'format' = 'json'"}
	for key, options := range sinks {
		if got := nettingOf(t, load(t, "job.sql", fmt.Sprintf(script, key, options))); got != "" {
			t.Errorf("with %s: got %q", options, got)
		}
	}
}

const sumsOfLegs = `{version: 1, job: j, sources: {s: {topic: s, format: json}},
	operators: {legs: {from: s, flat_map: legs}, sums: {from: legs, key: k, aggregate: {n: sum(n)}, table: true}},
	sinks: {o: {from: sums, topic: o}}}`

func TestWhichSinksGetNetChanges(t *testing.T) {
	for want, edit := range map[string][]string{
		"batch net":        {"job: j", "job: j, optimizer: {rules: false}"},
		"net every_update": {"sinks: {", "sinks: {p: {from: sums, topic: p, emit: every_update}, "},
		"at_least_once":    {"job: j", "job: j, checkpoint: {guarantee: at_least_once}"},
		"appends":          {", table: true", ""},
		"shared_topic":     {"sinks: {", "sinks: {p: {from: s, topic: o}, "},
		"output":           {"topic: o", `topic_from: '"o"', topics: [o]`},
		"postgres":         {"topic: o", "topic: o, postgres: {url: 'postgres://localhost/db', table: sums, key: [k]}"},
		"read_back":        {"sources: {", "sources: {r: {topic: o}, ", "sinks: {", "sinks: {p: {from: r, topic: p}, "},
	} {
		if got := nettingOf(t, load(t, "job.yaml", strings.NewReplacer(edit...).Replace(sumsOfLegs))); got != want {
			t.Errorf("with %q: got %q, want %q", edit, got, want)
		}
	}
}

// The releases have the plan of EveryUpdate, and their revisions are digests of the basic plan.
func TestDefaultNetChangesAreNoEdit(t *testing.T) {
	eachSeed(t, 20, func(t *testing.T, random *rand.Rand) {
		r := startRandomTruthRun(t, random)
		o := r.Options()
		describe := func(g *topology.Graph) []any {
			plan, err := topology.NewBasicPlan(g, o.Partitions, 1, 0)
			must(t, err)
			return []any{plan.Describe(), g.Blueprint().Text()}
		}
		if was, is := describe(topology.WithEveryUpdate(o.Graph)), describe(o.Graph); !reflect.DeepEqual(was, is) {
			t.Fatalf("the plan was\n%v\nand is\n%v", was, is)
		}

		for round := range 4 {
			o.EveryUpdate = round%2 == 0
			must(t, r.Restart(o))
			if untrue := r.round(0); !o.EveryUpdate {
				wantOnlyTrueRecords(t, untrue)
			}
		}
	})
}

func TestDefaultNetChangesDeleteAnExpiredRowWhoseKeyReturns(t *testing.T) {
	s := truthInput("s")
	r := startTruthRun(t, rand.New(rand.NewPCG(1, 0)), "1 h", "a", havingStep.over(legsStep.over(s, s), s))
	for range 21 {
		r.send(r.logs[0], triple{}, false)
	}
	wantOnlyTrueRecords(t, r.endRound())

	r.SetClock(r.Now().Add(24 * time.Hour))
	r.send(r.logs[0], triple{0, 0, 50}, false) // the new sum is 51, and then 1
	r.commit()
	wantCompacted(t, r.Job, "o", nil)
}

func TestTheErrorOfAMergedRowBlamesTheFirstFailure(t *testing.T) {
	const query = "(SELECT b AS a, COUNT(*) AS b, 1 / MIN(e) AS c FROM s CROSS JOIN UNNEST(ARRAY[c]) AS w (e) GROUP BY b)"
	job, err := offline.Start(load(t, "job.sql", fmt.Sprintf(truthScript, "0", "a", query)))
	must(t, err)
	for c := range 2 {
		_, err := job.Append("s", record.Record{Value: []byte(triple{0, 0, c}.object(allColumns))})
		must(t, err)
	}

	err = job.Commit(t.Context())
	if cause, ok := errors.AsType[*task.RecordError](err); !ok || cause.Source != "s" || cause.Offset != 0 {
		t.Errorf("got %v, want an error that names the first record", err)
	}
}

// The keys exceed the memory of the batch and of the sink.
func TestABatchPassesOnWhatDoesNotFit(t *testing.T) {
	job, err := offline.Start(load(t, "job.yaml", sumsOfLegs))
	must(t, err)

	const keys = 3000
	for i := range 2 * keys {
		value := fmt.Appendf(nil, `{"legs":[{"k":"%02000[1]d","n":3},{"k":"%02000[1]d","n":-2}]}`, i%keys)
		_, err := job.Append("s", record.Record{Value: value})
		must(t, err)
	}
	must(t, job.Commit(t.Context()))

	if records, rows := len(job.Output("o")), len(compactedTopic(job, "o")); records != keys || rows != keys {
		t.Errorf("%d records give %d rows, want %d of each", records, rows, keys)
	}
	for _, r := range job.Output("o") {
		if string(r.Value) != `{"n":2}` {
			t.Fatalf("a sum is %s, want 2", r.Value)
		}
	}
}

func TestRowsUnderAnotherKeyWereTrue(t *testing.T) {
	table, other := truthInput("t"), truthInput("u")
	queries := []truthQuery{table, unionStep.over(table, other)}
	eachSeed(t, 24, func(t *testing.T, random *rand.Rand) {
		r := startTruthRun(t, random, "0", []string{"a", "b", "b, a"}[random.IntN(3)], queries[random.IntN(2)])
		o := r.Options()
		o.Unaligned = random.IntN(2) == 0
		for round := range 2 * truthRounds {
			o.NetsCopies = round == 0
			must(t, r.Restart(o))
			wantOnlyTrueRecords(t, r.round(0))
		}
	})
}

func TestWhichSinksBeginToNet(t *testing.T) {
	everyUpdate := []string{"topic: o", "topic: o, emit: every_update"}
	withoutLegs := []string{"legs: {from: s, flat_map: legs}, ", "", "from: legs", "from: s"}
	for _, c := range []struct {
		version int
		before  []string
		want    string
	}{
		{topology.PlanVersion, nil, ""},
		{topology.PlanVersion, everyUpdate, "o"},
		{topology.PlanVersion, withoutLegs, "o"},
		{topology.PlanVersion, []string{"topic: o", "topic: p"}, ""},
		{2, nil, ""},
		{2, withoutLegs, "o"},
		{1, nil, "o"},
	} {
		o := load(t, "job.yaml", strings.NewReplacer(c.before...).Replace(sumsOfLegs))
		o.EveryUpdate = c.version < topology.PlanVersion // such a plan lists no netted topic
		job, err := offline.Start(o)
		must(t, err)

		const member = `"plan_version":`
		stored := strings.Replace(job.Plan().Blueprint().Text(),
			fmt.Sprint(member, topology.PlanVersion), fmt.Sprint(member, c.version), 1)
		got := topology.NewlyNetted(load(t, "job.yaml", sumsOfLegs).Graph, []byte(stored))
		if strings.Join(got, " ") != c.want {
			t.Errorf("after version %d with %q: got %q, want %q", c.version, c.before, got, c.want)
		}
	}
}

// The legs of each record add up to 1. The filter passes all rows, but could tell when a group expires.
func TestNoTotalBehindTTLsIsFalse(t *testing.T) {
	const total = `(SELECT 0 AS a, SUM(b) AS b, SUM(c) AS c FROM (SELECT k, COUNT(*) AS b, SUM(c) AS c FROM
		(SELECT a AS k, c + 1 AS c FROM s UNION ALL SELECT b, -c FROM s) GROUP BY k) %s)`
	if addUpBacklogs(t, fmt.Sprintf(total, "WHERE b < 1000"), 0) == 0 {
		t.Error("no backlog has split a change")
	}
	// No record of this query waits, so the backlog may last longer than an output would hold its rows.
	addUpBacklogs(t, fmt.Sprintf(total, ""), 10*time.Second)
}

// addUpBacklogs checks the totals of backlogs that span many TTLs, with a pause before each checkpoint.
// It returns the number of rows that have been held.
func addUpBacklogs(t *testing.T, total string, pause time.Duration) (held int64) {
	for seed := range uint64(6) {
		r := startTruthRun(t, rand.New(rand.NewPCG(seed, 4)), "1 h", "a", truthQuery{text: total})
		for i := range 100 {
			r.SetClock(r.Now().Add(10 * time.Minute))
			r.send(r.logs[i%len(r.logs)], triple{r.random.IntN(9), r.random.IntN(9), 1 + i}, false)
		}

		for range 40 {
			r.Wait(pause)
			must(t, r.Step(t.Context(), r.random.IntN(4)))
			must(t, r.Checkpoint(t.Context()))
			held += noticesOf(r.Job, notice.UnsettledHeld)
			disturb(t, r.Job, r.random)
		}
		r.commit()

		var row struct{ B, C int }
		for _, result := range r.Output("o") {
			must(t, json.Unmarshal(result.Value, &row))
			if row.B != 2*row.C {
				t.Errorf("seed %d commits %s", seed, result.Value)
			}
		}
		if row.C != 100 {
			t.Errorf("seed %d ends with %d of 100 records", seed, row.C)
		}
	}
	return held
}
