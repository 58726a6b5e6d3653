package task

import (
	"testing"
	"time"
)

func TestBatchesFollowTheirCost(t *testing.T) {
	const whole = 2048
	now := time.Unix(1, 0)
	p := pace{now: func() time.Time { return now }, fitting: firstBatch}

	// The cases continue each other, so the pace also has to recover.
	for _, c := range []struct {
		name        string
		each        time.Duration
		perPart     int
		least, most int
	}{
		{"cheap", time.Microsecond, whole, whole, whole},
		{"slow", 10 * time.Millisecond, whole, firstBatch, 100},
		{"very slow", time.Second, whole, firstBatch, firstBatch},
		{"large results", time.Microsecond, 1, 1, batchParts},
		{"cheap again", time.Microsecond, whole, whole, whole},
	} {
		for batch := range 40 {
			records := min(p.limit(), whole)
			if batch > 0 && records > c.most || batch > 10 && records < c.least {
				t.Fatalf("%s: batch %d has %d records, want %d to %d", c.name, batch, records, c.least, c.most)
			}

			p.begin(records)
			now = now.Add(time.Duration(records) * c.each)
			for range (records - 1) / c.perPart {
				p.parts++
			}
			p.end(records)
		}
	}
}
