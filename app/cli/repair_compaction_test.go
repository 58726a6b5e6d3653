package cli

import (
	"fmt"
	"testing"
)

func TestARollbackDeletesNewKeysFromATopicThatWasCompactedEarlier(t *testing.T) {
	t.Parallel()
	r := newFakeRepairRig(t, 0)
	good, bad := r.script(sumOfSmall), r.script(sumOfAll)
	r.kafka.DeleteTopic(r.job + "-totals")
	r.says("v1", []string{"topics", "create", good, "--partitions=1"}, exitFine)
	r.run(good)
	r.order("old", 1) // kfake would otherwise move the start of the log
	r.awaitTotals("old=1")
	for n := 1; n <= 3; n++ {
		r.order("quiet", 1)
		r.awaitTotals(fmt.Sprint("old=1 quiet=", n))
	}
	r.fake.Compact()
	if len(r.resultsOf(r.job).records) == 4 {
		t.Fatal("compaction has removed no record")
	}
	r.order("old", 1) // kfake also removes markers, and those gaps must precede the last row of the savepoint
	r.awaitTotals("old=2 quiet=3")

	finish := r.roll("upgrade", bad)
	r.run(bad)
	finish()
	r.order("quiet", 70)
	r.order("wrong", 70)
	r.awaitTotals("old=2 quiet=73 wrong=70")

	finish = r.roll("rollback", good, "--yes")
	r.run(good)
	finish()
	r.awaitTotals("old=2 quiet=3")
}
