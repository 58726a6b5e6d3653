package sql

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
)

func startTies(t *testing.T, note string) *scores {
	query := "SELECT id, 0, LEFT(note, 1) FROM (SELECT id, note FROM items QUALIFY RANK() OVER (ORDER BY n DESC) = 1)"
	return &scores{job: startRanking(t, rankingSink("best", query), 1), points: map[int]int{}, note: note}
}

// leaderID is the row that keeps the ties out of the list.
const leaderID = 9999

func TestMoreThanAThousandRowsMayShareAPlace(t *testing.T) {
	s := startTies(t, "n")
	wantRows := func(want int) {
		t.Helper()
		must(t, s.job.Commit(t.Context()))
		must(t, s.job.Restart(s.job.Options()))
		if got := len(compactedTopic(s.job, "best")); got != want {
			t.Fatalf("the topic has %d rows, want %d", got, want)
		}
	}

	s.set(t, leaderID, 2)
	wantRows(1)
	for id := range 1200 {
		s.set(t, id, 1)
	}
	wantRows(1)
	s.set(t, leaderID, -1)
	wantRows(1200)
	s.set(t, 999, -1) // the last one in the order of texts
	wantRows(1199)
	s.set(t, leaderID, 2)
	wantRows(1)
}

func TestTiesAreBoundedInBytes(t *testing.T) {
	s := startTies(t, strings.Repeat("n", 1_000_000))
	s.set(t, leaderID, 2)
	must(t, s.job.Commit(t.Context()))
	for id := range 34 {
		s.set(t, id, 1)
	}
	must(t, s.job.Settle(t.Context()))

	s.set(t, leaderID, -1)
	if err := s.job.Settle(t.Context()); err == nil || !strings.Contains(err.Error(), "more than 32 MiB") {
		t.Errorf("the error is %v, want one that names the limit", err)
	}
}

// A ranking keeps only the first of its large rows in memory.
func TestTiesOfLargeRowsAreThoseOfSmallOnes(t *testing.T) {
	for seed := range uint64(6) {
		random := rand.New(rand.NewPCG(seed, 0))
		oneOf := func(texts ...string) string { return texts[random.IntN(len(texts))] }
		query := "SELECT id, " + oneOf("0", "rn") + ", LEFT(note, 5) FROM (SELECT id, note, " + oneOf("RANK", "DENSE_RANK") +
			"() OVER (ORDER BY n DESC) AS rn FROM (SELECT id, n, RPAD(note, @, '.') AS note FROM " +
			oneOf("events", "items") + ")) WHERE rn <= " + oneOf("1", "3")
		start := func(length string) *offline.Job {
			job, err := offline.Start(withoutWatermark(t, rankingSink("best", strings.Replace(query, "@", length, 1)), seed))
			must(t, err)
			return job
		}
		large, small := start("140000"), start("5")

		for from := 0; from < 40; from += 10 {
			appendRanked(t, large, from, from+10)
			appendRanked(t, small, from, from+10)
			wantSameTopics(t, large, small, []string{"best"})
		}
	}
}
