package lookup_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/internal/verbs/lookup"
	"github.com/weirstream/weir/topology/verb"
)

// database has id % 3 rows for each id, whose column n counts from 0.
type database struct {
	down          atomic.Bool
	queries, keys atomic.Int64
	// most, unless it is 0, is the number of keys above which a result is too large.
	most int
	// hugeQueries counts the queries for hugeID.
	hugeQueries atomic.Int64
}

// hugeID has too many rows.
const hugeID = -1

func (*database) Close() {}

func (d *database) Find(_ context.Context, keys []dblookup.Key) ([]dblookup.Result, error) {
	switch {
	case d.down.Load():
		return nil, errors.New("the server is down")
	case d.most > 0 && len(keys) > d.most:
		time.Sleep(6 * time.Second) // of the bubble's clock, so that some fetches end early
		return nil, dblookup.ErrTooLarge
	}
	d.queries.Add(1)
	d.keys.Add(int64(len(keys)))

	rows := make([]dblookup.Result, len(keys))
	for i, key := range keys {
		id, _ := strconv.Atoi(string(key[0]))
		if id == hugeID {
			d.hugeQueries.Add(1)
			return nil, dblookup.ErrTooLarge
		}
		for n := id%3 - 1; n >= 0; n-- {
			rows[i].Rows = append(rows[i].Rows, dblookup.Row{key[0], fmt.Append(nil, n)})
		}
	}
	return rows, nil
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const (
	header = "version: 1\njob: j\n"
	byID   = `postgres: {url: "postgres://127.0.0.1:1/d", table: t}, columns: {id: int, n: int}, by: {id: c}, ` +
		`keep: {at: at}`
)

func plain(keys string) string {
	return "sources: {in: {topic: in, format: json}}\nsinks: {out: {from: l, topic: out}}\n" +
		"operators: {l: {from: in, lookup: {" + keys + "}}}"
}

func (d *database) start(t testing.TB, pipeline string, o offline.Options) *offline.Job {
	return startWith(t, lookup.WithFinder(d), pipeline, o)
}

func startWith(t testing.TB, v verb.Verb, pipeline string, o offline.Options) *offline.Job {
	c, err := config.Parse("job.yaml", []byte(header+pipeline), nil)
	must(t, err)
	verbs, err := topology.NewRegistry(v)
	must(t, err)

	o.Start = time.UnixMilli(1000)
	o.Graph, _ = verbs.Compile(c.Spec)
	job, err := offline.Start(o)
	must(t, err)
	t.Cleanup(job.Close)
	return job
}

func send(t testing.TB, job *offline.Job, at, id int) {
	value := fmt.Appendf(nil, `{"at":%d,"c":%d}`, at, id)
	_, err := job.Append("in", record.Record{Key: []byte("k"), Value: value, Timestamp: int64(at)})
	must(t, err)
}

func values(job *offline.Job, topic string) (texts []string) {
	for _, r := range job.Output(topic) {
		texts = append(texts, string(r.Value))
	}
	return texts
}

func TestOrderAndEventTimeSurviveOutagesAndCrashes(t *testing.T) {
	for seed := range testrun.Seeds(t, 12) {
		synctest.Test(t, func(t *testing.T) { disturbedRun(t, seed) })
	}
}

func disturbedRun(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	d := &database{most: random.IntN(4)}
	job := d.start(t, fmt.Sprintf(`
sources: {in: {topic: in, format: json, time: {from: at, disorder: 0s}, on_late: fail}}
operators:
  l: {from: in, lookup: {%s, type: left, batch: %d, cache: {ttl: 1h, rows: %d}}}
  w: {from: l, key: key, window: {size: 10ms}, aggregate: {results: count()}}
  m: {from: w, map: {results: results}}
sinks: {out: {from: l, topic: out}, counts: {from: m, topic: counts}}`, byID, 1+random.IntN(20), 1+random.IntN(12)),
		offline.Options{Subtasks: 2, Unaligned: true, Retries: true, Random: rand.New(rand.NewPCG(seed, 1))})

	var want, wantCounts []string
	counts := make([]int, 20)
	for at := range 200 {
		id := random.IntN(9)
		send(t, job, at, id)
		counts[at/10] += max(id%3, 1)
		if id%3 == 0 {
			want = append(want, fmt.Sprintf(`{"at":%d,"id":null,"n":null}`, at))
		}
		for n := range id % 3 {
			want = append(want, fmt.Sprintf(`{"at":%d,"id":%d,"n":%d}`, at, id, n))
		}

		switch random.IntN(20) {
		case 0:
			d.down.Store(!d.down.Load())
			time.Sleep(time.Minute) // of the bubble's clock
		case 1, 2:
			must(t, job.Checkpoint(t.Context()))
		case 3:
			must(t, job.Restart(job.Options()))
		default:
			must(t, job.Step(t.Context(), random.IntN(8)))
		}
	}
	d.down.Store(false)
	must(t, job.Finish(t.Context()))

	for _, n := range counts {
		wantCounts = append(wantCounts, fmt.Sprintf(`{"results":%d}`, n))
	}
	for topic, want := range map[string][]string{"out": want, "counts": wantCounts} {
		if got := values(job, topic); !slices.Equal(got, want) {
			t.Errorf("seed %d: %s has\n%s, want\n%s", seed, topic, got, want)
		}
	}
}

func TestKeysAreBatchedAndCached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := new(database)
		job := d.start(t, plain(byID+", cache: {ttl: 1m}"), offline.Options{})
		for round, want := range []int64{500, 500, 1000} {
			for at := range 1000 {
				send(t, job, at, at/2)
			}
			must(t, job.Commit(t.Context()))
			if d.keys.Load() != want || d.queries.Load() > 20 {
				t.Errorf("round %d: %d queries for %d keys, want few for %d", round, d.queries.Load(), d.keys.Load(), want)
			}
			job.Wait(30 * time.Second)
		}
	})
}

