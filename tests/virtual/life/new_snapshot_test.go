package life

import (
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

func TestANewSnapshotIsDamageUntilItsReload(t *testing.T) {
	const advice = "weir rebuild FILE --reload stock"
	for _, flag := range []string{"", " --in-job"} {
		withStock(t, func(j *stockJob) {
			j.awaitVerdict(time.Minute, jobstatus.VerdictHealthy)

			// The second round shows that an earlier reload does not cover a later snapshot.
			for _, last := range []string{"last 3", "last 7"} {
				j.send("first 2", last)
				j.awaitVerdict(time.Minute, jobstatus.VerdictDamaged, "table stock has a new snapshot", advice)
				j.job.stop(j.instance)
				j.start()
				j.expect(0, "rebuild"+flag)
				time.Sleep(time.Minute)
				j.awaitVerdict(time.Minute, jobstatus.VerdictDamaged, advice)

				j.expect(0, "rebuild --reload stock"+flag)
				time.Sleep(time.Minute)
				j.awaitVerdict(eventMemory, jobstatus.VerdictHealthy)
			}
			j.awaitRows(2, 7)
		})
	}
}
