package sql

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// unfairSource makes a job with two subtasks run only one of them, until fair is set.
type unfairSource struct {
	subtask uint64
	fair    rand.Source
}

func (s *unfairSource) Uint64() uint64 {
	if s.fair != nil {
		return s.fair.Uint64()
	}
	return math.MaxUint64 - 1 + s.subtask // large channels, and no simulated stalls
}

// The join that the fact has asked gets no turn, while the later versions of the fact keep coming.
func TestAStarQueuesALimitedNumberOfVersions(t *testing.T) {
	const versions, versionBytes, mostBytes = 1500, 16 << 10, 12 << 20
	for try := range 64 {
		turns := &unfairSource{subtask: uint64(try % 2)}
		f := startVersionFeed(t, nil, offline.Options{Random: rand.New(turns), Subtasks: 2, Unaligned: true})
		home := slices.IndexFunc(f.Plan().Steps, func(s topology.Step) bool { return s.Name == "o-join-y.rows" })
		stats := &f.Stats(try % 2).Steps[home]
		send := func(n int) {
			value := fmt.Appendf(nil, `{"id":%d,"n":%d,"x":%d,"y":"%s"}`, try, n, try+1, strings.Repeat("a", versionBytes))
			_, err := f.Append("f", record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, try), Value: value})
			must(t, err)
		}

		must(t, f.Settle(t.Context())) // both subtasks must first find the dimensions empty
		send(0)
		must(t, f.Step(t.Context(), 20))
		if stats.RecordsIn.Load() == 0 || stats.RecordsOut.Load() > 0 {
			continue // the subtask that runs lacks the fact, or has both its joins
		}

		for n := 1; n < versions; n++ {
			send(n)
			must(t, f.Step(t.Context(), 2))
		}
		if queued := stats.RecordsIn.Load() * versionBytes; queued > mostBytes || queued < mostBytes/4 {
			t.Errorf("%d bytes wait", queued)
		}

		turns.fair = rand.NewPCG(1, 0)
		must(t, f.Checkpoint(t.Context()))
		must(t, f.Restart(f.Options()))
		must(t, f.Commit(t.Context()))
		if got := len(f.Output("o")); got != versions {
			t.Errorf("the sink has %d of %d versions", got, versions)
		}
		return
	}
	t.Fatal("no fact has waited for the other subtask")
}