// The first two records wait for their answers together. The others find theirs in the cache, or fail.
func TestAScanServesOnlyItsOwnRecord(t *testing.T) {
	pipeline := strings.NewReplacer("json", "json, on_error: drop", "id: c", "id: c % at").
		Replace(plain(byID + ", cache: {ttl: 1h}"))
	job := new(database).start(t, pipeline, offline.Options{})
	for i, r := range [][2]int{{9, 1}, {80, 4}, {0, 1}, {700, 1}, {6, 4}, {50, 4}} {
		send(t, job, r[0], r[1])
		if i%2 == 1 {
			must(t, job.Commit(t.Context()))
		}
	}

	want := `{"at":9,"id":1,"n":0} {"at":80,"id":4,"n":0} {"at":700,"id":1,"n":0} {"at":6,"id":4,"n":0} ` +
		`{"at":50,"id":4,"n":0}`
	if got := strings.Join(values(job, "out"), " "); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAFrequentKeyWithTooManyRowsIsFoundOncePerBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pairs = 300
		d := new(database)
		pipeline := strings.Replace(plain(byID), "json", "json, on_error: dead_letter, dead_letter: dead", 1)
		job := d.start(t, pipeline, offline.Options{})

		var want []string
		for at := range pairs {
			send(t, job, at, 1+3*at)
			send(t, job, at, hugeID)
			want = append(want, fmt.Sprintf(`{"at":%d,"id":%d,"n":0}`, at, 1+3*at))
		}
		must(t, job.Commit(t.Context()))

		if got, dead := values(job, "out"), values(job, "dead"); !slices.Equal(got, want) || len(dead) != pairs {
			t.Errorf("got %d dead letters and %s", len(dead), got)
		}
		if n := d.hugeQueries.Load(); n > pairs/4 {
			t.Errorf("%d queries have read the key of %d records", n, pairs)
		}
	})
}

func TestLargeResultsKeepTheirOrder(t *testing.T) {
	const records = 120
	keys := strings.Replace(byID, "at: at", `at: at, pad: 'repeat("x", 200000)'`, 1) + ", cache: {ttl: 1m, rows: 40}"
	job := new(database).start(t, "sources: {in: {topic: in, format: json}}\nsinks: {out: {from: m, topic: out}}\n"+
		"operators: {l: {from: in, lookup: {"+keys+"}}, m: {from: l, map: {at: at}}}", offline.Options{})

	var want []string
	for at := range records {
		send(t, job, at, 2+3*min(at, records/2))
		want = append(want, slices.Repeat([]string{fmt.Sprintf(`{"at":%d}`, at)}, 2)...)
	}
	must(t, job.Commit(t.Context()))
	if got := values(job, "out"); !slices.Equal(got, want) {
		t.Errorf("got %s", got)
	}
}

