package ahead

import (
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
)

func TestTheEstimateFollowsTheRate(t *testing.T) {
	began := time.Now()
	m := newMeter(1000, began)
	var lines []string
	for _, second := range []int64{1, 25, 26, 50} {
		r := &checkpoint.Repair{Phase: checkpoint.Replaying, Remaining: 1000 - 10*second}
		m.show(r, began.Add(time.Duration(second)*time.Second), func(line string) { lines = append(lines, line) })
	}

	want := []string{"25% of 1000 input offsets, about 1m15s left", "50% of 1000 input offsets, about 50s left"}
	if !slices.Equal(lines, want) {
		t.Fatalf("got %q, want %q", lines, want)
	}
}
