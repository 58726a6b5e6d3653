package consumer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// A fetch is sent at the time 0, and its response takes 100 ms. The next response brings a record.
func TestATimestampIsDatedOnlyBetweenTwoFetches(t *testing.T) {
	const ms = time.Millisecond
	empty, atEnd := wire.Fetched{LastStable: 10}, wire.Fetched{LastStable: 10, Records: []byte{0}}
	for _, c := range []struct {
		what               string
		first              wire.Fetched
		from               int64
		arrives, timestamp time.Duration
		want               bool
	}{
		{"after the first request", atEnd, 10, 120 * ms, -datingSlack + ms, true},
		{"before the first request", atEnd, 10, 120 * ms, -datingSlack, false},
		{"after the broker's wait", empty, 10, 200 * ms, 100*ms - datingSlack + ms, true},
		{"during the broker's wait", empty, 10, 200 * ms, 100*ms - datingSlack, false},
		{"before its arrival", atEnd, 10, 200 * ms, 200*ms + datingSlack - ms, true},
		{"after its arrival", atEnd, 10, 200 * ms, 200*ms + datingSlack, false},
		{"just young enough", atEnd, 10, 300 * ms, 300*ms - oldestDated + ms, true},
		{"too old", atEnd, 10, 300 * ms, 300*ms - oldestDated, false},
		{"after an outage", atEnd, 10, longestDating + ms, longestDating, false},
		{"in a backlog", wire.Fetched{LastStable: 11, Records: []byte{0}}, 10, 200 * ms, 100 * ms, false},
		{"after a rewind", atEnd, 9, 200 * ms, 100 * ms, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, sent := &partition{lane: new(Lane), next: 10}, time.Now()
			p.lane.hold.streams.Store(&[]bool{true})
			p.noteReadable(&c.first, sent, 100*ms, 100*ms)
			time.Sleep(c.arrives)

			p.next = c.from
			records := []record.Record{{Timestamp: sent.Add(c.timestamp).UnixMilli()}}
			p.provenPeriod().date(records)
			if records[0].Dated != c.want {
				t.Errorf("a timestamp %s: dated is %v", c.what, records[0].Dated)
			}
		})
	}
}