func TestAChangingRowThatFailsIsDeleted(t *testing.T) {
	pipeline := strings.NewReplacer("json", "json, table: true, on_error: dead_letter, dead_letter: dead",
		"id: c", "id: c % at").Replace(plain(byID))
	job := new(database).start(t, pipeline, offline.Options{})
	for _, value := range []string{`{"at":9,"c":1}`, `{"at":9,"c":2}`, `{"at":9,"c":4}`, `{"at":0,"c":4}`} {
		_, err := job.Append("in", record.Record{Key: []byte("k"), Value: []byte(value)})
		must(t, err)
	}
	must(t, job.Commit(t.Context()))

	want := []string{`{"at":9,"id":1,"n":0}`, "", `{"at":9,"id":4,"n":0}`, ""}
	if got, dead := values(job, "out"), values(job, "dead"); !slices.Equal(got, want) || len(dead) != 2 {
		t.Errorf("got %q and the dead letters %q", got, dead)
	}
}

func TestASecondMatchOfAUniqueKeyIsAnError(t *testing.T) {
	pipeline := strings.Replace(plain(byID+", unique: true"), "json", "json, on_error: dead_letter, dead_letter: dead", 1)
	job := new(database).start(t, pipeline, offline.Options{})
	for id := range 3 {
		send(t, job, 9, id)
	}
	must(t, job.Commit(t.Context()))

	for topic, want := range map[string]string{"out": `{"at":9,"id":1,"n":0}`, "dead": `{"at":9,"c":2}`} {
		if got := values(job, topic); !slices.Equal(got, []string{want}) {
			t.Errorf("%s has %s, want %s", topic, got, want)
		}
	}
}

func TestMistakes(t *testing.T) {
	for want, edit := range map[string][2]string{
		"postgres.url: is missing":      {`url: "postgres://127.0.0.1:1/d", `, ""},
		"postgres.url: has a reserved":  {"//", "//u:hunter2/@"},
		"mysql.url: is not the URL":     {"postgres: {", "mysql: {"},
		"mysql.url: is missing":         {`postgres: {url: "postgres://127.0.0.1:1/d", `, "mysql: {"},
		"either postgres or mysql":      {"by:", "mysql: {url: 'mysql://127.0.0.1:1/d', table: t}, by:"},
		"by.other: other needs a type":  {"id: c", "other: c"},
		"columns.n: \"integer\" is not": {"n: int", "n: integer"},
		"keep.n: is also the name":      {"at: at", "n: at"},
		"cache.ttl: is missing":         {"by:", "cache: {rows: 1}, by:"},
		"cache.size: \"1\" is not":      {"by:", "cache: {ttl: 1s, size: 1}, by:"},
		"expected a condition":          {"by:", "on: n, by:"},
		"row 2 is not a JSON object":    {"by:", "stand_in: '{} 1', by:"},
	} {
		_, err := config.Parse("job.yaml", []byte(header+plain(strings.Replace(byID, edit[0], edit[1], 1))), nil)
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// BenchmarkLookup gives the cost per record of a job without Kafka and PostgreSQL, with 10,000 keys.
func BenchmarkLookup(b *testing.B) {
	const keys = 10_000
	for name, operator := range map[string]string{
		"cached":   "lookup: {" + byID + ", cache: {ttl: 1h}}",
		"uncached": "lookup: {" + byID + "}",
		"table":    "key: c, join: {with: rows, at: latest, select: {at: left.at, id: right.id, n: right.n}}",
	} {
		b.Run(name, func(b *testing.B) {
			job := new(database).start(b, `
sources: {in: {topic: in, format: json}, rows: {topic: rows, format: json, table: true}}
operators: {l: {from: in, `+operator+`}, none: {from: l, filter: at + id + n < 0}}
sinks: {out: {from: none, topic: out}, copy: {from: rows, topic: copy}}`, offline.Options{})

			for id := 1; id < 3*keys; id += 3 {
				_, err := job.Append("rows", record.Record{
					Key: fmt.Append(nil, id), Value: fmt.Appendf(nil, `{"id":%d,"n":0}`, id),
				})
				must(b, err)
				send(b, job, 0, id)
			}
			must(b, job.Commit(b.Context()))

			random := rand.New(rand.NewPCG(1, 1))
			for at := range b.N {
				send(b, job, at, 1+3*random.IntN(keys))
			}
			b.ReportAllocs()
			b.ResetTimer()
			must(b, job.Settle(b.Context()))
		})
	}
}

// In a left lookup, a row that the database leaves out would become a result with nulls.
func TestOnlyAnInnerLookupTakesAPrefilter(t *testing.T) {
	for kind, refused := range map[string]bool{"inner": false, "left": true} {
		_, err := config.Parse("job.yaml", []byte(header+plain(byID+`, prefilter: "n > 0", type: `+kind)), nil)
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "needs an inner lookup") {
			t.Errorf("%s gives %v", kind, err)
		}
	}
}
