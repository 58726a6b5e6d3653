// Package eventtime reads the event time of the records of a source. All times are in milliseconds
// since 1970.
package eventtime

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/row"
)

// Units lists the units of numeric times.
func Units() []string { return []string{"s", "ms", "us", "ns"} }

// Assigner is a step.Func that replaces the timestamp of a record by its event time.
type Assigner struct {
	// From is nil if the event time is the Kafka timestamp.
	From  *expression.Program
	Frame *expression.Frame
	// Unit is one of Units.
	Unit string
	// Ahead is how far an event time may lie in the future.
	Ahead time.Duration
	Now   func() time.Time
	// Stamp receives each record that passes, so that the source can give it a due time and advance
	// its watermark. hasTime is false for a record without a valid time.
	Stamp func(r *record.Record, hasTime bool)
	// Early receives a record before Stamp if its event time is more than Tolerance after its Kafka
	// timestamp. Early and Notices may be nil.
	Early     func(r *record.Record, eventTime int64)
	Tolerance time.Duration
	Notices   *notice.Counters
	// DatesDeletes makes a tombstone without an event time due at its Kafka timestamp; see
	// stampDelete. It is set for a table that a temporal join or a window reads, for which it
	// matters when a row was deleted.
	DatesDeletes bool
	// KeepsInvalid passes a record without a valid time on, instead of rejecting it. It is set by
	// time.invalid: keep. The Assigner then does not check Ahead, and leaves times in the future to
	// Stamp.
	KeepsInvalid bool
	// KeepsKafkaTime saves the Kafka timestamp in record.Record.Written. With ShowsKafkaTime, sinks
	// and expressions see that timestamp instead of the event time.
	KeepsKafkaTime, ShowsKafkaTime bool
	// NeverLate replaces an event time that is behind the watermark by the due time. It is set if the
	// time stands for PROCTIME(), by which a delayed record belongs to the window that is open.
	NeverLate bool
	// now caches the wall clock. checkAhead reads the clock again before it refuses a record.
	now int64
}

var (
	errNoTimestamp = errors.New("the record has no Kafka timestamp; set time.from to a field that has the event time")
	errNull        = errors.New("the event time is missing")
	// errBefore1970 applies only with KeepsInvalid. The record may then reach steps that also take
	// records without event time. Those steps refuse a negative time, as Kafka does, so such a time
	// is replaced like an invalid one.
	errBefore1970 = errors.New("the event time is before 1970")
)

// Apply implements step.Func. A record whose time is missing, invalid or too far ahead gets an
// error, unless KeepsInvalid is set. A tombstone has no fields, so it passes even if From fails.
func (a *Assigner) Apply(_ *record.Batch, r *record.Record) (keep bool, err error) {
	t := r.Timestamp
	if a.KeepsKafkaTime {
		r.Written = record.WrittenAt(t, a.ShowsKafkaTime)
	}
	switch {
	case a.From != nil:
		t, err = a.evaluate(r)
		if err != nil && r.Value == nil {
			a.stampDelete(r)
			return true, nil
		}
	case t < 0:
		err = errNoTimestamp
	}
	if err == nil && !a.KeepsInvalid {
		err = a.checkAhead(t, r)
	}
	if a.KeepsInvalid && (err != nil || t < 0) {
		a.stampInvalid(r, cmp.Or(err, errBefore1970))
		return true, nil
	}
	if err != nil {
		return false, err
	}
	// The time is valid, but may come from a wrong unit or clock; see suspect.go.
	if t < endOf1970 || t > r.Timestamp {
		a.watch(t, r)
	}
	r.Timestamp = t
	a.Stamp(r, true)
	if a.NeverLate {
		r.Timestamp = max(t, r.Due())
	}
	return true, nil
}

// stampInvalid stamps and counts a record without a valid event time. It moves no watermark.
func (a *Assigner) stampInvalid(r *record.Record, cause error) {
	if a.Notices.Count(notice.TimeReplaced) {
		example := notice.Example{Source: r.Source, Partition: r.Partition, Offset: r.Offset, Text: cause.Error()}
		a.Notices.Keep(notice.TimeReplaced, example)
	}
	a.Stamp(r, false)
}

