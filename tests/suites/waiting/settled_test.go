package waiting

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/sidecar"
)

// Each record has two legs that cancel each other, and only one of them needs the function.
const balancedLegs = `CREATE TABLE total (id INT PRIMARY KEY, legs BIGINT, total BIGINT) WITH ('topic' = 'answers',
  'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO total SELECT 1, COUNT(*), SUM(y) FROM (SELECT twice(x) AS y FROM asks UNION ALL SELECT -2 * x FROM asks);`

// awaitSettled waits for a committed checkpoint whose results reflect the given number of records. itself
// tells whether that checkpoint is settled.
func (j *job) awaitSettled(records int64, itself bool) {
	j.t.Helper()
	j.await("the positions of the results", func(s admin.Status) bool {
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
		j.await("a notice", func(s admin.Status) bool {
			return slices.ContainsFunc(s.Notices, func(n admin.Notice) bool { return n.Cause == "unsettled_held" })
		})
		j.awaitSettled(4, false)
	}

	j.function.limit.Store(noLimit)
	j.produce(2, false)
	j.awaitSettled(8, true)
	j.stop()
	var last string
	for _, r := range j.kafka.ReadCommitted("answers") {
		last = string(r.Value)
		if !strings.Contains(last, `"total":0`) {
			t.Errorf("committed %s", last)
		}
	}
	if !strings.Contains(last, `"legs":16`) {
		t.Errorf("the last row is %s", last)
	}
}
