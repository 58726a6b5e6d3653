package sql

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/internal/tool/offline"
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
CREATE TABLE rates ` + sharedTable + `'topic' = 'rates');
CREATE VIEW valid AS SELECT * FROM live WHERE n > 0;
CREATE VIEW sums AS SELECT k, SUM(n) AS n FROM valid GROUP BY k;
CREATE VIEW newest AS SELECT k, n, ts FROM live QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts DESC) = 1;
`
)

// Each form has the columns k and n. $S stands for a stream, and $T for a table with the key k.
var (
	formsOnArrival = []string{
		"SELECT k, n FROM stock",
		"SELECT k, n FROM rates",
		"SELECT k, n FROM sums",
		"SELECT k, n FROM newest",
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
	}
	formsWithVersions = []string{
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

// composer writes a query as a series of views.
type composer struct {
	random *rand.Rand
	topic  string
	leaves []string
	views  []string
}

func (c *composer) pick(from ...string) string { return from[c.random.IntN(len(from))] }

func (c *composer) view(depth int) (name string) {
	form := c.pick(c.leaves...)
	if depth > 0 {
		form = c.pick(formsOverTables...)
	}

	for strings.Contains(form, "$S") {
		form = strings.Replace(form, "$S", c.pick("live", "valid", "delayed"), 1)
	}
	for strings.Contains(form, "$T") {
		form = strings.Replace(form, "$T", c.view(c.random.IntN(depth)), 1)
	}

	name = fmt.Sprint(c.topic, len(c.views))
	c.views = append(c.views, fmt.Sprintf("CREATE VIEW %s AS %s;\n", name, form))
	return name
}

// composeQuery returns the statements of a random query that writes to topic.
func composeQuery(random *rand.Rand, topic string, leaves ...[]string) string {
	c := composer{random: random, topic: topic, leaves: slices.Concat(leaves...)}
	last := c.view(random.IntN(4))
	columns := c.pick("k, n", "4 * n + k, n") // the compiler cannot tell that the second key is unique
	return strings.Join(c.views, "") + insertInto(topic, "SELECT "+columns+" FROM "+last)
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
			_, err := job.Append(r.topic, sent)
			must(t, err)
		}
	}
}

// randomRow is out of order, and may be late.
func randomRow(random *rand.Rand, id int) sharedRow {
	topics := []string{"live", "live", "live", "delayed", "delayed", "stock", "stock", "rates"}
	r := sharedRow{topic: topics[random.IntN(len(topics))], id: id, k: random.IntN(4), n: random.IntN(6)}
	r.ts = sharedClock + 1000*(id-random.IntN(12)) + id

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

func withSeeds(t *testing.T, quick uint64, run func(*testing.T, *rand.Rand)) {
	for seed := range testrun.Number(t, "SEEDS", quick) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { run(t, rand.New(rand.NewPCG(seed, 0))) })
	}
}

func TestQueriesOfOneJobAreIndependent(t *testing.T) {
	withSeeds(t, 25, func(t *testing.T, random *rand.Rand) {
		first := composeQuery(random, "x", formsOnArrival, formsOnArrival, formsInTime, formsWithVersions)
		second := composeQuery(random, "y", formsOnArrival[:4], formsInTime, formsWithVersions)
		t.Log(first + second)
		both, x, y := startShared(t, first+second, random), startShared(t, first, nil), startShared(t, second, nil)

		for id := range 70 {
			randomRow(random, id).sendTo(t, both, x, y)
			disturb(t, both, random)

			if random.IntN(4) > 0 {
				continue
			}
			if !readsVersionedBy(first, second) {
				wantSameRows(t, both, x, "x", id)
			}
			if !readsVersionedBy(second, first) {
				wantSameRows(t, both, y, "y", id)
			}
		}

		for _, job := range []*offline.Job{both, x, y} {
			job.End()
		}
		wantSameRows(t, both, x, "x", 70)
		wantSameRows(t, both, y, "y", 70)
	})
}

// readsVersionedBy reports whether a query reads a table that another one joins by event time. Such
// a table changes in the order of time for all its readers, so only their final rows are the same.
func readsVersionedBy(query, other string) bool {
	return slices.ContainsFunc([]string{"rates", "newest"}, func(table string) bool {
		return strings.Contains(query, "FROM "+table) && strings.Contains(other, table+" FOR SYSTEM_TIME")
	})
}

func TestAQueryContinuesWhileOthersComeAndGo(t *testing.T) {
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
				must(t, job.Restart(released))
			}
		}

		job.End()
		reference.End()
		wantSameRows(t, job, reference, "x", 60)
		wantSameRows(t, job, reference, "y", 60)
	})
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
