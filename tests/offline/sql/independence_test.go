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
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Adding or removing one query changes neither the results nor the delay of another. The reference
// for a query is a job that has only that query, one subtask, and no crashes.

const (
	sharedColumns = "id INT, k INT, n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '5' SECOND"
	sharedStream  = "(" + sharedColumns + ", pt AS PROCTIME()) WITH ('connector' = 'kafka', 'format' = 'json', "
	sharedTable   = "(" + sharedColumns + ", PRIMARY KEY (k) NOT ENFORCED) WITH (" + cdcUpserts + ", "

	sharedInputs = cdcSettings + `
CREATE TABLE live ` + sharedStream + `'topic' = 'live');
CREATE TABLE delayed ` + sharedStream + `'topic' = 'delayed');
CREATE TABLE stock ` + sharedTable + `'topic' = 'stock');
CREATE TABLE rates ` + sharedTable + `'topic' = 'rates', 'scan.watermark.idle-timeout' = '10s');
CREATE VIEW valid AS SELECT * FROM live WHERE n > 0;
CREATE VIEW sums AS SELECT k, SUM(n) AS n FROM valid GROUP BY k;
CREATE VIEW newest AS SELECT k, n, ts FROM live QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts DESC) = 1;
CREATE VIEW recent AS SELECT /*+ STATE_TTL('live' = '20 s') */ k, n, ts FROM live
  QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts DESC) = 1;
CREATE VIEW lasting AS SELECT /*+ STATE_TTL('live' = '1 d') */ k, n, ts FROM live
  QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts DESC) = 1;
CREATE VIEW high AS SELECT * FROM rates WHERE n > 1;
`
	declaredTime = "SET 'weir.event_time' = 'declared';"
)

