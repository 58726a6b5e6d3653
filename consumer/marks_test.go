package consumer

import (
	"testing"
	"time"

	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/internal/formats/readmark"
)

var firstFetch = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// The topic gets one record each second, and the job fetches each second.
func TestAJobThatAlwaysLagsIsOnlyAsOldAsItsLag(t *testing.T) {
	const lag, day = 300, 24 * 3600
	var ends pastEnds
	for second := range int64(day) {
		now, position := firstFetch.Add(time.Duration(second)*time.Second), max(second-lag, 0)
		ends.note(&wire.Fetched{LastStable: second}, now)
		ends.forgetBefore(position)

		// The next unread record was written just after this time.
		written := firstFetch.Add(time.Duration(position) * time.Second)
		if since := ends.markAt(position).Since; since.After(written) || written.Sub(since) > lag*time.Second/10 {
			t.Fatalf("offset %d was written at %v, but its mark is %v", position, written, since)
		}
	}
}

func TestAJobThatIsStuckRemembersFewEnds(t *testing.T) {
	var ends pastEnds
	for minute := range int64(365 * 24 * 60) {
		ends.note(&wire.Fetched{LastStable: 10 + minute}, firstFetch.Add(time.Duration(minute)*time.Minute))
	}
	if m := ends.markAt(5); !m.Since.Equal(firstFetch) || m.FirstEnd != 10 || len(ends.list) > 700 {
		t.Errorf("the mark is %+v, with %d ends", m, len(ends.list))
	}
}

func TestAQuietPartitionStaysCurrent(t *testing.T) {
	var ends pastEnds
	ends.restore(readmark.Mark{Since: firstFetch})
	later := firstFetch.Add(48 * time.Hour)
	ends.note(&wire.Fetched{LastStable: 7}, later.Add(-time.Hour))
	ends.note(&wire.Fetched{LastStable: 7}, later)
	if behind, atEnd := ends.markAt(6).Since, ends.markAt(7).Since; !behind.Equal(firstFetch) || !atEnd.Equal(later) {
		t.Errorf("the mark is %v before the end, and %v at the end", behind, atEnd)
	}
}

func TestAnAddedPartitionTakesTheTimeOfTheOthers(t *testing.T) {
	p := &partition{source: "s", topic: "t"}
	p.at.Partition = 2
	p.restoreMark(readmark.List{
		{Source: "s", Topic: "t", Partition: 0, Since: firstFetch.Add(-time.Hour)},
		{Source: "s", Topic: "t", Partition: 1, Since: firstFetch},
		{Source: "other", Topic: "t", Partition: 2, Since: firstFetch.Add(time.Hour)},
	})
	if since := p.ends.markAt(0).Since; !since.Equal(firstFetch) {
		t.Errorf("the mark is %v", since)
	}
}
