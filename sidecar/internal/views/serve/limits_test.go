package serve

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestLimitsFollowTheMemoryAndTheOpenFiles(t *testing.T) {
	for want, l := range map[int64]limits{
		10_000: newLimits(8<<30, 65536), 1638: newLimits(1<<30, 0), 170: newLimits(0, 1024), 96: newLimits(1<<20, 0),
	} {
		if large := l.weightOf(&request{bytes: maxBodyBytes}); l.maxWaits != want || large != min(13, want/96) {
			t.Errorf("%d reads may wait, and a large one counts as %d; want %d reads", l.maxWaits, large, want)
		}
	}
}

// The streams share the hashes of the changes, and a small budget for their large events.
func TestManyStreamsGetTheirOwnChanges(t *testing.T) {
	const values = 10
	random, j := rand.New(rand.NewPCG(1, 2)), newJob(t)
	in := j.instance()
	in.largeEvents.TryAcquire(in.maxEventBytes - 11*smallEvent)
	in.reach(j.commit())
	var clients []*client
	for i := range 200 {
		c := newClient(t, fmt.Sprintf("n=%d.0", i%values))
		if i >= 100 {
			c.filter += fmt.Sprint("&id=", i/values)
		}
		c.connect(in)
		c.reach(j.last)
		clients = append(clients, c)
	}

	for range 5 {
		var changes []row
		for range 10 {
			id, n := fmt.Sprint(10+random.IntN(10)), random.IntN(values+1)-1
			changes = append(changes, row{id, n, strings.Repeat("x", smallEvent)})
		}
		all := in.reach(j.commit(changes...)).Rows
		for i, c := range clients {
			isOther := func(r row) bool { return r.N != i%values || i >= 100 && r.ID != fmt.Sprint(i/values) }
			wantRows(t, c.reach(j.last), slices.DeleteFunc(slices.Clone(all), isOther)...)
			c.wantResets("start")
		}
	}
}
