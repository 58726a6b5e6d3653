package sql

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

const (
	unmatchedIsZero = "SELECT COALESCE(a.k, b.k), COALESCE(b.n, 0) FROM "
	leftJoined      = unmatchedIsZero + "live a LEFT JOIN delayed b ON a.k = b.k"
	fullJoin        = "SELECT COALESCE(a.k, b.k), COALESCE(a.n * b.n, 0) FROM live a FULL JOIN "
	hourOfState     = "SET 'table.exec.state.ttl' = '1 h';"
)

// histories has a letter for each record of a key of x: U for unmatched, M for matched and T for a tombstone.
func histories(job *offline.Job) map[string]string {
	byKey := map[string]string{}
	for _, r := range job.Output("x") {
		switch string(r.Value) {
		case "":
			byKey[string(r.Key)] += "T"
		case `{"n":0}`:
			byKey[string(r.Key)] += "U"
		default:
			byKey[string(r.Key)] += "M"
		}
	}
	return byKey
}

// sendMatches gives each key a left row and up to two right rows, which may be older.
func sendMatches(t *testing.T, job *offline.Job, random *rand.Rand, keys int) {
	for k := range keys {
		at := sharedClock - 60_000 + 10*k
		for _, left := range []string{"live", "stock"} {
			sharedRow{left, k, k, 1, at}.sendTo(t, job)
		}
		must(t, job.Step(t.Context(), random.IntN(3)))

		for n := range 1 + random.IntN(2) {
			for _, right := range []string{"delayed", "rates"} {
				sharedRow{right, k, k, n + 1, at + random.IntN(3) - 1}.sendTo(t, job)
			}
		}
		if k%4 == 0 {
			disturb(t, job, random)
		}
	}
}

func TestAMatchReplacesTheUnmatchedRowInOneStep(t *testing.T) {
	wantHistories(t, `^U?M+$`, map[string]string{
		"left":        leftJoined,
		"right":       unmatchedIsZero + "delayed b RIGHT JOIN live a ON a.k = b.k",
		"full":        fullJoin + "(SELECT * FROM delayed WHERE n = 1) b ON a.k = b.k",
		"left table":  unmatchedIsZero + "stock a LEFT JOIN delayed b ON a.k = b.k",
		"right table": unmatchedIsZero + "live a LEFT JOIN rates b ON a.k = b.k",
		"tables":      unmatchedIsZero + "stock a LEFT JOIN rates b ON a.id = b.id",
	})
}

// With several unmatched rows for a key, one of them can arrive after the whole replacement of another.
func TestOverlappingReplacementsWriteNoTombstone(t *testing.T) {
	wantHistories(t, `^[UM]*M$`, map[string]string{
		"full":  fullJoin + "delayed b ON a.k = b.k",
		"chain": leftJoined + " LEFT JOIN rates c ON a.id = c.id",
	})
}

func wantHistories(t *testing.T, pattern string, queries map[string]string) {
	const keys = 60
	valid := regexp.MustCompile(pattern)
	for name, query := range queries {
		for i, settings := range []string{"", hourOfState, "SET 'weir.order' = 'time';"} {
			o := sharedOptions(t, settings+insertInto("x", query), nil)
			o.EveryUpdate = true // net changes would hide a tombstone
			for seed := range testrun.Seeds(t, 3) {
				t.Run(fmt.Sprint(name, "/", i, "/", seed), func(t *testing.T) {
					o.Random, o.Subtasks = rand.New(rand.NewPCG(seed, 0)), 3
					job, err := offline.Start(o)
					must(t, err)
					for range 2 * keys { // the left rows get the higher offsets, and so win a tie
						sharedRow{"live", -1, keys, 1, sharedClock - 60_000}.sendTo(t, job)
					}
					must(t, job.Commit(t.Context()))
					sendMatches(t, job, o.Random, keys)
					must(t, job.Finish(t.Context()))

					got := histories(job)
					for k := range keys {
						if history := got[fmt.Sprintf(`{"k":%d}`, k)]; !valid.MatchString(history) {
							t.Errorf("the key %d has the records %q", k, history)
						}
					}
				})
			}
		}
	}
}

