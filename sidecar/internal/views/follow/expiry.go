package follow

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/sidecar/internal/views/index"
	"github.com/weirstream/weir/sidecar/internal/views/snapshots"
)

// A view with a retention drops the rows whose time column is older than that period. The limit is
// called the horizon. It depends only on the topic and the checkpoint, so all instances have the
// same rows.

const (
	// The horizon moves in steps of the retention divided by stepsPerPeriod. Each step scans the view.
	stepsPerPeriod = 10
	// never is the time of a row that has none. Sums of a few such times do not overflow.
	never = math.MaxInt64 / 8
)

// expiry applies the retention of a view to one replica. Times are in milliseconds.
type expiry struct {
	viewdef.Retention
	snapshots.Times
	// now is the creation time of the latest checkpoint that the replica has begun to read.
	now int64
	// swept is the horizon of the last sweep, which is a scan that deletes the expired rows. It is
	// 0 without a retention.
	swept int64
	// dropped counts the rows and records that have expired since the last report.
	dropped int64
	// values is scratch memory for the time columns of a row.
	values [][]byte
}

func newExpiry(r viewdef.Retention) expiry {
	return expiry{Retention: r, values: make([][]byte, len(r.Columns))}
}

// horizon returns the time before which rows have expired. It counts the period back from the time
// of the newest row, because the rows may have local times that are hours behind the wall clock. If
// the time of the checkpoint is earlier, it counts from that, so that a row from the future cannot
// empty the view.
func (e *expiry) horizon() int64 {
	period := e.Period.Milliseconds()
	exact := min(e.Newest, e.now) - period
	return exact - exact%(period/stepsPerPeriod)
}

// timeOf returns the latest time in the retention columns of a row. If one of them has no time, the
// result is never, and the row does not expire.
func (e *expiry) timeOf(row []byte) int64 {
	_ = lazyjson.Fields(row, e.Columns, e.values) // a decoder returns valid JSON
	latest := int64(-never)
	for _, value := range e.values {
		latest = max(latest, parseMillis(string(bytes.Trim(value, `"`))))
	}
	return min(latest, never)
}

// parseMillis reads a timestamp or a number of Unix milliseconds. It returns never for other text.
func parseMillis(text string) int64 {
	if t, _, ok := timetext.Parse(text); ok {
		return t.UnixMilli()
	}
	if millis, err := strconv.ParseInt(text, 10, 64); err == nil {
		return millis
	}
	return never
}

// admit returns the row of a record with the given timestamp, or nil if the row has expired. It
// also updates Newest, the greatest time of any row, and Lead, the most by which the time of a row
// has exceeded the timestamp of its record.
//
// A replica that is loading uses the current horizon. A published one uses the older horizon of its
// last sweep, so it stores the rows between the two, and the next sweep deletes them. A client may
// have such a row from a checkpoint that this instance has skipped, and then needs the deletion.
func (r *replica) admit(row []byte, timestamp time.Time) []byte {
	e := &r.expiry
	if e.Period == 0 || row == nil {
		return row
	}
	at := e.timeOf(row)
	e.Lead = max(e.Lead, at-timestamp.UnixMilli())
	if at != never {
		e.Newest = max(e.Newest, at)
	}

	horizon := e.swept
	if r.log == nil { // the replica is still loading
		horizon = e.horizon()
	}
	if at < horizon {
		e.dropped++
		return nil
	}
	return row
}

// sweep deletes all expired rows, at the end of a load and after each step of the horizon. The
// clients that follow the view get the deletions as changes at position; see Mark.Position.
func (r *replica) sweep(ctx context.Context, position int64) error {
	e := &r.expiry
	// A published replica (it has a log) has nothing to delete until the horizon moves, and neither
	// has a reopened one.
	if e.Period == 0 || (r.log != nil || r.reopened) && e.horizon() == e.swept {
		return nil
	}

	e.swept = e.horizon()
	for from := []byte{}; from != nil; {
		deletions, next, err := e.findExpired(r.index, from)
		if err == nil {
			err = cmp.Or(r.apply(ctx, deletions, position), ctx.Err())
		}
		if err != nil {
			r.torn = true
			return err
		}
		from = next
	}
	if e.dropped > 0 {
		r.logger.Info("a view has dropped rows beyond its retention", "rows", e.dropped)
		e.dropped = 0
	}
	return nil
}

// findExpired examines batchRows rows, beginning at the key from. next is nil at the end of the
// view. Otherwise it is the key at which to go on. deletions has a write for each expired row.
func (e *expiry) findExpired(x *index.Index, from []byte) (deletions []index.Write, next []byte, err error) {
	rows := x.Snapshot()
	defer rows.Release()
	scanned := 0
	err = rows.Scan(from, func(key, row []byte) (bool, error) {
		if scanned == batchRows {
			next = bytes.Clone(key)
			return false, nil
		}
		scanned++
		if e.timeOf(row) < e.swept {
			deletions = append(deletions, index.Write{Key: bytes.Clone(key)})
		}
		return true, nil
	})
	e.dropped += int64(len(deletions))
	return deletions, next, err
}
