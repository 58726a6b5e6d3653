package txsink

import (
	"testing"
	"time"
)

func TestRule09PartitionsThatFailTogetherAreRetriedTogether(t *testing.T) {
	var w Writer
	now := time.Now()
	for range 1000 {
		first := w.retryTime(now)
		if pause := first.Sub(now); pause < pauseMin || pause >= pauseMin+pauseSpread {
			t.Fatalf("a pause of %v", pause)
		}
		if second := w.retryTime(now); !second.Equal(first) {
			t.Fatalf("two partitions of one response are retried %v apart", second.Sub(first))
		}
		now = now.Add(time.Millisecond)
	}
}
