package waiting

import (
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/virtual"
)

func TestAStopDrainsTheQueueOfASlowFunction(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newJob(t)
		j.function.delay.Store(int64(50 * time.Millisecond))
		j.produce(10_000, false)
		j.edit(oldSQL)
		j.start()
		j.awaitRecords("answers", 20)
		j.stop()

		if n := j.inFlight(); n != 0 {
			t.Errorf("the stop has left %d records in flight", n)
		}
	})
}

func TestAStopKeepsTheRecordsOfACallThatHangs(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newJob(t)
		j.policy = ", 'timeout' = '1h'"
		j.function.delay.Store(int64(time.Hour))
		j.produce(total, false)
		j.edit(newSQL)
		j.settings.Timeouts.Shutdown = 8 * time.Second
		j.settings.Checkpoint.Alignment.Timeout = time.Hour
		j.start()
		j.await("a barrier behind a call", func(s jobstatus.Status) bool {
			return j.function.calls.Load() > 0 && len(s.Checkpoints.InProgress) > 0
		})
		j.stop()

		j.function.delay.Store(0)
		j.finish()
	})
}

// The call takes two records at a time, so the others wait in channels, and then in the replay queue.
const keyedCall = pipelineHead + `sources:
  asks: {topic: asks, format: json}
operators:
  doubled: {from: asks, key: "id % 10", call: {url: "URL", batch: 1, lanes: 1}}
  rows: {from: doubled, map: {id: "int(value / 2)"}}
sinks:
  answers: {from: rows, topic: answers}
`

func TestStopsDuringAnOutageKeepTheRecordsInFullChannels(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newJob(t)
		j.function.limit.Store(stuckAt)
		j.produce(total, false)
		j.load("job.yaml", keyedCall)
		j.settings.Buffers.Exchange = 1 << 10
		for range 2 {
			j.start()
			j.awaitOutage()
			j.stop()
		}

		j.function.limit.Store(noLimit)
		j.start()
		j.awaitRecords("answers", total)
		j.stop()
		wantEachOnce(t, answersOf(t, j.kafka.ReadCommitted("answers")), total, 10)
	})
}
