package consumer

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// lookupPartition returns a partition of a stream or a table at the offset 10.
func lookupPartition(isTable bool, log io.Writer) *partition {
	c := &Consumer{opts: Options{Logger: slog.New(slog.NewTextHandler(log, nil))}}
	p := &partition{lane: &Lane{consumer: c}, next: 10}
	p.lane.HoldStreams([]bool{!isTable}, []bool{isTable})
	return p
}

func TestATableWhoseClockIsAheadIsDistrustedForAWhile(t *testing.T) {
	for _, isTable := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			p := lookupPartition(isTable, &log)
			isDated := func(after, ahead time.Duration) bool {
				time.Sleep(after)
				p.noteReadable(&wire.Fetched{LastStable: 10}, time.Now(), 0, 0)
				records := []record.Record{{Timestamp: time.Now().Add(ahead).UnixMilli()}}
				p.date(records, p.provenPeriod())
				return records[0].Dated
			}

			if isDated(0, clockSlack) || isDated(distrust, 0) == isTable || !isDated(time.Millisecond, 0) {
				t.Errorf("in a table (%v), the wrong records are dated", isTable)
			}
			if strings.Contains(log.String(), "synchronize the clocks") != isTable {
				t.Errorf("in a table (%v), the log has %q", isTable, log.String())
			}
		})
	}
}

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
		{"before its arrival", atEnd, 10, 200 * ms, 200*ms + clockSlack - ms, true},
		{"after its arrival", atEnd, 10, 200 * ms, 200*ms + clockSlack, false},
		{"just young enough", atEnd, 10, 300 * ms, 300*ms - oldestDated + ms, true},
		{"too old", atEnd, 10, 300 * ms, 300*ms - oldestDated, false},
		{"after an outage", atEnd, 10, longestDating + ms, longestDating, false},
		{"in a backlog", wire.Fetched{LastStable: 11, Records: []byte{0}}, 10, 200 * ms, 100 * ms, false},
		{"after a rewind", atEnd, 9, 200 * ms, 100 * ms, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, sent := lookupPartition(false, io.Discard), time.Now()
			p.noteReadable(&c.first, sent, 100*ms, 100*ms)
			time.Sleep(c.arrives)

			p.next = c.from
			records := []record.Record{{Timestamp: sent.Add(c.timestamp).UnixMilli()}}
			p.date(records, p.provenPeriod())
			if records[0].Dated != c.want {
				t.Errorf("a timestamp %s: dated is %v", c.what, records[0].Dated)
			}
		})
	}
}