// Each form has the columns k and n. $S stands for a stream, and $T for a table with the key k.
var (
	formsOnArrival = []string{
		"SELECT k, n FROM stock",
		"SELECT k, n FROM rates",
		"SELECT k, n FROM sums",
		"SELECT k, n FROM newest",
		"SELECT k, n FROM high",
		"SELECT k, MAX(n) AS n FROM $S GROUP BY k",
		"SELECT k, SUM(n) AS n FROM (SELECT k, n FROM $S UNION ALL SELECT k, n FROM delayed) GROUP BY k",
		"SELECT k, n FROM $S QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY n DESC) = 1",
		"SELECT k, SUM(n) AS n FROM (SELECT k, n FROM $S " +
			"QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY n) <= 2) GROUP BY k",
		"SELECT k, SUM(id) AS n FROM (SELECT k, id FROM $S " +
			"QUALIFY ROW_NUMBER() OVER (PARTITION BY k, n ORDER BY pt) = 1) GROUP BY k",
		"SELECT k, MAX(n) AS n FROM (SELECT k, SUM(n) OVER (PARTITION BY k ORDER BY pt) AS n FROM $S) GROUP BY k",
		"SELECT a.k, SUM(b.n) AS n FROM $S a JOIN $S b ON a.n = b.k GROUP BY a.k",
	}
	formsInTime = []string{
		"SELECT k, SUM(n) AS n FROM (SELECT k, MAX(n) AS n FROM TUMBLE($S, ts, INTERVAL '4' SECOND) " +
			"GROUP BY k, window_start, window_end) GROUP BY k",
		"SELECT k, SUM(n) AS n FROM (SELECT k, SUM(n) OVER (PARTITION BY k ORDER BY ts) AS n FROM $S) GROUP BY k",
		"SELECT k, SUM(id) AS n FROM (SELECT k, id FROM $S " +
			"QUALIFY ROW_NUMBER() OVER (PARTITION BY k, n ORDER BY ts) = 1) GROUP BY k",
		"SELECT a.k, SUM(b.n) AS n FROM $S a JOIN $S b " +
			"ON a.k = b.k AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '9' SECOND GROUP BY a.k",
		"SELECT k, SUM(n) AS n FROM (SELECT k, SUM(n) OVER (PARTITION BY k ORDER BY ts) AS n FROM (" +
			"SELECT a.k, a.ts, COALESCE(b.n, 1) AS n FROM $S a LEFT JOIN $S b " +
			"ON a.k = b.n AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '9' SECOND)) GROUP BY k",
		"SELECT /*+ STATE_TTL('live' = '1 d') */ k, SUM(n) AS n FROM live GROUP BY k",
		"SELECT k, SUM(n) AS n FROM $S MATCH_RECOGNIZE (PARTITION BY k ORDER BY ts MEASURES A.n + B.n AS n " +
			"PATTERN (A B) WITHIN INTERVAL '20' SECOND DEFINE B AS B.n >= A.n) GROUP BY k",
		"SELECT k, SUM(n) AS n FROM (SELECT k, MAX(n) + CAST(HOUR(window_end) AS INT) AS n " +
			"FROM TUMBLE($S, pt, INTERVAL '2' SECOND) GROUP BY k, window_start, window_end) GROUP BY k",
	}
	// The results of these forms depend on which of two records arrives first.
	formsWithRaces = []string{
		"SELECT k, n FROM recent",
		"SELECT a.k, SUM(b.n) AS n FROM $S a JOIN recent FOR SYSTEM_TIME AS OF a.ts b ON a.n = b.k GROUP BY a.k",
		"SELECT a.k, SUM(b.n) AS n FROM $S a JOIN rates FOR SYSTEM_TIME AS OF a.pt b ON a.n = b.k GROUP BY a.k",
	}
	// These forms show whether the timestamp of a record is its event time.
	formsWithTimestamps = []string{
		"SELECT k, SUM(CAST(HOUR(pt) + SECOND(pt) AS INT)) AS n FROM $S GROUP BY k",
		"SELECT /*+ STATE_TTL('live' = '6 s') */ k, SUM(n) AS n FROM live GROUP BY k HAVING COUNT(*) > 0",
	}
	formsWithVersions = []string{
		windowsOf("stock"), windowsOf("rates"), windowsOf("high"), windowsOf("newest"),
		"SELECT a.k, SUM(b.n) AS n FROM $S a JOIN high FOR SYSTEM_TIME AS OF a.ts b ON a.n = b.k GROUP BY a.k",
		"SELECT a.k, SUM(b.n) AS n FROM $S a JOIN rates FOR SYSTEM_TIME AS OF a.ts b ON a.k = b.k GROUP BY a.k",
		"SELECT a.k, SUM(b.n) AS n FROM $S a JOIN newest FOR SYSTEM_TIME AS OF a.ts b ON a.n = b.k GROUP BY a.k",
	}
	formsOverTables = []string{
		"SELECT k, n FROM $T WHERE MOD(n, 3) > 0",
		"SELECT MOD(n, 4) AS k, SUM(n) AS n FROM $T GROUP BY MOD(n, 4)",
		"SELECT a.k, a.n + b.n AS n FROM $T a JOIN $T b ON a.k = b.k",
		"SELECT a.k, COALESCE(b.n, 7) AS n FROM $T a LEFT JOIN $T b ON MOD(a.n, 4) = b.k",
		"SELECT k, SUM(n) AS n FROM (SELECT k, n FROM $T UNION ALL SELECT k, n + 1 FROM $T) GROUP BY k",
		"SELECT a.k, SUM(b.n) AS n FROM $S a JOIN $T b ON a.k = b.k GROUP BY a.k",
		"SELECT k, SUM(n) AS n FROM (SELECT k, n FROM $T ORDER BY n, k LIMIT 2) GROUP BY k",
	}
)

func windowsOf(table string) string {
	return "SELECT k, SUM(n) AS n FROM (SELECT k, MAX(n) AS n FROM TUMBLE(" + table + ", ts, INTERVAL '4' SECOND) " +
		"GROUP BY k, window_start, window_end) GROUP BY k"
}

// formComposer writes a query as a series of forms.
type formComposer struct {
	composer
	leaves []string
}

func (c *formComposer) form(depth int) (name string) {
	form := oneAmong(c.Rand, c.leaves...)
	if depth > 0 {
		form = oneAmong(c.Rand, formsOverTables...)
	}

	for strings.Contains(form, "$S") {
		form = strings.Replace(form, "$S", oneAmong(c.Rand, "live", "valid", "delayed"), 1)
	}
	for strings.Contains(form, "$T") {
		form = strings.Replace(form, "$T", c.form(depth-1), 1)
		depth = 1 // only the first input is deep
	}
	return c.declare(form)
}

// composeQuery returns the statements of a random query that writes to topic.
func composeQuery(random *rand.Rand, topic string, leaves ...[]string) string {
	c := &formComposer{composer{Rand: random, prefix: topic}, slices.Concat(leaves...)}
	last := c.form(random.IntN(4))
	columns := oneAmong(random, "k, n", "4 * n + k, n") // the compiler cannot tell that the second key is unique
	return c.text() + insertInto(topic, "SELECT "+columns+" FROM "+last)
}

