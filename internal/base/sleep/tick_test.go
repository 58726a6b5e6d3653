package sleep

import (
	"testing"
	"time"
)

func TestNextTickIsTheNextMultiple(t *testing.T) {
	for now, want := range map[int64]int64{1000: 1100, 1001: 1100, 1099: 1100, 1100: 1200} {
		if got := NextTick(time.UnixMilli(now), 100*time.Millisecond).UnixMilli(); got != want {
			t.Errorf("the tick after %d ms is at %d, want %d", now, got, want)
		}
	}
}
