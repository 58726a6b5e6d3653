package ahead

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/duration"
)

// lineGap is the least time between two lines of progress.
const lineGap = 3 * time.Second

// meter describes the progress of a round.
type meter struct {
	// offsets is the number of input offsets that the round must read.
	offsets int64
	// began is when the round started. told is when the last line was shown.
	began, told time.Time
	// awaited names the steps with unfinished work.
	awaited []string
}

func newMeter(offsets int64, now time.Time) *meter {
	return &meter{offsets: offsets, began: now, told: now}
}

// show emits a line about the progress r through the given callback, at most once per lineGap.
func (m *meter) show(r *checkpoint.Repair, now time.Time, to func(string)) {
	if now.Sub(m.told) >= lineGap {
		m.told = now
		to(m.describe(r, now))
	}
}

// describe returns the line for the progress r. While input is being read, it estimates the
// remaining time from the average rate so far.
func (m *meter) describe(r *checkpoint.Repair, now time.Time) string {
	read := m.offsets - r.Remaining
	switch {
	case r.In(checkpoint.Correcting):
		var sum checkpoint.Tally
		for _, c := range r.Outputs {
			sum.Add(c.Tally)
		}
		return fmt.Sprintf("comparing with the outputs: %d offsets and %d keys are left", sum.Unread, sum.Pending)
	case r.Remaining == 0:
		return fmt.Sprintf("the input is read; waiting for %s; the replay has run for %s",
			cmp.Or(strings.Join(m.awaited, " and "), "the windows, lookups and retries that are due"),
			duration.Format(now.Sub(m.began).Round(time.Second)))
	case read <= 0:
		return fmt.Sprintf("0%% of %d input offsets", m.offsets)
	}

	left := time.Duration(float64(now.Sub(m.began)) * float64(r.Remaining) / float64(read))
	return fmt.Sprintf("%d%% of %d input offsets, about %v left", 100*read/m.offsets, m.offsets,
		duration.Format(max(left.Round(time.Second), time.Second)))
}