func insertInto(topic, query string) string {
	return fmt.Sprintf(`CREATE TABLE %s (k INT PRIMARY KEY, n INT) WITH ('topic' = '%[1]s', %s);
		INSERT INTO %[1]s %[3]s;`, topic, cdcResults, query)
}

// sharedClock is the wall clock at the start, in milliseconds.
const sharedClock = 10_000_000

func sharedOptions(t *testing.T, queries string, random *rand.Rand) offline.Options {
	t.Helper()
	o := load(t, "job.sql", sharedInputs+queries)
	o.Start = time.UnixMilli(sharedClock)
	o.Scripted = true // the jobs are compared at each moment, so no record may wait as a backlog
	o.Partitions = topology.Partitions{"live": 2, "delayed": 2, "stock": 2, "rates": 2}

	if random != nil {
		o.Random, o.Subtasks, o.Unaligned = random, 2, random.IntN(2) == 0
	}
	return o
}

func startShared(t *testing.T, queries string, random *rand.Rand) *offline.Job {
	t.Helper()
	job, err := offline.Start(sharedOptions(t, queries, random))
	must(t, err)
	return job
}

// sharedRow is a record of one of the inputs. It is a tombstone if n is negative.
type sharedRow struct {
	topic        string
	id, k, n, ts int
}

// sendTo appends the row to those jobs that read its topic.
func (r sharedRow) sendTo(t *testing.T, jobs ...*offline.Job) {
	sent := record.Record{Key: fmt.Appendf(nil, `{"k":%d}`, r.k), Partition: int32(r.k % 2)}
	if r.n >= 0 {
		sent.Value = fmt.Appendf(nil, `{"id":%d,"k":%d,"n":%d,"ts":%d}`, r.id, r.k, r.n, r.ts)
	}

	for _, job := range jobs {
		if slices.ContainsFunc(job.Plan().Sources, func(s topology.Source) bool { return s.Topic == r.topic }) {
			sent.Timestamp = job.Now().UnixMilli()
			if sent.Value == nil {
				sent.Timestamp = int64(r.ts)
			}
			_, err := job.Append(r.topic, sent)
			must(t, err)
		}
	}
}

// randomRow is out of order, and may be late.
func randomRow(random *rand.Rand, id int) sharedRow {
	topics := []string{"live", "live", "live", "delayed", "delayed", "stock", "stock", "rates"}
	r := sharedRow{topic: topics[random.IntN(len(topics))], id: id, k: random.IntN(4), n: random.IntN(6)}
	r.ts = sharedClock - 600_000 + 1000*(id-random.IntN(12)) + id

	switch r.topic {
	case "delayed":
		r.ts -= 20_000
	case "stock", "rates":
		r.n--
	}
	return r
}

// wantSameRows commits both jobs, and compares the rows that a topic has at this moment.
func wantSameRows(t *testing.T, job, reference *offline.Job, topic string, moment int) {
	t.Helper()
	must(t, job.Commit(t.Context()))
	must(t, reference.Commit(t.Context()))

	if got, want := compactedTopic(job, topic), compactedTopic(reference, topic); !maps.Equal(got, want) {
		t.Fatalf("at step %d, %s has %v, want %v", moment, topic, got, want)
	}
}

func withSeeds(t *testing.T, all uint64, run func(*testing.T, *rand.Rand)) {
	for seed := range testrun.Seeds(t, all) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { run(t, rand.New(rand.NewPCG(seed, 0))) })
	}
}

// sharedTables are the forms that only read a table or a view.
var sharedTables = formsOnArrival[:5]

func TestQueriesOfOneJobAreIndependent(t *testing.T) {
	t.Parallel()
	testrun.Slow(t)
	withSeeds(t, 32, func(t *testing.T, random *rand.Rand) {
		zones := []string{"UTC", "Asia/Kathmandu", "America/New_York"}
		settings := fmt.Sprintf("SET 'table.local-time-zone' = '%s';", zones[random.IntN(len(zones))])
		common, races := slices.Concat(sharedTables, formsWithVersions), random.IntN(2) == 0
		if races {
			common = append(common, formsWithRaces...)
		}
		if races && random.IntN(2) == 0 {
			settings += declaredTime
			common = append(common, formsWithTimestamps...)
		}

		first := composeQuery(random, "x", common, common, formsOnArrival, formsInTime)
		second := composeQuery(random, "y", common, formsWithVersions, formsInTime)
		wantIndependent(t, random, settings, first, second, races)
	})
}

