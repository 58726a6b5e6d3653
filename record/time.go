package record

import (
	"encoding/binary"
	"math"
)

// This file has the times that travel with records and between subtasks.
//
// A record has an event time, and a due time at which operators process it. The two differ only for
// a record that was behind its partition's watermark. Records with the same due time are ordered by
// their origin, which is the input record that they come from. A stamp holds both.

// Times are milliseconds since the Unix epoch.
const (
	// MinTime is the start of the year 1. No event time is earlier.
	MinTime int64 = -62135596800000
	// MaxTime is the end of the year 9999. No event time is later, so adding a duration cannot overflow.
	MaxTime int64 = 253402300799999
	// Beginning is before every event time, even after any duration has been subtracted from that time.
	Beginning int64 = -1 << 60
	// NoTime is the watermark of an input of which nothing is known yet.
	NoTime int64 = math.MinInt64
	// EndOfTime is the watermark of an input that holds no other input back.
	EndOfTime int64 = math.MaxInt64
)

// Stamp orders a record of a stream with event time among the others. Records share stamps, so a
// stamp is never changed.
type Stamp struct {
	// Due is the time at which operators process the record.
	Due int64
	// Origin orders records with the same due time. It is empty if the source, the partition and the
	// offset of the record do that. The origin of a result contains that of the record that caused it.
	Origin string
}

// Due returns the time at which operators process r. It is greater than the event time, which is
// r.Timestamp, if the record was behind its partition's watermark.
func (r *Record) Due() int64 {
	if r.Stamp != nil {
		return r.Stamp.Due
	}
	return r.Timestamp
}

// AppendOrigin appends bytes that order r among the records with the same due time. sources has the
// name for each value of r.Source.
func (r *Record) AppendOrigin(dst []byte, sources []string) []byte {
	if r.Stamp != nil && r.Stamp.Origin != "" {
		return append(dst, r.Stamp.Origin...)
	}
	if r.Source >= 0 {
		dst = append(dst, sources[r.Source]...)
	}
	dst = binary.BigEndian.AppendUint32(append(dst, 0), uint32(r.Partition))
	return binary.BigEndian.AppendUint64(dst, uint64(r.Offset))
}

// OriginSize returns the number of bytes that AppendOrigin adds.
func (r *Record) OriginSize(sources []string) int {
	// The name of the source is followed by a zero byte, the partition and the offset.
	const position = 1 + 4 + 8
	switch {
	case r.Stamp != nil && r.Stamp.Origin != "":
		return len(r.Stamp.Origin)
	case r.Source >= 0:
		return len(sources[r.Source]) + position
	}
	return position
}

// AppendTime appends eight bytes that sort as the times do.
func AppendTime(dst []byte, t int64) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(t)^1<<63)
}

// ReadTime returns the time that AppendTime wrote at the start of b.
func ReadTime(b []byte) int64 { return int64(binary.BigEndian.Uint64(b) ^ 1<<63) }

// Watermark tells how far an input has got. It travels behind the records that it covers.
type Watermark struct {
	// Time promises that no record with an earlier due time is still to come.
	Time int64
	// Loading is true while a table upstream has not been read to the end that it had at the first
	// start. For the table of a join with at: latest, the end at the start of each attempt counts.
	Loading bool
	// Greatest is the greatest event time, or Kafka timestamp for a TTL, that the sources have read.
	Greatest int64
	// Front tells how far Kafka has been read (front.go). It is for the operators that sort a backlog,
	// and for those that never treat a record as late.
	Front Front
	// Leads is set only in the watermarks with which subtasks tell each other how far their sources
	// have read. Min and Raise leave it out.
	Leads *Leads
	// Rounds serves the streams that wait for the tables of their lookups. Operators get the zero value.
	Rounds Rounds
}

// Rounds tells how far the job has got with reading the tables of lookups. If a service writes a
// customer and then an order, the lookup for the order must find the customer. The order therefore
// stays unread for one round, in which all subtasks read the tables to their current ends. Rounds are
// numbered; see package rounds.
type Rounds struct {
	// Passed is the last round for which all changes of the tables have arrived at this point of the
	// plan. Subtasks also send each other watermarks to report their progress (see Watermark.Leads).
	// There, Passed is the last round that has arrived at all lookups of the sender.
	Passed int64
	// Joined and Loading are set only in those reports. Joined is the last round that the sender has
	// begun. Loading is true while the sender reads the initial rows of a lookup's table, or is still
	// busy with the stream records of earlier rounds.
	Joined  int64
	Loading bool
}

