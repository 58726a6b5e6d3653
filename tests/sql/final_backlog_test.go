package sql

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/internal/tool/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// The backlog spans 50 TTLs, so partitions and steps get far ahead of each other. No key returns.
func TestABacklogMakesNoRowFinalTooEarly(t *testing.T) {
	for seed := range testrun.Number(t, "WEIR_SEEDS", 6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := &lifeComposer{Rand: rand.New(rand.NewPCG(seed, 7)), events: lifeView{sql: "events"}}
			fmt.Fprintf(&c.script, lifeTables, [...]string{"", lifeWatermark}[seed%2])
			events := lifeEvents(c.Rand, nil)
			for _, e := range events {
				c.events.rows = append(c.events.rows, e.lifeRow)
			}

			view := c.tableOrStream()
			for range 1 + c.IntN(3) {
				view = c.anyStep(view)
			}
			want := c.insert(view, c.IntN(2) == 0)
			t.Log(c.script.String())

			o := load(t, "job.sql", c.script.String())
			o.Partitions, o.Groups = topology.Partitions{"events": 2}, 4
			o.Random, o.Subtasks, o.Unaligned = c.Rand, 2, c.IntN(2) == 0
			o.Start = time.UnixMilli(lifeStart + 1000*lifeKeys)
			job, err := offline.Start(o)
			must(t, err)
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