func TestAReaderInTimeOrderDelaysNoOther(t *testing.T) {
	testrun.Slow(t)
	for seed, table := range []string{"rates", "high", "newest", "recent"} {
		t.Run(table, func(t *testing.T) {
			random := rand.New(rand.NewPCG(uint64(seed), 0))
			wantIndependent(t, random, "", totalsOf(table), versionsOf(table), true)
			wantIndependent(t, random, "", totalsOf(table), insertInto("y", windowsOf(table)), true)
			wantIndependent(t, random, "", insertInto("x", windowsOf(table)), versionsOf(table), true)
		})
	}
}

func totalsOf(table string) string {
	return insertInto("x", "SELECT MOD(n, 2), SUM(n + k) FROM "+table+" GROUP BY MOD(n, 2)")
}

func versionsOf(table string) string {
	return insertInto("y", "SELECT a.id, b.n FROM delayed a JOIN "+table+" FOR SYSTEM_TIME AS OF a.ts b ON a.k = b.k")
}

func TestALookupSharesTheSourceOfATemporalJoin(t *testing.T) {
	lookup := insertInto("x", "SELECT a.id, b.n FROM live a JOIN rates FOR SYSTEM_TIME AS OF a.pt b ON a.k = b.k")
	random := rand.New(rand.NewPCG(1, 0))
	wantIndependent(t, random, declaredTime, lookup, versionsOf("rates"), true)

	job := startShared(t, declaredTime+lookup+versionsOf("rates"), random)
	if n := len(job.Plan().Sources); n != 3 {
		t.Errorf("three topics have %d sources", n)
	}
	if met := job.Plan().Meets(0); met != nil {
		t.Errorf("the stream of the lookup waits for the sources %v", met)
	}

	sharedRow{"live", 7, 1, 0, sharedClock}.sendTo(t, job)
	for n := range 50 {
		sharedRow{"rates", n, 1, n, sharedClock + n}.sendTo(t, job)
	}
	must(t, job.Commit(t.Context()))
	wantCompacted(t, job, "x", map[string]string{`{"k":7}`: `{"n":49}`})
}

// wantIndependent compares a job of two queries, which write x and y, with a job for each. With
// oneByOne, each record is committed before the next one is sent.
func wantIndependent(t *testing.T, random *rand.Rand, settings, first, second string, oneByOne bool) {
	t.Log(settings + first + second)
	both := startShared(t, settings+first+second, random)
	x, y := startShared(t, settings+first, nil), startShared(t, settings+second, nil)

	for id := range 70 {
		randomRow(random, id).sendTo(t, both, x, y)
		disturb(t, both, random)

		if oneByOne || random.IntN(4) == 0 {
			wantSameRows(t, both, x, "x", id)
			wantSameRows(t, both, y, "y", id)
		}
	}

	for _, job := range []*offline.Job{both, x, y} {
		job.End()
	}
	wantSameRows(t, both, x, "x", 70)
	wantSameRows(t, both, y, "y", 70)
}

func TestStateFollowsTheReadersOfASortedCopy(t *testing.T) {
	withSeeds(t, 12, func(t *testing.T, random *rand.Rand) {
		table := []string{"rates", "high", "newest"}[random.IntN(3)]
		totals, versions := totalsOf(table), versionsOf(table)
		job := startShared(t, versions, random)
		x, y := startShared(t, totals, nil), startShared(t, versions, nil)

		id := 0
		run := func(references map[string]*offline.Job) {
			for end := id + 25; id < end; id++ {
				randomRow(random, id).sendTo(t, job, x, y)
				disturb(t, job, random)
			}
			for _, topic := range slices.Sorted(maps.Keys(references)) {
				wantSameRows(t, job, references[topic], topic, id)
			}
		}

		run(map[string]*offline.Job{"y": y})
		must(t, job.Restart(sharedOptions(t, versions+totals, random)))
		run(map[string]*offline.Job{"x": x, "y": y})

		if random.IntN(2) == 0 {
			removeQuery(t, job, "y", sharedOptions(t, totals, random))
			run(map[string]*offline.Job{"x": x})
			return
		}

		removeQuery(t, job, "x", sharedOptions(t, versions, random))
		run(nil)
		job.End()
		y.End()
		wantSameRows(t, job, y, "y", id)
	})
}

func TestAQueryContinuesWhileOthersComeAndGo(t *testing.T) {
	t.Parallel()
	withSeeds(t, 25, func(t *testing.T, random *rand.Rand) {
		kept := composeQuery(random, "x", formsOnArrival)
		other := composeQuery(random, "y", formsInTime)
		t.Log(kept + other)
		job, reference := startShared(t, kept, random), startShared(t, kept, nil)

		for id := range 60 {
			randomRow(random, id).sendTo(t, job, reference)
			disturb(t, job, random)
			if id%4 == 0 {
				wantSameRows(t, job, reference, "x", id)
			}

			switch id {
			case 20:
				must(t, job.Restart(sharedOptions(t, kept+other, random)))
			case 40:
				removeQuery(t, job, "y", sharedOptions(t, kept, random))
			}
		}
	})
}