// Leads is the list through which subtasks tell each other how far their sources have read. It
// begins with one Lead for each group of sources with event time. Two sources meet if their records
// reach the same step that goes by time, such as a window. Sources that meet the same sources and
// have the same idle period form a group. Later entries use a Lead as three plain numbers; package
// sourceclock has the layout. Subtasks share a value, so it is never changed.
type Leads []Lead

// Lead tells a group of sources how far one subtask has got with the partitions that they meet.
type Lead struct {
	// Watermark is the lowest watermark of the partitions that are not idle, or EndOfTime.
	Watermark int64
	// Slowest is the event time that all active partitions have reached, or EndOfTime if none is
	// active. Furthest is the greatest event time of any partition, or NoTime. It counts only the
	// records that have been in Kafka for at least the idle period of the group.
	Slowest, Furthest int64
}

// NoWatermark returns the watermark of an input of which nothing is known yet.
func NoWatermark() Watermark {
	return Watermark{Time: NoTime, Loading: true, Greatest: NoTime, Front: NoFront()}
}

// LastWatermark returns the watermark of an input that holds no other input back.
func LastWatermark() Watermark {
	return Watermark{Time: EndOfTime, Greatest: NoTime, Front: LastFront()}
}

// Min returns the watermark of two inputs together.
func (w Watermark) Min(other Watermark) Watermark {
	w.Lower(&other)
	return w
}

// Lower sets w to the watermark of both inputs together. It saves the copies that Min makes.
func (w *Watermark) Lower(other *Watermark) {
	w.Time = min(w.Time, other.Time)
	w.Loading = w.Loading || other.Loading
	w.Greatest = max(w.Greatest, other.Greatest)
	w.Leads = nil
	w.Rounds = Rounds{Passed: min(w.Rounds.Passed, other.Rounds.Passed)}

	f, g := &w.Front, &other.Front
	f.Read = min(f.Read, g.Read)
	f.Settled = min(f.Settled, g.Settled)
	f.Released = min(f.Released, g.Released)
	f.Greatest = max(f.Greatest, g.Greatest)
	f.Current = min(f.Current, g.Current)
	f.Written = min(f.Written, g.Written)
	f.Reached = min(f.Reached, g.Reached)
}

// Raise returns w after the same input has reported next. A watermark never falls.
func (w Watermark) Raise(next Watermark) Watermark {
	return Watermark{
		Time: max(w.Time, next.Time), Loading: w.Loading && next.Loading, Greatest: max(w.Greatest, next.Greatest),
		Front: w.Front.Raise(next.Front), Rounds: Rounds{Passed: max(w.Rounds.Passed, next.Rounds.Passed)},
	}
}

// Clock is what a checkpoint stores about a partition of a source with event time or of a table.
type Clock struct {
	// Timed is true for a source with event time. Watermark and Greatest may then be NoTime.
	Timed bool `json:"timed,omitempty"`
	// Watermark is the partition's watermark, and Greatest is its greatest event time.
	//
	// Without Timed, Greatest is a Kafka timestamp, and Watermark has another use. If the partition's
	// timestamps lag behind the wall clock, it is a wall-clock time, before which state does not expire
	// beyond Greatest. Otherwise it is 1 for an idle partition, or 0.
	Watermark int64 `json:"watermark,omitempty"`
	Greatest  int64 `json:"greatest,omitempty"`
	// Ahead is the greatest event time of the partition's last records, if that time is too far ahead
	// of their Kafka timestamps or of the wall clock to have raised the watermark yet. Otherwise it
	// is 0.
	Ahead int64 `json:"ahead,omitempty"`
	// Measured is true if InitialEnd is set.
	Measured bool `json:"measured,omitempty"`
	// InitialEnd is the end offset that the partition of a table had at the first start.
	InitialEnd int64 `json:"initial_end,omitempty"`
}
