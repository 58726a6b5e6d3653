package sql

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
)

// hourBehind is how many milliseconds the stream delayed lags in these tests.
const hourBehind = 3_600_000

func ratesOf(topic, stream, key string) string {
	return insertInto(topic, "SELECT a.id, b.n FROM "+stream+" a LEFT JOIN rates FOR SYSTEM_TIME AS OF a.ts b ON "+key)
}

// tick lets four seconds pass, and sends a record to one partition of each stream.
func tick(t *testing.T, id int, jobs ...*offline.Job) (now int) {
	for _, job := range jobs {
		job.Wait(4 * time.Second)
	}

	now = int(jobs[0].Now().UnixMilli())
	sharedRow{"live", id, 0, id % 4, now}.sendTo(t, jobs...)
	sharedRow{"delayed", id, 0, id % 4, now - hourBehind}.sendTo(t, jobs...)
	return now
}

func TestStreamsThatShareAQuietTableAreIndependent(t *testing.T) {
	withSeeds(t, 4, func(t *testing.T, random *rand.Rand) {
		first, second := ratesOf("x", "live", "a.n = b.k"), ratesOf("y", "delayed", "a.n = b.k")
		both, x, y := startShared(t, first+second, random), startShared(t, first, nil), startShared(t, second, nil)

		for k := range random.IntN(5) {
			sharedRow{"rates", k, k, k, sharedClock - 2*hourBehind}.sendTo(t, both, x, y)
		}

		for id := range 80 {
			tick(t, id, both, x, y)
			wantSameRows(t, both, x, "x", id)
			wantSameRows(t, both, y, "y", id)

			if random.IntN(25) == 0 { // all jobs crash, because a restart delays idleness
				for _, job := range []*offline.Job{both, x, y} {
					must(t, job.Restart(job.Options()))
				}
			}
		}

		if n := len(both.Output("x")); n < 40 {
			t.Errorf("%d of 80 live records have come out", n)
		}
	})
}

// A change may delay the live join, so only the final rows of that join are compared.
func TestChangesOfASharedTableGiveEachJoinItsOwnResults(t *testing.T) {
	t.Parallel()
	withSeeds(t, 4, func(t *testing.T, random *rand.Rand) {
		first, second := ratesOf("x", "live", "a.n = b.k"), ratesOf("y", "delayed", "a.n = b.k")

		for _, lags := range [][]int{{0}, {hourBehind}, {hourBehind, hourBehind - 60_000}, {hourBehind, 0}} {
			both, x, y := startShared(t, first+second, random), startShared(t, first, nil), startShared(t, second, nil)

			for id := range 60 {
				now := tick(t, id, both, x, y)
				if k := random.IntN(24); k < 4 { // each partition has its own lag
					sharedRow{"rates", id, k, id, now - lags[k%len(lags)]}.sendTo(t, both, x, y)
				}
				wantSameRows(t, both, y, "y", id)

				if random.IntN(25) == 0 {
					for _, job := range []*offline.Job{both, x, y} {
						must(t, job.Restart(job.Options()))
					}
				}
			}

			if lags[0] == 0 { // otherwise the changes are late for x, and apply whenever they arrive
				both.End()
				x.End()
				wantSameRows(t, both, x, "x", 60)
			}
		}
	})
}

func TestAJoinDoesNotPassADeleteThatWaitsInASharedTable(t *testing.T) {
	for _, crashes := range []bool{false, true} {
		first := ratesOf("x", "live", "a.k = b.k")
		both, x := startShared(t, first+ratesOf("y", "delayed", "a.k = b.k"), nil), startShared(t, first, nil)
		sharedRow{"rates", 0, 0, 5, sharedClock}.sendTo(t, both, x)

		for id := range 30 {
			tick(t, id, both, x)
			if id == 10 {
				sharedRow{topic: "rates", n: -1}.sendTo(t, both, x)
			}
			must(t, both.Commit(t.Context()))
			if crashes && id == 10 {
				must(t, both.Restart(both.Options()))
			}
		}

		both.End()
		x.End()
		wantSameRows(t, both, x, "x", 30)
	}
}

func TestAQueryOnArrivalDoesNotCoupleItsStreams(t *testing.T) {
	window := insertInto("x", strings.Replace(formsInTime[0], "$S", "live", 1))
	for _, other := range []string{
		"SELECT k, SUM(n) FROM (SELECT k, n FROM live UNION ALL SELECT k, n FROM delayed) GROUP BY k",
		"SELECT a.id, b.n FROM live a JOIN delayed b ON a.id = b.id",
	} {
		both, x := startShared(t, window+insertInto("y", other), nil), startShared(t, window, nil)
		for id := range 20 {
			tick(t, id, both, x)
			wantSameRows(t, both, x, "x", id)
		}

		if len(x.Output("x")) == 0 {
			t.Error("no window has closed")
		}
	}
}
