package trend

import (
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// A sizeHistory has one point for each historyStep of the last historyLength.
const historyStep, historyLength = time.Minute, time.Hour

// sizeHistory holds earlier values of a size, the oldest first.
type sizeHistory []point

type point struct {
	at    time.Time
	bytes int64
}

// with returns the history after p was measured.
func (h sizeHistory) with(p point) sizeHistory {
	for len(h) > 0 && p.at.Sub(h[0].at) > historyLength {
		h = h[1:]
	}
	if len(h) == 0 || p.at.Sub(h[len(h)-1].at) >= historyStep {
		h = append(h, p)
	}
	return h
}

// before returns the newest point that is not after t.
func (h sizeHistory) before(t time.Time) (newest point, found bool) {
	for _, p := range h {
		if !p.at.After(t) {
			newest, found = p, true
		}
	}
	return newest, found
}

// stateSizes has a history for each store, so that a subtask that moves here is not taken for growth.
type stateSizes struct {
	histories map[storeID]sizeHistory
}

type storeID struct {
	operator string
	subtask  int
}

// fillGrowth takes note of the stored sizes, and sets their growth.
func (s *stateSizes) fillGrowth(now time.Time, states []jobstatus.OperatorState) {
	if s.histories == nil {
		s.histories = map[storeID]sizeHistory{}
	}

	for i := range states {
		state := &states[i]
		id := storeID{state.Operator, state.Subtask}
		history := s.histories[id].with(point{now, state.StoredBytes})
		s.histories[id] = history

		state.GrowthBytes = state.StoredBytes - history[0].bytes
		period := now.Sub(history[0].at)
		// Without growth, round the period down. The status of an idle store then changes only once
		// in each historyStep, and need not be sent again in between.
		if state.GrowthBytes == 0 {
			period = period.Truncate(historyStep)
		}
		state.GrowthSeconds = period.Seconds()
	}
}