func TestTheRecordsOfARowWhoseMatchChanges(t *testing.T) {
	const (
		tables    = unmatchedIsZero + "stock a LEFT JOIN rates b ON a.id = b.id AND a.n <= b.n"
		unmatched = tables + " WHERE b.n IS NULL"
	)
	changes := []sharedRow{
		{topic: "stock", n: 1}, {topic: "rates", n: 2}, {topic: "stock", n: 3}, {topic: "stock", n: 2},
		{topic: "rates", n: -1}, {topic: "stock", n: -1},
	}
	for query, want := range map[string]string{tables: "UMUMUT", unmatched: "UTUTUT"} {
		job := startShared(t, insertInto("x", query), nil)
		for i, r := range changes {
			r.ts = sharedClock + i
			r.sendTo(t, job)
			must(t, job.Commit(t.Context()))
			must(t, job.Restart(job.Options()))
			if got := histories(job)[`{"k":0}`]; got != want[:i+1] {
				t.Fatalf("%s has the records %q, want %q", query, got, want[:i+1])
			}
		}
	}
}

func TestARowThatGetsAnotherMatchHasNoTombstone(t *testing.T) {
	for _, on := range []string{"a.n = b.n", "a.id = b.id AND a.n BETWEEN b.n AND b.n + 0"} {
		o := sharedOptions(t, insertInto("x", unmatchedIsZero+"stock a LEFT JOIN rates b ON "+on), nil)
		o.Random, o.Subtasks, o.EveryUpdate = rand.New(rand.NewPCG(1, 0)), 3, true
		job, err := offline.Start(o)
		must(t, err)
		for n := 1; n < 5; n++ {
			sharedRow{"rates", 0, n, n, sharedClock}.sendTo(t, job)
		}

		for i := range 40 {
			must(t, job.Commit(t.Context()))
			n := o.Random.IntN(5)
			sharedRow{"stock", 0, 0, n, sharedClock + i}.sendTo(t, job)
			must(t, job.Commit(t.Context()))
			wantCompacted(t, job, "x", map[string]string{`{"k":0}`: fmt.Sprintf(`{"n":%d}`, n)})
		}
		if got := histories(job)[`{"k":0}`]; strings.Contains(got, "T") {
			t.Errorf("with %s, the records are %s", on, got)
		}
	}
}

func TestACheckpointHasTheTombstonesOfAllFilteredMatches(t *testing.T) {
	job := startShared(t, insertInto("x", leftJoined+" WHERE COALESCE(b.n, 0) < 1"), nil)
	for i, topic := range []string{"live", "delayed"} {
		for k := range 2500 {
			sharedRow{topic, k, k, 1, sharedClock}.sendTo(t, job)
		}
		must(t, job.Commit(t.Context()))
		if got, want := len(compactedTopic(job, "x")), 2500*(1-i); got != want {
			t.Fatalf("after %s, x has %d rows, want %d", topic, got, want)
		}
	}
}

func TestAReplacedRowDoesNotDeleteALaterRowOfAnotherInsert(t *testing.T) {
	unmatched := insertInto("x", leftJoined+" WHERE COALESCE(b.n, 0) < 1")
	job := startShared(t, unmatched+"INSERT INTO x SELECT k, n FROM rates;", nil)
	for topic := range strings.FieldsSeq("live delayed rates") {
		sharedRow{topic, 0, 0, 5, sharedClock}.sendTo(t, job)
		must(t, job.Settle(t.Context()))
	}
	must(t, job.Commit(t.Context()))
	wantCompacted(t, job, "x", map[string]string{`{"k":0}`: `{"n":5}`})
}
