package lookup_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology/internal/verbs/lookup"
)

// filling is a database in which the row of an id appears at a given time.
type filling struct {
	mu      sync.Mutex
	appears map[int]time.Time
	// asked has the times of the answered queries for each id.
	asked     map[int][]time.Time
	downUntil time.Time
}

func newFilling() *filling {
	return &filling{appears: map[int]time.Time{}, asked: map[int][]time.Time{}}
}

func (*filling) Close() {}

func (f *filling) add(id int, after time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.appears[id] = time.Now().Add(after)
}

func (f *filling) Find(_ context.Context, keys []dblookup.Key) ([]dblookup.Result, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Now().Before(f.downUntil) {
		return nil, errors.New("the server is down")
	}

	rows := make([]dblookup.Result, len(keys))
	for i, key := range keys {
		id, _ := strconv.Atoi(string(key[0]))
		f.asked[id] = append(f.asked[id], time.Now())
		if at, comes := f.appears[id]; comes && !time.Now().Before(at) {
			rows[i].Rows = []dblookup.Row{{key[0], []byte("0")}}
		}
	}
	return rows, nil
}

func retrying(keys string) string {
	return plain(byID + ", type: left, retry: {after: 1s, times: 5}, cache: {ttl: 1h}" + keys)
}

func TestAMissIsRetriedThroughCrashes(t *testing.T) {
	for seed := range testrun.Seeds(t, 20) {
		synctest.Test(t, func(t *testing.T) {
			random, f := rand.New(rand.NewPCG(seed, 0)), newFilling()
			o := offline.Options{Subtasks: 2, Unaligned: true, Retries: true, Random: rand.New(rand.NewPCG(seed, 1))}
			job := startWith(t, lookup.WithFinder(f), retrying(fmt.Sprint(", batch: ", 1+random.IntN(20))), o)

			var want []string
			for id := range 100 {
				row := `"id":null,"n":null`
				if random.IntN(10) > 0 {
					f.add(id, time.Duration(random.IntN(5000))*time.Millisecond)
					row = fmt.Sprintf(`"id":%d,"n":0`, id)
				}
				send(t, job, id, id)
				want = append(want, fmt.Sprintf(`{"at":%d,%s}`, id, row))

				switch random.IntN(12) {
				case 0, 1:
					must(t, job.Checkpoint(t.Context()))
				case 2:
					must(t, job.Restart(job.Options()))
				default:
					must(t, job.Step(t.Context(), random.IntN(8)))
					time.Sleep(100 * time.Millisecond) // of the bubble's clock
				}
			}
			must(t, job.Finish(t.Context()))
			if got := values(job, "out"); !slices.Equal(got, want) {
				t.Errorf("seed %d: got\n%s, want\n%s", seed, got, want)
			}
		})
	}
}

func TestRecordsUseUpTheirRetriesTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const records = 20
		f := newFilling()
		f.downUntil = time.Now().Add(time.Minute)
		job := startWith(t, lookup.WithFinder(f), retrying(""), offline.Options{Retries: true})
		for id := range records {
			send(t, job, id, id)
		}
		must(t, job.Finish(t.Context()))

		if got, took := len(values(job, "out")), time.Since(f.asked[0][0]); got != records || took > 15*time.Second {
			t.Errorf("%d results after %v", got, took)
		}
		for id := range records {
			if asked := f.asked[id]; len(asked) != 6 || asked[5].Sub(asked[0]) < 5*time.Second {
				t.Errorf("id %d was asked for at %v, want 6 times in 5 seconds", id, asked)
			}
		}
	})
}

func TestAStandInIsNotAskedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		job := startWith(t, lookup.Verb(), retrying(`, stand_in: "{}"`), offline.Options{})
		began := time.Now()
		send(t, job, 1, 1)
		must(t, job.Finish(t.Context()))
		if got, took := values(job, "out"), time.Since(began); len(got) != 1 || took >= time.Second {
			t.Errorf("got %s after %v", got, took)
		}
	})
}
