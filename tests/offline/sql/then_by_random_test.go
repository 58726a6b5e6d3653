package sql

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

// tiedRecord is an input record of a deduplication. id is its position in the topic, and v is the
// JSON of the field that then_by reads, or "" for a tombstone.
type tiedRecord struct {
	id, time int
	key, v   string
}

// tiedWithin is the period of the deduplication, in milliseconds.
const tiedWithin = 3

// tiedValues are in ascending order. Null is last in both directions.
var tiedValues = []string{"false", "-2", "0", "1", "1.5", "20", `""`, `"a"`, "null"}

// randomTies returns records of three keys, which are slightly out of order and often share a
// millisecond. A tombstone has the greatest time before it.
func randomTies(random *rand.Rand) (records []tiedRecord) {
	greatest := 0
	for id := range 60 {
		r := tiedRecord{id: id, time: greatest, key: strconv.Itoa(random.IntN(3))}
		if id == 0 || random.IntN(3) > 0 {
			r.time, r.v = 5000+id/12*2-random.IntN(5)/4, tiedValues[random.IntN(len(tiedValues))]
		}
		greatest = max(greatest, r.time)
		records = append(records, r)
	}
	return records
}

// passingIDs is the oracle. It returns the IDs of the results of one key, in their order.
func passingIDs(records []tiedRecord, key string, descending bool) (ids []string) {
	rank := func(r tiedRecord) int {
		if descending && r.v != "null" {
			return -slices.Index(tiedValues, r.v)
		}
		return slices.Index(tiedValues, r.v)
	}
	records = slices.DeleteFunc(slices.Clone(records), func(r tiedRecord) bool { return r.key != key })
	slices.SortStableFunc(records, func(a, b tiedRecord) int {
		return cmp.Or(a.time-b.time, rank(a)-rank(b))
	})

	var results []tiedRecord
	passed := 0
	for _, r := range records {
		if r.v == "" {
			results = append(results, r)
		} else if r.time-passed >= tiedWithin {
			results, passed = append(results, r), r.time
		}
	}
	slices.SortFunc(results, func(a, b tiedRecord) int { return cmp.Or(a.time-b.time, a.id-b.id) })
	for _, r := range results {
		ids = append(ids, strconv.Itoa(r.id))
	}
	return ids
}

// runTies sends the records through a pipeline, with restarts at random points. It returns the IDs
// of the results by key.
func runTies(t *testing.T, pipeline string, records []tiedRecord, random *rand.Rand) map[string][]string {
	o := load(t, "job.yaml", pipeline)
	o.Random, o.Unaligned = random, random.IntN(2) == 0
	job, err := offline.Start(o)
	must(t, err)
	defer job.Close()

	for _, in := range records {
		r := record.Record{Key: []byte(in.key), Timestamp: int64(in.time)}
		r.Headers = []record.Header{{Key: []byte("id"), Value: []byte(strconv.Itoa(in.id))}}
		if in.v != "" {
			r.Value = fmt.Appendf(nil, `{"v":%s,"t":%d}`, in.v, in.time)
		}
		_, err := job.Append("in", r)
		must(t, err)
		must(t, job.Step(t.Context(), random.IntN(4)))
		if random.IntN(8) == 0 {
			must(t, job.Checkpoint(t.Context()))
		}
		if random.IntN(12) == 0 {
			o.Subtasks = 1 + random.IntN(3)
			must(t, job.Restart(o))
		}
	}
	must(t, job.Finish(t.Context()))

	ids := map[string][]string{}
	for _, r := range job.Output("out") {
		ids[string(r.Key)] = append(ids[string(r.Key)], string(r.Headers[0].Value))
	}
	return ids
}

func TestThenByAgreesWithAnOracleOnRandomValuesAndTombstones(t *testing.T) {
	const sorts = `key: key, filter: "true", order: event_time`
	neighbors := []string{`filter: "true"`, sorts, `key: key, deduplicate: {within: 1ms, then_by: [t desc]}`}
	for seed := range uint64(108) {
		random := rand.New(rand.NewPCG(seed, 1))
		before, after := neighbors[seed%2], neighbors[seed/2%3]
		thenBy := []string{"v", "v desc", "t desc, v"}[seed/6%3]
		pipeline := fmt.Sprintf(`
version: 1
job: j
optimizer: {rules: %t}
sources: {a: {topic: in, format: json, time: {from: t, disorder: 2ms, idle: never}}}
operators:
  before: {from: a, %s}
  first: {from: before, key: key, deduplicate: {within: %dms, then_by: [%s]}}
  after: {from: first, %s}
sinks: {out: {from: after, topic: out}}`, seed/18%2 == 0, before, tiedWithin, thenBy, after)

		records := randomTies(random)
		got := runTies(t, pipeline, records, random)
		for _, key := range []string{"0", "1", "2"} {
			if want := passingIDs(records, key, thenBy == "v desc"); !slices.Equal(got[key], want) {
				t.Fatalf("seed %d, key %s: got %v, want %v\n%v%s", seed, key, got[key], want, records, pipeline)
			}
		}
	}
}
