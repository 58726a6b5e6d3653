package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/tool/offline"
	"github.com/weirstream/weir/record"
)

const miniBatch = "SET 'table.exec.mini-batch.enabled' = 'true';"

func TestMiniBatchWritesOneRowPerCheckpointAndKeepsState(t *testing.T) {
	job, err := offline.Start(load(t, "job.sql", totals))
	must(t, err)
	for _, step := range []struct {
		setting, last string
		rows          int
	}{{"", `{"n":15}`, 3}, {miniBatch, `{"n":30}`, 4}, {"", `{"n":45}`, 7}} {
		must(t, job.Restart(load(t, "job.sql", step.setting+totals)))
		for range 3 {
			_, err := job.Append("orders", record.Record{Value: []byte(`{"shop":"a","n":5}`)})
			must(t, err)
		}
		must(t, job.Commit(t.Context()))
		written := job.Output("result")
		if last := string(written[len(written)-1].Value); len(written) != step.rows || last != step.last {
			t.Fatalf("%d rows end with %s, want %+v", len(written), last, step)
		}
	}
}

func TestMiniBatchWritesAKeyThatExpiresBeforeTheCheckpoint(t *testing.T) {
	const week = 7 * 86_400_000
	job, err := offline.Start(load(t, "job.sql", miniBatch+oneDay+strings.Replace(totals, " HAVING SUM(n) > 0", "", 1)))
	must(t, err)
	const shops = 300 // more than there are key groups, each of which has a clock
	for i := range int64(shops) {
		value := fmt.Appendf(nil, `{"shop":"%d","n":5}`, i)
		_, err := job.Append("orders", record.Record{Value: value, Timestamp: (i + 1) * week})
		must(t, err)
	}
	must(t, job.Commit(t.Context()))
	if n := len(job.Output("result")); n != shops {
		t.Errorf("%d of %d shops have a row", n, shops)
	}
}
