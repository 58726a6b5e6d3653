package follow

import (
	"bytes"
	"context"
	"math"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/internal/formats/viewdef"
	"github.com/weirstream/weir/sidecar/internal/views/index"
	"github.com/weirstream/weir/sidecar/internal/views/snapshots"
)

const (
	// A sweep begins when the horizon has moved by the retention divided by sweepsPerPeriod.
	sweepsPerPeriod = 10
	// never is the time of a row that has none. Sums of a few such times do not overflow.
	never = math.MaxInt64 / 8
)

// expiry applies the retention of a view to one replica. Times are in milliseconds.
type expiry struct {
	viewdef.Retention
	snapshots.Times
	// now is the time of the checkpoint that the replica is reading.
	now int64
	// swept is the horizon at the start of the last sweep. from is the key at which that sweep goes on, or nil.
	swept int64
	from  []byte
	// dropped counts the rows and records that have expired since the last report.
	dropped int64
	values  [][]byte
}

func newExpiry(r viewdef.Retention) expiry {
	return expiry{Retention: r, swept: -never, values: make([][]byte, len(r.Columns))}
}

// horizon returns the time before which rows have expired. It follows the newest row, because a time may
// be in any zone. It also follows the clock, so that one row from the future cannot empty the view.
func (e *expiry) horizon() int64 { return min(e.Newest, e.now) - e.Period.Milliseconds() }

func (e *expiry) timeOf(row []byte) int64 {
	_ = lazyjson.Fields(row, e.Columns, e.values) // a decoder returns valid JSON
	latest := int64(-never)
	for _, value := range e.values {
		latest = max(latest, parseMillis(string(bytes.Trim(value, `"`))))
	}
	return min(latest, never)
}

func parseMillis(text string) int64 {
	if t, _, ok := timetext.Parse(text); ok {
		return t.UnixMilli()
	}
	if millis, err := strconv.ParseInt(text, 10, 64); err == nil {
		return millis
	}
	return never
}

// admit returns the row of a record with the given timestamp, or nil if the row has expired.
func (e *expiry) admit(row []byte, timestamp time.Time) []byte {
	if e.Period == 0 || row == nil {
		return row
	}
	at := e.timeOf(row)
	e.Lead = max(e.Lead, at-timestamp.UnixMilli())
	if at != never {
		e.Newest = max(e.Newest, at)
	}
	if at < e.horizon() {
		e.dropped++
		return nil
	}
	return row
}

// sweep looks for expired rows among at least count further rows, if a sweep is due or under way.
// Streams get the deletions as changes at position.
func (r *replica) sweep(ctx context.Context, count, position int64) error {
	e := &r.expiry
	if e.from == nil {
		if e.Period == 0 || e.horizon()-e.swept < e.Period.Milliseconds()/sweepsPerPeriod {
			return nil
		}
		e.swept, e.from = e.horizon(), []byte{}
	}

	for ; count > 0 && e.from != nil; count -= batchRows {
		deletions, err := e.nextExpired(r.index)
		if err != nil {
			return err
		}
		if err := r.apply(ctx, deletions, position); err != nil {
			return err
		}
	}
	if e.from == nil && e.dropped > 0 {
		r.logger.Info("a view has dropped rows beyond its retention", "rows", e.dropped)
		e.dropped = 0
	}
	return nil
}

// nextExpired advances the sweep by batchRows rows.
func (e *expiry) nextExpired(x *index.Index) (deletions []index.Write, err error) {
	rows := x.Snapshot()
	defer rows.Release()
	var next []byte
	scanned := 0
	err = rows.Scan(e.from, func(key, row []byte) (bool, error) {
		if scanned == batchRows {
			next = bytes.Clone(key)
			return false, nil
		}
		scanned++
		if e.timeOf(row) < e.horizon() {
			deletions = append(deletions, index.Write{Key: bytes.Clone(key)})
		}
		return true, nil
	})
	e.from = next
	e.dropped += int64(len(deletions))
	return deletions, err
}
