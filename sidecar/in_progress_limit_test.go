package sidecar_test

import (
	"testing"

	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// One transactional ID is always written to. An alert for a limit that counts it would never fire.
func TestTheLimitInProgressCanBeReached(t *testing.T) {
	for _, c := range []struct{ ids, max, want int }{{3, 3, 2}, {2, 3, 1}, {8, 3, 3}, {0, 3, 3}} {
		s := settings.Checkpointing{InFlight: c.max, Transactions: c.ids}
		if got := s.MaxInFlight(); got != c.want {
			t.Errorf("%d ids, max_in_flight %d: %d, want %d", c.ids, c.max, got, c.want)
		}
	}
}
