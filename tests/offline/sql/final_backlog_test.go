package sql

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// The backlog spans 50 TTLs, so partitions and steps get far ahead of each other. No key returns.
func TestABacklogMakesNoRowFinalTooEarly(t *testing.T) {
	for seed := range testrun.Seeds(t, 6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 7))
			events := lifeEvents(random, nil)
			c := newLifeComposer(random, seed%2, events)
			want := c.insert(c.levels(c.tableOrStream(), c.anyStep), c.IntN(2) == 0)
			t.Log(c.text())

			o := load(t, "job.sql", c.text())
			o.Partitions, o.Groups = topology.Partitions{"events": 2}, 4
			o.Random, o.Subtasks, o.Unaligned = c.Rand, 2, c.IntN(2) == 0
			o.Start = time.UnixMilli(lifeStart + 1000*lifeKeys)
			job, err := offline.Start(o)
			must(t, err)
			appendTiers(t, job)
			for _, e := range events {
				e.appendTo(t, job, 2)
			}

			for range 4 {
				must(t, job.Step(t.Context(), c.IntN(60)))
				must(t, job.Checkpoint(t.Context()))
				must(t, job.Restart(o))
			}
			must(t, job.Finish(t.Context()))
			requireSameRows(t, lifeResult(job), want)
		})
	}
}

// A second producer is ten TTLs behind. Other keys expire between the records of its key.
func TestAKeyFarBehindTheOthersIsOneRow(t *testing.T) {
	o := load(t, "job.sql", fmt.Sprintf(lifeTables, "")+`INSERT INTO result
SELECT 0, 0, CAST(COUNT(*) AS STRING) || ' ' || CAST(SUM(d) AS STRING)
FROM (SELECT k, MAX(n) AS n, COUNT(DISTINCT n) AS d FROM events GROUP BY k) WHERE n > 0;`)
	o.Groups = 1
	job := startLives(t, o)

	for k := range 30 {
		commitLives(t, job, lifeEvent{lifeRow{k: k}, 1000 * k})
		if k >= 20 {
			value := fmt.Appendf(nil, `{"k":-1,"n":%d}`, 1+k%2)
			_, err := job.Append("events", record.Record{Value: value, Timestamp: int64(lifeStart + 1000*k - 10*lifeTTL)})
			must(t, err)
			must(t, job.Commit(t.Context()))
		}
	}
	requireSameRows(t, lifeResult(job), map[string]string{`{"k":0,"place":0}`: `{"text":"1 2"}`})
}

// A pair and the row with nulls that it replaces reach the sink's key through different subtasks.
func TestAFinalPairThatOvertakesItsUnmatchedRowStaysInTheSink(t *testing.T) {
	const keys = 30
	o := load(t, "job.sql", fmt.Sprintf(lifeTables, "")+`INSERT INTO result SELECT a.k, 0, CAST(b.n AS STRING)
FROM (SELECT k FROM events WHERE n = 0) a LEFT JOIN (SELECT k, n FROM events WHERE n = 1) b ON a.k = b.k;`)

	for seed := range testrun.Seeds(t, 20) {
		o.Random, o.Subtasks, o.Groups = rand.New(rand.NewPCG(seed, 0)), 3, 6
		job, want := startLives(t, o), map[string]string{}
		for k := range keys {
			lifeEvent{lifeRow{k: k}, 3 * lifeTTL * k}.appendTo(t, job, 1)
			lifeEvent{lifeRow{k: k, n: 1}, 3*lifeTTL*k + 1}.appendTo(t, job, 1)
			want[fmt.Sprintf(`{"k":%d,"place":0}`, k)] = `{"text":"1"}`
		}

		must(t, job.Finish(t.Context()))
		requireSameRows(t, lifeResult(job), want)
	}
}

// The first record after a restart is ten TTLs behind, and arrives before any other record or watermark.
func TestARestartDoesNotSplitAKeyFarBehindTheOthers(t *testing.T) {
	o := load(t, "job.sql", fmt.Sprintf(lifeTables, "")+`INSERT INTO result
SELECT 0, 0, CAST(COUNT(*) AS STRING) FROM (SELECT k, MAX(n) AS n FROM events GROUP BY k) WHERE n > 0;`)
	o.Groups = 1

	for _, restart := range []int{-1, 21, 24} {
		job := startLives(t, o)
		for k := range 30 {
			commitLives(t, job, lifeEvent{lifeRow{k: k}, 1000 * k})
			if k == restart {
				must(t, job.Restart(job.Options()))
			}
			if k >= 21 && k%3 == 0 {
				at := int64(lifeStart + 1000*k - 10*lifeTTL)
				_, err := job.Append("events", record.Record{Value: []byte(`{"k":-1,"n":1}`), Timestamp: at})
				must(t, err)
				must(t, job.Commit(t.Context()))
			}
		}
		t.Log("restart at", restart)
		requireSameRows(t, lifeResult(job), map[string]string{`{"k":0,"place":0}`: `{"text":"1"}`})
	}
}
