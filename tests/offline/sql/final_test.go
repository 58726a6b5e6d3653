package sql

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const (
	lifeTTL   = 4000
	lifeKeys  = 200
	lifeStart = 1_700_000_000_000

	lifeWatermark = ", WATERMARK FOR ts AS ts"
	lifeTables    = `SET 'pipeline.name' = 'lives'; SET 'table.exec.state.ttl' = '4 s';
CREATE TABLE events (k INT, n BIGINT, ts TIMESTAMP(3), pt AS PROCTIME()%s)
  WITH ('connector' = 'kafka', 'topic' = 'events', 'format' = 'json');
CREATE TABLE result (k INT, place BIGINT, text STRING, PRIMARY KEY (k, place) NOT ENFORCED)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'result', 'key.format' = 'json', 'value.format' = 'json',
    'value.fields-include' = 'EXCEPT_KEY');
`
)

// lifeEvent is a record with its time after lifeStart.
type lifeEvent struct {
	lifeRow
	at int
}

// lifeEvents returns three records for a new key each second. Unless pauses is empty, every fourth
// key returns after one of them.
func lifeEvents(random *rand.Rand, pauses []int) (events []lifeEvent) {
	for k := range lifeKeys {
		e := lifeEvent{lifeRow{k: k}, 1000 * k}
		base := random.IntN(100_000)
		burst := func() {
			for i := range 3 {
				e.n, e.at = base+random.IntN(9), e.at+min(i, 1)*(1+random.IntN(400))
				events = append(events, e)
			}
		}

		burst()
		if len(pauses) > 0 && random.IntN(4) == 0 {
			pause := pauses[random.IntN(len(pauses))]
			e.at, e.life = e.at+pause, min(pause/lifeTTL, 1)
			burst()
		}
	}
	slices.SortStableFunc(events, func(a, b lifeEvent) int { return cmp.Compare(a.at, b.at) })
	return slices.DeleteFunc(events, func(e lifeEvent) bool { return e.at > 1000*lifeKeys })
}

func (e lifeEvent) appendTo(t *testing.T, job *offline.Job, partitions int) {
	at := int64(lifeStart + e.at)
	value := fmt.Appendf(nil, `{"k":%d,"n":%d,"ts":%d}`, e.k, e.n, at)
	job.SetClock(time.UnixMilli(max(at, job.Now().UnixMilli())))
	_, err := job.Append("events", record.Record{Partition: int32(e.k % partitions), Value: value, Timestamp: at})
	must(t, err)
}

// lifeResult returns the compacted topic of the results.
func lifeResult(job *offline.Job) map[string]string {
	rows := map[string]string{}
	for _, r := range job.Output("result") {
		rows[string(r.Key)] = string(r.Value)
	}
	maps.DeleteFunc(rows, func(_, value string) bool { return value == "" })
	return rows
}

// stateSizes has the bytes of each step at each of a series of checkpoints.
type stateSizes []map[string]int

func (s *stateSizes) add(job *offline.Job) {
	sizes := map[string]int{}
	for name, entries := range job.State() {
		for _, e := range entries {
			sizes[name] += len(e.Key) + len(e.Value)
		}
	}
	*s = append(*s, sizes)
}

// requireBounded fails for a step that, in the last fifth of the run, never came near a size that
// it had in the first two fifths. State that grows steadily has doubled by then.
func (s stateSizes) requireBounded(t *testing.T) {
	t.Helper()
	for name := range s[len(s)-1] {
		var sizes []int
		for _, all := range s {
			sizes = append(sizes, all[name])
		}
		if slices.Min(sizes[len(s)*4/5:]) > slices.Max(sizes[:len(s)*2/5])*5/4+100 {
			t.Errorf("the state of %s grows: %v", name, sizes)
		}
	}
}

// runLives processes events with random schedules, crashes and numbers of subtasks.
func runLives(t *testing.T, random *rand.Rand, o offline.Options, events []lifeEvent) map[string]string {
	o.Start, o.Partitions, o.Groups = time.UnixMilli(lifeStart-tiersAge), topology.Partitions{"events": 2}, 4
	o.Random, o.Subtasks, o.Unaligned = random, 1+random.IntN(2), random.IntN(2) == 0
	job, err := offline.Start(o)
	must(t, err)
	appendTiers(t, job)
	must(t, job.Commit(t.Context()))
	job.SetClock(time.UnixMilli(lifeStart))
	must(t, job.Commit(t.Context()))

	var sizes stateSizes
	for part := range slices.Chunk(events, 6) { // less than a TTL, by which the sides of a join may differ
		for _, e := range part {
			e.appendTo(t, job, 2)
		}
		if random.IntN(12) == 0 {
			must(t, job.Step(t.Context(), random.IntN(12)))
			must(t, job.Checkpoint(t.Context()))
			must(t, job.Step(t.Context(), random.IntN(12)))
			o.Subtasks = 1 + random.IntN(2)
			must(t, job.Restart(o))
		}
		must(t, job.Commit(t.Context()))
		sizes.add(job)
	}

	sizes.requireBounded(t)
	must(t, job.Finish(t.Context()))
	return lifeResult(job)
}

// With a TTL, any query is valid, a key that returns is a new row, and no state grows with the keys.
func TestATTLBoundsTheStateOfRandomQueries(t *testing.T) {
	t.Parallel()
	for seed := range testrun.Seeds(t, 12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 51))

			// Right after its TTL, a key is new for the first step, but a later step may still have it.
			returns := seed / 3 % 3
			pauses := [][]int{nil, {15 * lifeTTL}, {lifeTTL - 1, lifeTTL, lifeTTL + 1}}
			events := lifeEvents(random, pauses[returns])
			c := newLifeComposer(random, seed%3, events)
			first, next := c.tableOrStream, c.anyStep
			if returns == 2 {
				first, next = c.table, c.rowByRow
				// A pattern drops records, and a lookup reorders those of a key. Both would lengthen pauses.
				c.without[patternStep], c.without[lookupStep] = true, seed%3 != 2
			}

			want := c.insert(c.levels(first(), next), returns == 0 && c.IntN(2) == 0)
			t.Log(c.text())

			requireSameRows(t, runLives(t, c.Rand, load(t, "job.sql", c.text()), events), want)
		})
	}
}

func requireSameRows(t *testing.T, got, want map[string]string) {
	t.Helper()
	all := maps.Clone(got)
	maps.Copy(all, want)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if got[key] != want[key] {
			t.Errorf("%s is %q, want %q", key, got[key], want[key])
		}
	}
}
