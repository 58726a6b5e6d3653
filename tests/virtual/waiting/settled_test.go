package waiting

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// Each record has two legs that cancel each other, and only one of them needs the function.
const balancedLegs = `CREATE TABLE total (id INT PRIMARY KEY, legs BIGINT, total BIGINT) WITH ('topic' = 'answers',
  'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO total SELECT 1, COUNT(*), SUM(y) FROM (SELECT twice(x) AS y FROM asks UNION ALL SELECT -2 * x FROM asks);`

// awaitSettled waits for a committed checkpoint whose results reflect the given number of records. itself
// tells whether that checkpoint is settled.
func (j *job) awaitSettled(records int64, itself bool) {
	j.t.Helper()
	j.await("the positions of the results", func(s jobstatus.Status) bool {
		m, err := sidecar.LastCommitted(j.t.Context(), j.settings, j.catalog())
		if err != nil || s.Checkpoints.Committed == nil {
			return false
		}

		settled, left := m.LastSettled(), records
		for _, p := range settled.Positions {
			left -= p.Offset
		}
		return left == 0 && itself == (settled.Checkpoint == m.Checkpoint)
	})
}

func TestAnOutageHoldsHalfOfAChangeThroughRestarts(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newJob(t)
		j.edit(balancedLegs)
		j.function.limit.Store(4)
		j.produce(4, false)
		j.start()
		j.awaitSettled(4, true)

		j.produce(2, false)
		j.awaitOutage()
		for _, end := range []func(){j.kill, j.stop} {
			end()
			j.start()
			j.awaitHeldRows()
			j.awaitSettled(4, false)
		}

		j.function.limit.Store(noLimit)
		j.produce(2, false)
		j.awaitSettled(8, true)
		j.stop()
		j.wantBalancedLegs(16)
	})
}

func (j *job) awaitHeldRows() {
	j.await("a notice", func(s jobstatus.Status) bool {
		return slices.ContainsFunc(s.Notices, func(n jobstatus.Notice) bool { return n.Cause == "unsettled_held" })
	})
}

func (j *job) wantBalancedLegs(legs int) {
	var last string
	for _, r := range j.kafka.ReadCommitted("answers") {
		last = string(r.Value)
		if !strings.Contains(last, `"total":0`) {
			j.t.Errorf("committed %s", last)
		}
	}
	if !strings.Contains(last, fmt.Sprint(`"legs":`, legs)) {
		j.t.Errorf("the last row is %s", last)
	}
}

func TestAnOutageDoesNotPauseOtherQueries(t *testing.T) {
	virtual.Test(t, testAnOutageDoesNotPauseOtherQueries)
}

func testAnOutageDoesNotPauseOtherQueries(t *testing.T) {
	j := newJob(t)
	j.kafka.CreateExactTopic("clicks", 1)
	j.edit(balancedLegs + `CREATE TABLE clicks (id INT) WITH (KAFKA, 'topic' = 'clicks');
INSERT INTO copies SELECT id FROM clicks;`)
	j.function.limit.Store(40)
	j.produce(40, false)
	j.start()
	j.awaitSettled(40, true)

	j.produce(6, false)
	j.awaitOutage()
	j.awaitHeldRows()
	j.kafka.Produce("clicks", kafkatest.Record{Value: []byte(`{"id":1}`)})
	j.awaitRecords("copies", 1)

	j.function.limit.Store(noLimit)
	j.awaitSettled(47, true)
	j.stop()
	j.wantBalancedLegs(92)
}
