package deduplicate

import (
	"cmp"
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// A record has two times: its event time and its Kafka timestamp. Two records of a key can be
// duplicates if they are close by either one. The operator therefore stores both for each record
// that it lets through, and calls them the record's passage.

// passage has the times of a record. Its stored form is the field at, as record.AppendTime writes
// it. The field arrival follows unless it is zero, which means that its times agree with at. Then
// newest follows as a uvarint if it is set. If delay or mark is set, they follow both, even if those
// are zero: delay as a uvarint, and mark as the rest. Plan version 1 has only at.
type passage struct {
	// at is the time by which the operator has judged the record: its due time, or its Kafka
	// timestamp in a stream without event time. arrival tells when it reached Kafka.
	at      int64
	arrival keyed.Arrival
	// newest is the greatest Kafka timestamp of the key's other passages, if that is later than the
	// one of this passage. Otherwise it is 0.
	newest int64
	// delay is how far the record was behind the watermark. It is 0 unless the operator sorts.
	delay int64
	// mark is the position of the record. It is empty unless the operator corrects; see correct.go.
	mark string
}

func (p passage) append(dst []byte) []byte {
	dst = record.AppendTime(dst, p.at)
	hasTail := p.delay > 0 || p.mark != ""
	if hasTail || p.newest > 0 || p.arrival.Differs() {
		dst = p.arrival.Append(dst)
	}
	if hasTail || p.newest > 0 {
		dst = binary.AppendUvarint(dst, uint64(p.newest))
	}
	if hasTail {
		dst = append(binary.AppendUvarint(dst, uint64(p.delay)), p.mark...)
	}
	return dst
}

// readPassage decodes what passage.append has written.
func readPassage(stored []byte) (passage, error) {
	if len(stored) < timeSize {
		return passage{}, errCorrupt
	}
	at := record.ReadTime(stored)
	if len(stored) == timeSize {
		return passage{at: at}, nil
	}

	arrival, rest, ok := keyed.CutArrival(stored[timeSize:])
	newest, size := binary.Uvarint(rest)
	if !ok || size <= 0 && len(rest) > 0 {
		return passage{}, errCorrupt
	}
	rest = rest[size:]
	delay, size := binary.Uvarint(rest)
	if size <= 0 && len(rest) > 0 {
		return passage{}, errCorrupt
	}
	return passage{at: at, arrival: arrival, newest: int64(newest), delay: int64(delay), mark: string(rest[size:])}, nil
}

func (p passage) kafkaTime() int64 { return cmp.Or(p.arrival.Timestamp, p.at) }

// latest returns a time by which the record was in Kafka.
func (p passage) latest() int64 { return cmp.Or(p.arrival.Latest, p.kafkaTime()) }

// outlasting returns p with the Kafka times of an earlier passage of its key, where those are
// later. The key then stays in the state for as long as either passage needs it.
func (p passage) outlasting(earlier passage) passage {
	if earlier.latest() > p.latest() {
		p.arrival.Latest = earlier.latest()
	}
	if newest := cmp.Or(earlier.newest, earlier.kafkaTime()); newest > p.kafkaTime() {
		p.newest = max(p.newest, newest)
	}
	return p
}

// passageOf returns the times of the call's record. The field arrival stays zero if keys never
// expire. It also stays zero unless the record's Kafka timestamp matters: either sinks and
// expressions see that timestamp instead of the event time (c.ShowsKafkaTime), or keys must expire
// by both times (Pace.BothTimes).
func (h *handler) passageOf(c *keyed.Call) passage {
	if h.within == forever || !c.ShowsKafkaTime() && !h.ctx.Pace.BothTimes {
		return passage{at: c.Time}
	}
	// The operator tracks which partition's event times lag furthest behind its Kafka timestamps.
	c.NoteUse()
	return passage{at: c.Time, arrival: c.Arrival(c.Time)}
}

// repeatsInKafka reports whether two records are less than within apart by their Kafka timestamps.
// It is false if neither has a Kafka timestamp that differs from its event time.
//
// State before plan version 2 has no Kafka timestamps, but only how far apart the clocks of the
// sources were (keyed.Call.FormerSkew). While such a skew applies, two records also count as
// duplicates if the distance of their times differs from the skew by less than within.
func (h *handler) repeatsInKafka(c *keyed.Call, last, next passage) bool {
	if skew := c.FormerSkew(); skew > 0 && distance(distance(last.at, next.at), skew) < h.within {
		return true
	}
	if last.arrival.Timestamp == 0 && next.arrival.Timestamp == 0 {
		return false
	}
	return distance(last.kafkaTime(), next.kafkaTime()) < h.within
}

func distance(a, b int64) int64 { return max(a-b, b-a) }