// stampDelete handles a tombstone from which no event time can be read. Its Kafka timestamp comes
// from another clock than the event times, so it must not move the watermark.
//
// Such a tombstone is normally due at the greatest event time of its partition. With DatesDeletes,
// it becomes due at its Kafka timestamp, but only if that is later. It is thus never sorted before
// the earlier records of its partition.
func (a *Assigner) stampDelete(r *record.Record) {
	own := r.Timestamp
	a.Stamp(r, false)

	due := r.Due()
	// A tombstone that is due at record.Beginning, before all event times, stays so. A Kafka
	// timestamp that is not positive is no usable time.
	if !a.DatesDeletes || due == record.Beginning || own <= max(due, 0) {
		return
	}
	// A timestamp more than Ahead in the future comes from a wrong clock. Waiting for it could keep
	// the deleted row in the table indefinitely.
	if own-a.Ahead.Milliseconds() > a.Now().UnixMilli() {
		return
	}

	// Only the due time becomes the Kafka timestamp. The event time is the due time that Stamp has
	// chosen, which can be before MinTime if the partition has had no event time yet.
	r.Timestamp = max(due, record.MinTime)
	r.Stamp = &record.Stamp{Due: own}
}

func (a *Assigner) evaluate(r *record.Record) (t int64, err error) {
	a.Frame.Load(r)
	v, err := a.From.Eval(a.Frame)
	if err == nil {
		t, err = Parse(v, a.Unit)
	}
	if err != nil {
		return 0, fmt.Errorf("time.from %s: %w", a.From.Source(), err)
	}
	return t, nil
}

// checkAhead refuses a time that would close windows long before their records have come. The time
// may be up to a.Ahead after the record's Kafka timestamp. The wall clock takes the place of that
// timestamp if the record has none, or if the timestamp is itself the event time.
func (a *Assigner) checkAhead(t int64, r *record.Record) error {
	base, name := r.Timestamp, "the record's Kafka timestamp"
	if a.From == nil || r.Timestamp < 0 {
		if t-a.Ahead.Milliseconds() > a.now {
			a.now = a.Now().UnixMilli()
		}
		base, name = a.now, "the wall clock"
	}
	if t-a.Ahead.Milliseconds() <= base {
		return nil
	}
	return fmt.Errorf("the event time %s is more than %v after %s, %s; "+
		"check its unit, or raise time.ahead ('weir.time.ahead' in SQL)",
		Format(t), duration.Format(a.Ahead), name, Format(base))
}

// Format returns a time in RFC 3339.
func Format(t int64) string { return time.UnixMilli(t).UTC().Format(time.RFC3339Nano) }

// Parse returns the time that v stands for, rounded down to milliseconds. v is a number in the given
// unit, the digits of such a number, or a time as package timetext reads it.
func Parse(v row.Value, unit string) (int64, error) {
	var t int64
	switch {
	case v.IsNull():
		return 0, errNull
	case v.Kind() == row.IsString:
		var ok bool
		if t, ok = ofText(v.Text(), unit); !ok {
			return 0, fmt.Errorf("%q is not a time, expected one such as 2026-01-31T08:00:00Z, or a number; "+
				"parseTime reads other patterns",
				clip.Middle(string(v.Text()), 64))
		}
	case v.Kind() == row.IsInt:
		t = ofInt(v.Int(), unit)
	case v.IsNumber():
		t = ofFloat(v.Float(), unit)
	default:
		return 0, fmt.Errorf("a value of type %s is not a time, expected a number or an RFC 3339 string", v.Kind())
	}
	if t < record.MinTime || t > record.MaxTime {
		return 0, fmt.Errorf("the time is outside the years 1 to 9999; check time.unit, which is %s", unit)
	}
	return t, nil
}

// ofText reads a written time, or a decimal number in the given unit.
func ofText(text []byte, unit string) (t int64, ok bool) {
	if at, _, ok := timetext.Parse(string(text)); ok {
		return at.UnixMilli(), true
	}
	if len(bytes.TrimLeft(text, "-.0123456789")) > 0 { // ParseFloat would also read NaN and 0x10p0
		return 0, false
	}
	if n, err := strconv.ParseInt(string(text), 10, 64); err == nil {
		return ofInt(n, unit), true
	}
	f, err := strconv.ParseFloat(string(text), 64)
	return ofFloat(f, unit), err == nil
}

// ofInt converts n from the given unit to milliseconds. Seconds are clamped first, so that the
// product cannot overflow. A clamped number still gives a time that Parse refuses.
func ofInt(n int64, unit string) int64 {
	switch unit {
	case "s":
		return min(max(n, record.MinTime), record.MaxTime) * 1000
	case "us":
		return time.UnixMicro(n).UnixMilli()
	case "ns":
		return time.Unix(0, n).UnixMilli()
	}
	return n
}

// ofFloat rounds to microseconds first, because 1700000000.123 is slightly less than that as a
// float. NaN and huge numbers give record.EndOfTime, which Parse refuses.
func ofFloat(f float64, unit string) int64 {
	switch unit {
	case "s":
		f *= 1e6
	case "ms":
		f *= 1e3
	case "ns":
		f /= 1e3
	}
	if math.IsNaN(f) || math.Abs(f) > 1<<62 {
		return record.EndOfTime
	}
	return ofInt(int64(math.Round(f)), "us")
}
