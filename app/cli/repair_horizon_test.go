package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/tests/kafkatest"
)

const (
	sumByDay = `INSERT INTO totals SELECT DATE_FORMAT(window_start, 'yyyyMMdd'), SUM(%s)
		FROM TUMBLE(orders, ts, INTERVAL '1' DAY) WHERE %s GROUP BY window_start`
	closedDays  = sumByDay + ", window_end;"
	runningDays = "SET 'weir.final_windows' = 'true';" + sumByDay + ";"
)

// orderOn sends an order of 1 at noon of some days in March 2024. Its ID is the day.
func (r *repairRig) orderOn(partition int32, days ...int) {
	for _, day := range days {
		at := time.Date(2024, 3, day, 12, 0, 0, 0, time.UTC)
		value := fmt.Appendf(nil, `{"id":%d,"k":"a","amount":1,"ms":%d}`, day, at.UnixMilli())
		r.kafka.Produce(r.job+"-in", kafkatest.Record{Partition: partition, Value: value})
	}
}

// awaitDays waits for rows such as "1=2 2=20", by the day of March 2024.
func (r *repairRig) awaitDays(rows string) {
	r.t.Helper()
	r.awaitTotals("2024030" + strings.Join(strings.Fields(rows), " 2024030"))
}

func (r *repairRig) rebuildWith(statements string, flags ...string) {
	r.t.Helper()
	file := r.script(statements)
	finish := r.roll(append([]string{"rebuild", file, "--yes", "--accept=timing"}, flags...)...)
	r.run(file)
	finish()
}

func TestARebuildTouchesNoRowBeforeItsHorizon(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		query, flag string
		// today has the row of the open window after each step.
		today [3]string
	}{
		"closed windows":  {query: closedDays, flag: "--in-job=false"},
		"running windows": {runningDays, "--in-job", [3]string{"6=2", "6=20", "6=200"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newFakeRepairRig(t, 0)
			r.orderOn(0, 1, 2, 2, 3, 4, 5, 6)
			r.orderOn(1, 1, 2, 3, 4, 5, 6)
			r.run(r.script(fmt.Sprintf(c.query, "amount", "id > 0")))
			r.awaitDays("1=2 2=3 3=2 4=2 5=2 " + c.today[0])
			r.deleteRecords(r.job+"-in", 0, 2)

			fixed := fmt.Sprintf(c.query, "amount * 10", "id <> 4")
			r.says("v1", []string{"rebuild", r.script(fixed), "--dry-run", "--accept=timing", "--since=2024-03-01"}, exitFine,
				"corrected from 2024-03-03T00:00:00Z", "Kafka has deleted the first 2 offsets", "key 20240304")
			r.rebuildWith(fixed, c.flag)
			r.awaitDays("1=2 2=3 3=20 5=20 " + c.today[1])

			r.rebuildWith(fmt.Sprintf(c.query, "amount * 100", "id <> 3"), c.flag, "--since=2024-03-04")
			r.awaitDays("1=2 2=3 3=20 4=200 5=200 " + c.today[2])
			r.crash()
			if strings.Contains(r.logged.text.String(), "window_partial") {
				t.Error("the job warns of partial rows that it has not written")
			}
		})
	}
}

func TestAQuietPartitionDoesNotMoveTheHorizon(t *testing.T) {
	t.Parallel()
	r := newFakeRepairRig(t, 0)
	r.orderOn(0, 1, 2, 3, 4)
	r.orderOn(1, 1)
	running := r.script(fmt.Sprintf(closedDays, "amount", "id > 0"))
	r.run(running)
	r.awaitCommit(running, func(m *checkpoint.Manifest) bool {
		return len(m.Positions) == 2 && m.Positions[0].Offset+m.Positions[1].Offset == 5
	})
	r.orderOn(1, 4)
	r.awaitDays("1=2 2=1 3=1")
	r.kafka.Until("a mark", func(context.Context) error {
		if files, _ := filepath.Glob(filepath.Join(r.dir, "checkpoints", r.job, "notes/time-marks/[0-9a-f]*")); files == nil {
			return errors.New("the store has none")
		}
		return nil
	})

	r.deleteRecords(r.job+"-in", 1, 1)
	r.rebuildWith(fmt.Sprintf(closedDays, "amount * 10", "id > 0"))
	r.awaitDays("1=2 2=10 3=10")
}

func TestAnUnsortedImportMovesTheHorizon(t *testing.T) {
	t.Parallel()
	r := newFakeRepairRig(t, 0)
	r.orderOn(0, 1, 2, 3, 4, 1, 2, 3, 4, 5, 6) // one shop follows the other
	r.orderOn(1, 6)
	r.run(r.script(fmt.Sprintf(closedDays, "amount", "id > 0")))
	r.awaitDays("1=1 2=1 3=1 4=2 5=1")
	r.deleteRecords(r.job+"-in", 0, 4)
	r.rebuildWith(fmt.Sprintf(closedDays, "amount * 10", "id > 0"))
	r.awaitDays("1=1 2=1 3=1 4=2 5=10")
}

func TestSinceTakesPastTimesAndDurations(t *testing.T) {
	now := time.Date(2024, 3, 9, 0, 0, 0, 0, time.UTC)
	for _, text := range []string{"3d", "-72h", "2024-03-06", "2024-03-06T01:00:00+01:00"} {
		if got, err := parseSince(text, now); err != nil || !got.Equal(now.AddDate(0, 0, -3)) {
			t.Errorf("%s is read as %v (%v)", text, got, err)
		}
	}
	for _, text := range []string{"", "monday", "2024-03-10", "0001-01-01"} {
		if _, err := parseSince(text, now); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
