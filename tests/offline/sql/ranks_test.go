package sql

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

func TestWindowsAndRanks(t *testing.T) { transcript(t, "testdata/windows") }

func TestTheSessionZone(t *testing.T) { transcript(t, "testdata/zones") }

// The first letter of a tier is the partition, so rows also move between partitions.
func TestATopNWritesRowsUnderTheirOwnKey(t *testing.T) {
	random, tiers := rand.New(rand.NewPCG(1, 2)), map[string]string{}
	o := load(t, "job.sql", keyedTables+`SELECT id, 'x', rn FROM
		(SELECT id, ROW_NUMBER() OVER (PARTITION BY SUBSTR(tier, 1, 1) ORDER BY tier, id) rn FROM users) WHERE rn <= 2`)
	o.Subtasks, o.Random = 3, random
	job, err := offline.Start(o)
	must(t, err)
	for i := range 80 {
		id := fmt.Sprint("u", random.IntN(8))
		r := record.Record{Key: []byte(id)}
		delete(tiers, id)
		if random.IntN(5) > 0 {
			tiers[id] = fmt.Sprint(10 + random.IntN(20))
			r.Value = fmt.Appendf(nil, `{"tier":%q}`, tiers[id])
		}
		_, err := job.Append("in", r)
		must(t, err)
		must(t, job.Step(t.Context(), random.IntN(8)))
		if i%10 == 0 {
			o.Subtasks = 1 + random.IntN(3)
			must(t, job.Restart(o))
		}
		if i%4 != 3 {
			continue
		}
		must(t, job.Commit(t.Context()))
		var want []string
		places := map[byte]int{}
		for _, id := range slices.SortedFunc(maps.Keys(tiers), func(a, b string) int {
			return cmp.Compare(tiers[a]+a, tiers[b]+b)
		}) {
			places[tiers[id][0]]++
			if places[tiers[id][0]] <= 2 {
				want = append(want, fmt.Sprint(id, ",x:", places[tiers[id][0]]))
			}
		}
		slices.Sort(want)
		wantTiers(t, job, strings.Join(want, " "))
	}
}

// One record changes several counts, so a row moves more than once at the same event time.
func TestARowThatMovesInTimeOrderIsNeverLost(t *testing.T) {
	for seed := range uint64(4) {
		random, counts := rand.New(rand.NewPCG(seed, 3)), map[int]int{}
		o := load(t, "job.sql", `SET 'weir.order' = 'time';
			CREATE TABLE votes (ids ARRAY<INT>, ms BIGINT, ts AS TO_TIMESTAMP_LTZ(ms), WATERMARK FOR ts AS ts)
			WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'json');`+keyedTables+`
			SELECT k, 'x', RANK() OVER (PARTITION BY n % 2 ORDER BY n) r
			FROM (SELECT id::STRING k, COUNT(*) n FROM votes, UNNEST(ids) u (id) GROUP BY 1) QUALIFY r <= 3`)
		o.Subtasks, o.Random, o.Start = 3, random, time.Unix(60, 0)
		job, err := offline.Start(o)
		must(t, err)
		vote := func() int { id := random.IntN(8); counts[id]++; return id }
		for i := range 15 {
			_, err := job.Append("in", record.Record{
				Value: fmt.Appendf(nil, `{"ids":[%d,%d,%d],"ms":%d}`, vote(), vote(), vote(), i/3),
			})
			must(t, err)
			must(t, job.Step(t.Context(), random.IntN(8)))
		}
		job.End()
		must(t, job.Commit(t.Context()))
		var want []string
		for _, id := range slices.Sorted(maps.Keys(counts)) {
			n := counts[id]
			ahead := slices.DeleteFunc(slices.Collect(maps.Values(counts)), func(m int) bool { return m >= n || m%2 != n%2 })
			if len(ahead) < 3 {
				want = append(want, fmt.Sprint(id, ",x:", len(ahead)+1))
			}
		}
		wantTiers(t, job, strings.Join(want, " "))
	}
}

// runVisits runs a query to the end over visits with the given Kafka timestamps. Visit i has the id i.
func runVisits(t *testing.T, query string, seconds ...int64) *offline.Job {
	o := load(t, "job.sql", keyedTables+query)
	o.Start = time.Unix(60, 0)
	job, err := offline.Start(o)
	must(t, err)
	for i, at := range seconds {
		_, err := job.Append("in", record.Record{
			Key: fmt.Append(nil, i), Value: []byte(`{"tier":"a"}`), Timestamp: at * 1000,
		})
		must(t, err)
	}
	job.End()
	must(t, job.Commit(t.Context()))
	return job
}

func TestAWindowOnProcTimeUsesKafkaTimestamps(t *testing.T) {
	job := runVisits(t, `SELECT tier, DATE_FORMAT(TUMBLE_END(p, INTERVAL '10' SECOND), 'ss'), COUNT(*)
		FROM (SELECT *, PROCTIME() p FROM visits) GROUP BY tier, TUMBLE(p, INTERVAL '10' SECOND)`, 1, 12, 9, 31)
	wantTiers(t, job, "a,10:2 a,20:1 a,40:1")
}

func TestATopNStartsAgainAfterItsTTL(t *testing.T) {
	job := runVisits(t, `SELECT /*+ STATE_TTL('visits' = '10 s') */ tier, 'x', CAST(id AS INT) FROM visits
		QUALIFY ROW_NUMBER() OVER (PARTITION BY tier ORDER BY id) = 1`, 1, 10, 19, 29, 30)
	wantTiers(t, job, "a,x:3")
}
