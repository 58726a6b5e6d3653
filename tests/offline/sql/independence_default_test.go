package sql

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// warnsOfEventTime reports whether an edit from one job to another warns of other timestamps.
func warnsOfEventTime(before, now *offline.Job) bool {
	var positions []record.Position
	for _, s := range before.Plan().Sources {
		positions = append(positions, record.Position{Source: s.Name, Clock: record.Clock{Timed: s.Time.IsEventTime()}})
	}
	stored := before.Plan().Blueprint()
	stored.NoteClocks(positions)

	warns := func(c topology.Change) bool { return c.Warning && strings.Contains(c.Reason, "Kafka timestamps") }
	list := topology.Compare(stored, now.Plan().Blueprint(), func(string) bool { return false })
	return slices.ContainsFunc(list, func(t topology.Transition) bool { return slices.ContainsFunc(t.Changes, warns) })
}

func TestAQueryChangesAnotherOnlyAfterAWarning(t *testing.T) {
	changed := 0
	withSeeds(t, 6, func(t *testing.T, random *rand.Rand) {
		settings := []string{"", "", declaredTime}[random.IntN(3)]
		kept := settings + composeQuery(random, "x", formsWithTimestamps)
		other := composeQuery(random, "y", formsInTime, sharedTables)
		t.Log(kept + other)

		alone, both := startShared(t, kept, nil), startShared(t, kept+other, nil)
		warns := warnsOfEventTime(alone, both)
		if back := warnsOfEventTime(both, alone); back != warns || warns && settings != "" {
			t.Errorf("adding the query warns: %t, and removing it: %t", warns, back)
		}

		for id := range 20 {
			randomRow(random, id).sendTo(t, alone, both)
			must(t, alone.Commit(t.Context()))
			must(t, both.Commit(t.Context()))
			if !warns {
				wantSameRows(t, both, alone, "x", id)
			}
		}
		if !maps.Equal(compactedTopic(alone, "x"), compactedTopic(both, "x")) {
			changed++
		}
	})

	if changed == 0 && !testing.Short() {
		t.Error("no query has changed another")
	}
}
