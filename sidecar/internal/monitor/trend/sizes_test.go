package trend

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

func TestGrowthCoversTheLastHour(t *testing.T) {
	inBubble(t, "ten bytes a second", func(j *fakeJob) {
		j.run(70*time.Minute, func(s *jobstatus.Status) { s.States[0].StoredBytes += 10 })
		j.run(time.Second, restarts, func(s *jobstatus.Status) {
			s.States[0].StoredBytes += 10
			s.States = append(s.States, jobstatus.OperatorState{Operator: "w", Subtask: 1, StoredBytes: 1 << 30})
		})

		states := j.status().States
		period := states[0].GrowthSeconds
		if period < 3540 || period > 3600 || states[0].GrowthBytes != 10*int64(period) || states[1].GrowthBytes != 0 {
			j.t.Errorf("the states are %+v", states)
		}
	})
}

func TestDiskIsLowBeforeItIsFull(t *testing.T) {
	const never = -1
	for _, c := range []struct {
		name string
		// free returns the free MiB of a disk of 100,000 MiB. It is low from minute first to last.
		free        func(minute int64) int64
		first, last int64
	}{
		{"steady at 8%", func(int64) int64 { return 8000 }, never, never},
		{"one large file", func(m int64) int64 { return 35000 - 20000*min(m/20, 1) }, never, never},
		{"slow growth", func(m int64) int64 { return 30000 - 10*m }, never, never},
		{"almost full", func(m int64) int64 { return 5149 - m }, 30, 40},
		{"fast growth that ends", func(m int64) int64 { return 30000 - 200*min(m, 20) }, 10, 22},
		{"fast growth with much room", func(m int64) int64 { return 90000 - 1000*m }, never, never},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			v := NewVolume("state.dir", "/state")
			v.measure = func(string) (int64, int64, bool) {
				return c.free(int64(time.Since(began)/time.Minute)) << 20, 100_000 << 20, true
			}

			j := startJob(t, v)
			for minute := int64(1); minute <= 40; minute++ {
				j.run(time.Minute, commits)
				got := jobstatus.Complete(j.status()).Verdict
				if low := c.first <= minute && minute <= c.last; low != (got.Kind == jobstatus.VerdictDiskLow) {
					t.Fatalf("%s: the verdict in minute %d is %+v", c.name, minute, *got)
				}
			}
		})
	}
}
