package sql

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology"
)

func TestTheMedianIsTheMiddleOfASortedList(t *testing.T) {
	const middle = "(ARRAY_AGG(x ORDER BY x)[(COUNT(x) + 1) / 2] + ARRAY_AGG(x ORDER BY x)[COUNT(x) / 2 + 1]) / 2.0"
	const views = `CREATE VIEW p AS SELECT payer, amount / 1000 - 5 x, ts FROM payments;
		CREATE VIEW a AS SELECT owner, balance / 1000 - 5 x FROM accounts;`
	for i, text := range []string{
		"SELECT payer, %s FROM p GROUP BY payer",
		"SELECT owner / 4, %s FROM a GROUP BY owner / 4",
		`SELECT toMillis(window_end), %s FROM HOP(TABLE p, DESCRIPTOR(ts), INTERVAL '10' SECOND, INTERVAL '40' SECOND)
		 GROUP BY window_start, window_end`,
	} {
		b := newBank(t, uint64(i))
		b.start(bankScript(views + fmt.Sprintf(text, "PERCENTILE(x, 0.5)::DECIMAL(9,2)")))
		b.feedWithCrashes()
		b.expectRowsOf(bankScript(views + fmt.Sprintf(text, middle)))
	}
}

func TestStoredPercentilesTimesAndBytesContinue(t *testing.T) {
	const script = `SET pipeline.name=types;
CREATE TABLE s (id INT, b BYTES, t TIME, x DOUBLE) WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'json');
CREATE TABLE o (b BYTES, t TIME, p DOUBLE, PRIMARY KEY (b, t)) ` + upserts + `'out');
INSERT INTO o SELECT b, t, PERCENTILE(p, 0.5)
FROM (SELECT b, MAX(t) t, PERCENTILE(x, 0.5) p FROM s GROUP BY b, id) GROUP BY b, t`
	options := load(t, "job.sql", script)
	options.Groups = 2
	job, err := offline.Start(options)
	must(t, err)
	must(t, send(t, job, "in", "k", `{"id":1,"b":"/w==","t":"08:00:00","x":1}`))
	must(t, send(t, job, "in", "k", `{"id":2,"b":"/w==","t":"08:00:00","x":10}`))

	must(t, job.Restore(storedCheckpoint(t, "testdata/percentile-1.json", job), options))
	must(t, send(t, job, "in", "k", `{"id":1,"b":"/w==","t":"07:00:00","x":2}`))
	got := slices.Collect(maps.Values(compactedTopic(job, "out")))
	if want := []string{`{"b":"/w==","t":"08:00:00","p":5.75}`}; !slices.Equal(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

// medianOfAmounts starts a job, and gives it 5,001 different amounts, whose median it returns.
func medianOfAmounts(t *testing.T, from, text string) (_ ruleJob, median int) {
	job := startRuleJob(t, pairScript(text), offline.Options{})
	amounts := rand.New(rand.NewPCG(1, 0)).Perm(5001)
	for id, n := range amounts {
		job.put(from, id, fmt.Sprintf(`"k":1,"n":%d`, 1_000_001+1237*n))
	}
	job.commit(nil)
	return job, 1_000_001 + 1237*2500
}

func TestTheMedianOfManyValuesIsExact(t *testing.T) {
	testrun.Slow(t)
	for _, from := range []string{"s", "u"} {
		for _, call := range []string{"MEDIAN(n)", "PERCENTILE(n, 0.5)", "PERCENTILE(n, ARRAY[0.1, 0.5])[2]"} {
			job, median := medianOfAmounts(t, from, "SELECT k p, CAST("+call+" AS BIGINT) q FROM "+from+" GROUP BY k")
			wantRuleRows(t, job.finish(), []string{fmt.Sprintf(`{"p":1,"q":%d,"n":1}`, median)})
		}
	}
}

func TestTheApproximateMedianHasItsOwnState(t *testing.T) {
	const approximate, exact = "CAST(APPROX_PERCENTILE(n, 0.5) AS BIGINT)", "CAST(MEDIAN(n) AS BIGINT)"
	for _, text := range []string{
		"SELECT " + approximate + " p, " + exact + " q FROM s GROUP BY k",
		"SELECT p, q FROM (SELECT k, " + approximate + " p FROM s GROUP BY k) a " +
			"JOIN (SELECT k, " + exact + " q FROM s GROUP BY k) b ON a.k = b.k",
	} {
		job, median := medianOfAmounts(t, "s", text)
		var row struct{ P, Q int }
		must(t, json.Unmarshal([]byte(job.finish()[0]), &row))
		if row.Q != median || row.P >= median || row.P < median*99/100 {
			t.Errorf("%s: got %+v, and the median is %d", text, row, median)
		}
	}
}

// APPROX_PERCENTILE stores what MEDIAN did up to plan version 5. The steps after it have state too.
func TestARoundedMedianContinuesOnlyAsAnApproximateOne(t *testing.T) {
	const text = "SELECT k p, CAST(%s AS BIGINT) q FROM s GROUP BY k"
	graphOf := func(call string) *topology.Graph {
		return load(t, "job.sql", pairScript(fmt.Sprintf(text, call))).Graph
	}
	const approximate = "APPROX_PERCENTILE(n, 0.5)"

	rounded, _ := medianOfAmounts(t, "s", fmt.Sprintf(text, approximate))
	if err := rounded.edit(graphOf("MEDIAN(n)")); !strings.Contains(fmt.Sprint(err), "write APPROX_PERCENTILE(x, 0.5)") {
		t.Fatalf("got %v, want a refusal of the rounded group", err)
	}
	must(t, rounded.edit(graphOf(approximate)))

	exact, _ := medianOfAmounts(t, "s", fmt.Sprintf(text, "MEDIAN(n)"))
	must(t, exact.edit(graphOf(approximate)))
	for _, job := range []ruleJob{rounded, exact} {
		job.put("s", 0, `"k":1,"n":5`)
	}
	wantRuleRows(t, exact.finish(), rounded.finish())
}