// removeQuery restarts a job without a query, and fails if any other query would lose entries.
func removeQuery(t *testing.T, job *offline.Job, topic string, o offline.Options) {
	sameKeys := func(string) bool { return false }
	for _, step := range topology.Compare(job.Plan().Blueprint(), o.Graph.Blueprint(), sameKeys) {
		if len(step.Losses()) > 0 && len(job.State()[step.From]) > 0 && !strings.HasPrefix(step.From, topic) {
			t.Fatal(step.Losses())
		}
	}

	o.DropState = true
	must(t, job.Restart(o))
}

// With time.order: always, a script has the pipeline of release 23b9540.
func TestChangesThatWaitSurviveAChangeOfOrder(t *testing.T) {
	always := strings.ReplaceAll(sharedInputs, "'topic' =", "'weir.time.order' = 'always', 'topic' =")

	withSeeds(t, 25, func(t *testing.T, random *rand.Rand) {
		queries := composeQuery(random, "x", formsOnArrival) + composeQuery(random, "y", formsInTime, formsWithVersions)
		backfills := false
		if random.IntN(3) == 0 {
			table := []string{"rates", "high", "newest", "lasting"}[random.IntN(4)]
			queries = totalsOf(table) + versionsOf(table)
			backfills = table != "lasting" // expired rows are not stored
		}
		t.Log(queries)
		onDemand := sharedOptions(t, queries, random)
		released := onDemand
		released.Graph = load(t, "job.sql", always+queries).Graph

		reference := startShared(t, queries, nil)
		job, err := offline.Start(released)
		must(t, err)

		for id := range 60 {
			randomRow(random, id).sendTo(t, job, reference)
			disturb(t, job, random)

			switch id {
			case 30:
				must(t, job.Checkpoint(t.Context()))
				must(t, job.Restart(onDemand))
			case 45:
				wantSameRows(t, job, reference, "x", id)
				sortAlways(t, job, released, backfills)
			}
		}

		job.End()
		reference.End()
		wantSameRows(t, job, reference, "x", 60)
		wantSameRows(t, job, reference, "y", 60)
	})
}

// sortAlways restarts a job with time.order: always. The readers that are ahead of a sorted copy must
// then be computed again. Unless a backfill is known to do that, the job may refuse. It then
// continues with the former script.
func sortAlways(t *testing.T, job *offline.Job, o offline.Options, backfills bool) {
	before, steps := job.Options(), job.Plan().Blueprint().Operators
	hasCopy := slices.ContainsFunc(steps, func(o topology.OperatorBlueprint) bool { return o.Copied })

	err := job.Restart(o)
	if err != nil && hasCopy && !backfills && strings.Contains(err.Error(), "would lose state") {
		t.Log(err)
		err = job.Restart(before)
	}
	must(t, err)
}

func TestReadersAheadOfASortedCopyAreComputedAgain(t *testing.T) {
	queries := totalsOf("rates") + versionsOf("rates")
	job := startShared(t, queries, nil)
	sharedRow{"rates", 0, 1, 4, sharedClock}.sendTo(t, job)
	must(t, job.Commit(t.Context()))
	wantCompacted(t, job, "x", map[string]string{`{"k":0}`: `{"n":5}`})

	must(t, job.Restart(sharedOptions(t, "SET 'weir.order' = 'time';"+queries, nil)))
	must(t, job.Finish(t.Context()))
	wantCompacted(t, job, "x", map[string]string{`{"k":0}`: `{"n":5}`})
}

func TestABackfillOnArrivalNeedsNoWatermark(t *testing.T) {
	job := startShared(t, insertInto("x", "SELECT k, n FROM sums"), nil)
	sharedRow{"live", 0, 1, 5, sharedClock}.sendTo(t, job)
	must(t, job.Commit(t.Context()))

	window := insertInto("y", strings.Replace(formsInTime[0], "$S", "live", 1))
	must(t, job.Restart(sharedOptions(t, window+insertInto("z", "SELECT n, SUM(k) FROM sums GROUP BY n"), nil)))
	must(t, job.Commit(t.Context()))
	wantCompacted(t, job, "z", map[string]string{`{"k":5}`: `{"n":1}`})
}
