//go:build integration

package sql

import (
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/history/edittest"
)

func TestReleasedEditsOfViewsStayAccepted(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 65))
	count := int(testrun.Seeds(t, 80))

	var edits []edittest.Edit
	for len(edits) < count {
		for _, jobs := range randomEdits(random) {
			edits = append(edits, edittest.Edit{Before: jobs[0].script(), Now: jobs[1].script()})
		}
	}
	random.Shuffle(len(edits), func(a, b int) { edits[a], edits[b] = edits[b], edits[a] })
	edittest.Compare(t, ".sql", edits[:count])
}

func TestReleasedEditsOfWholeQueriesStayAccepted(t *testing.T) {
	t.Parallel()
	var edits []edittest.Edit
	for seed := range testrun.Seeds(t, 20) {
		job, timed := newBank(t, seed), seed%4 == 3
		before := job.randomScript(timed)
		now := job.randomScript(timed)
		edits = append(edits, edittest.Edit{Before: before, Now: now})
	}
	edittest.Compare(t, ".sql", edits)
}
