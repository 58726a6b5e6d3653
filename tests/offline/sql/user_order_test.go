package sql

import (
	"encoding/json"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/invoke"
)

func TestTheCallsOfOneKafkaKeyKeepTheirOrder(t *testing.T) {
	const transfers, steps = 20, 3
	const script = `SET 'pipeline.name' = 'job';
CREATE FUNCTION tell(id INT, step INT) RETURNS BOOLEAN LANGUAGE GO;
CREATE TABLE steps (id INT, step INT) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = 'steps');
CREATE TABLE told (ok BOOLEAN) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = 'told');
INSERT INTO told SELECT tell(id, step) FROM steps`

	for _, concurrency := range []int{0, 8} {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			told, running, busiest := map[int][]int{}, 0, 0
			tell := func(e *invoke.Event, effects *invoke.Effects) error {
				var args struct{ ID, Step int }
				err := json.Unmarshal(e.Value, &args)
				mu.Lock()
				running++
				busiest = max(busiest, running)
				mu.Unlock()

				time.Sleep(time.Duration(steps-args.Step) * time.Millisecond) // a later step is faster
				mu.Lock()
				defer mu.Unlock()
				told[args.ID], running = append(told[args.ID], args.Step), running-1
				effects.Results = append(effects.Results, invoke.Result{Value: []byte("true")})
				return err
			}
			verbs, err := new(topology.Registry).WithFunctions(invoke.Function{
				Name: "tell", New: func() invoke.Func { return tell },
				Concurrency: concurrency, Timeout: time.Duration(concurrency) * time.Second,
			})
			must(t, err)
			c, err := config.ParseWith("job.sql", []byte(script), verbs)
			must(t, err)
			job, err := offline.Start(offline.Options{Graph: c.Graph})
			must(t, err)
			defer job.Close()

			for i := range transfers * steps {
				_, err := job.Append("steps", record.Record{
					Key: fmt.Append(nil, i/steps), Value: fmt.Appendf(nil, `{"id":%d,"step":%d}`, i/steps, i%steps),
				})
				must(t, err)
			}
			must(t, job.Commit(t.Context()))

			for id := range transfers {
				if got := fmt.Sprint(told[id]); got != "[0 1 2]" {
					t.Fatalf("concurrency %d: transfer %d has the steps %s", concurrency, id, got)
				}
			}
			if busiest < 2 {
				t.Errorf("concurrency %d: the calls of different keys do not overlap", concurrency)
			}
		})
	}
}
