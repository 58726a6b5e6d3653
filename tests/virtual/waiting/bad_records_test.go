package waiting

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/virtual"
)

const deadLetters = ", 'on_error' = 'dead_letter', 'dead_letter' = 'dead'"

func TestARunOfBadRecordsDoesNotBlockTheGoodOnes(t *testing.T) {
	for before, bad := range map[int]int{0: 3000, 200: 12_000} {
		virtual.Subtest(t, fmt.Sprint("after ", before), func(t *testing.T) {
			j := newJob(t)
			j.policy = deadLetters
			j.produce(before, false)
			j.produce(bad, true)
			j.produce(200, false)
			j.edit(newSQL)
			j.start()
			j.awaitRecords("answers", before+200)
			j.stop()

			if good, dead := j.kafka.ReadCommitted("answers"), j.kafka.ReadCommitted("dead"); len(good) != before+200 ||
				len(dead) != bad {
				t.Errorf("%d answers and %d dead letters", len(good), len(dead))
			}
		})
	}
}

func TestGoodRecordsBetweenTwoRunsOfBadOnesPassAfterAStart(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const bad, good = 400, 1600
		j := newJob(t)
		j.policy = deadLetters
		j.produce(bad, true)
		j.produce(good, false)
		j.produce(bad, true)
		j.edit(newSQL)
		j.start()
		j.awaitRecords("answers", good)
		j.awaitRecords("dead", 2*bad)
	})
}

func TestABrokenFunctionStillMakesRecordsWait(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newJob(t)
		j.policy = deadLetters
		j.produce(2000, false)
		j.edit(newSQL)
		j.start()
		j.awaitRecords("answers", j.produced)

		j.function.broken.Store(true)
		j.produce(2000, false)
		j.awaitOutage()
		calls := j.function.calls.Load()
		j.await("further tries", func(jobstatus.Status) bool { return j.function.calls.Load() > calls+16 })
		j.stop()

		dead := len(j.kafka.ReadCommitted("dead"))
		if most := 9 * j.settings.Subtasks; dead > most { // a subtask takes ten failures for an outage
			t.Errorf("%d dead letters, want at most %d", dead, most)
		}

		j.function.broken.Store(false)
		j.start()
		j.awaitRecords("answers", j.produced-dead)
	})
}

func TestARunOfBadRecordsIsNotDropped(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newJob(t)
		j.policy = ", 'on_error' = 'drop'"
		j.produce(200, false)
		j.produce(2000, true)
		j.edit(newSQL)
		j.start()
		j.awaitOutage()
	})
}
