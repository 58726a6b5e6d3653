//go:build integration

package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/kafkatest"
)

// The table has 12 MB, and its share of the state cache is 2 MiB.
func TestABackfillSurvivesAKillOnKafka(t *testing.T) {
	const size = 3000
	r := newRigOn(t, kafkatest.Start(t).Endpoint)
	row := func(i, credit int) kafkatest.Record {
		value := fmt.Appendf(nil, `{"tier":"gold","credit":%d,"note":%q}`, credit, strings.Repeat("x", 4000))
		return kafkatest.Record{Partition: int32(i % 2), Key: fmt.Append(nil, i), Value: value}
	}
	file := func(columns string, parallelism int) string {
		return r.file("-in}", "-in, format: json, table: true}", ", format: int64", "", "state: {", "state: {cache: 6MiB, ",
			"key: key, aggregate: {count: count()}", "key: tier, aggregate: {n: count()"+columns+"}",
			"parallelism: 2", fmt.Sprint("parallelism: ", parallelism))
	}
	var rows []kafkatest.Record
	for i := range size {
		rows = append(rows, row(i, 1))
	}
	r.kafka.Produce(r.job+"-in", rows...)
	r.start("run", file("", 1))
	before := len(r.awaitTotal(`{"n":3000}`))
	if err := r.instance.Stop(time.Minute); err != nil {
		t.Fatal(err)
	}

	// The hashes slow the scan down. They start cheap, because the rest of the scan pays for them too.
	// A scan that ends too soon is repeated with twice as many.
	var column string
	for cost, halfway := 1, false; !halfway; cost *= 2 {
		if cost > 64 {
			t.Fatal("no checkpoint was committed during a recomputation")
		}
		column = fmt.Sprintf(`, credit: 'sum(credit%s)'`, strings.Repeat(" + len(sha256(repeat(note, 10))) - 64", cost))
		shows(t, "computed from the stored rows of in", "plan", file(column, 1), "--against", "checkpoint")
		halfway = r.killDuringBackfill(file(column, 1), size)
	}
	shows(t, "its recomputation is unfinished", "state", "get", file(column, 1), "count", "gold")
	r.kafka.Produce(r.job+"-in", row(0, 11), row(size-1, 11))
	r.start("run", file(column, 2))
	for _, total := range r.awaitTotal(`{"n":3000,"credit":3020}`)[before:] {
		if !strings.HasPrefix(string(total.Value), `{"n":3000,"credit":30`) {
			t.Errorf("the job has published the partial total %s", total.Value)
		}
	}
	r.await("each change once in the unchanged sink", func(jobstatus.Status) bool {
		return len(r.kafka.ReadCommitted(r.job+"-copies")) == size+2
	})
}

// awaitTotal waits for the last result of the count, and returns all results.
func (r *rig) awaitTotal(want string) (totals []kafkatest.Record) {
	r.t.Helper()
	r.await("the total "+want, func(jobstatus.Status) bool {
		totals = r.kafka.ReadCommitted(r.job + "-counts")
		return len(totals) > 0 && string(totals[len(totals)-1].Value) == want
	})
	return totals
}

// killDuringBackfill runs the job until a checkpoint covers a part of the scan, and kills it. It
// reports whether the backfill is unfinished in the last checkpoint.
func (r *rig) killDuringBackfill(file string, keys int64) bool {
	r.t.Helper()
	r.start("run", file)
	var begun *jobstatus.Committed
	r.await("a checkpoint during the scan", func(s jobstatus.Status) bool {
		i := slices.IndexFunc(s.Operators, func(o jobstatus.Operator) bool { return o.Operator == "in.rows" })
		if i < 0 || s.Checkpoints.Committed == nil {
			return false
		}
		progress := s.Operators[i].Backfill
		if begun == nil && progress != nil && progress.KeysLeft < keys {
			begun = s.Checkpoints.Committed
		}
		return progress == nil || begun != nil && s.Checkpoints.Committed.ID > begun.ID+1
	})
	if err := r.instance.Kill(); err != nil {
		r.t.Fatal(err)
	}
	_, plan, _ := weir(r.t, "plan", file, "--against", "checkpoint")
	return begun != nil && strings.Contains(plan, "its unfinished recomputation continues")
}
