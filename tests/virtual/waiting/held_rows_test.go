package waiting

import (
	"bytes"
	"slices"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/tests/virtual"
)

// Each record has a row of its own with two legs. The rows are so large that a few dozen exceed the
// memory of the outputs.
const largeTotals = `CREATE TABLE total (id INT PRIMARY KEY, total BIGINT, filler STRING) WITH ('topic' = 'answers',
  'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO total SELECT id, SUM(y), REPEAT('x', 500000)
FROM (SELECT id, twice(x) AS y FROM asks UNION ALL SELECT id, -2 * x FROM asks) GROUP BY id;`

func (j *job) awaitHeldBlocks() {
	j.t.Helper()
	j.await("a checkpoint with rows from disk", func(s jobstatus.Status) bool {
		m, err := sidecar.LastCommitted(j.t.Context(), j.settings, j.catalog())
		return err == nil && s.Checkpoints.Committed != nil &&
			slices.ContainsFunc(m.InFlight, func(f record.InFlight) bool { return f.IsHeldBlock() })
	})
}

func TestRowsOnDiskSurviveAKillAndASavepoint(t *testing.T) {
	testrun.Slow(t)
	virtual.Test(t, func(t *testing.T) {
		const rows = 50
		j := newJob(t)
		j.edit(largeTotals)
		j.function.limit.Store(1)
		j.produce(1, false)
		j.start()
		j.awaitSettled(1, true)

		j.produce(rows-1, false)
		j.awaitHeldBlocks()
		j.kill()
		j.start()
		j.awaitHeldBlocks()
		j.stop()
		_, err := sidecar.CreateSavepoint(t.Context(), j.settings, "held", func(string, int64) {})
		must(t, err)

		j.function.limit.Store(noLimit)
		j.settings.Restore.Savepoint = "held"
		j.start()
		j.awaitSettled(rows, true)
		j.stop()

		written := j.kafka.ReadCommitted("answers")
		for _, r := range written {
			if !bytes.Contains(r.Value, []byte(`"total":0,`)) {
				t.Errorf("committed %.40s", r.Value)
			}
		}
		if len(written) != rows {
			t.Errorf("%d records are written, want %d", len(written), rows)
		}
	})
}
