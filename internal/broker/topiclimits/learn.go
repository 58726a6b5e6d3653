package topiclimits

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/record"
)

// A broker refuses a whole batch because of one record, for example one that is too large or has no
// key. The job then restarts, and would send the same batch again. This file turns the refusal into
// a limit, or remembers the records, so that the next attempt recognizes the bad record before it
// is sent.

// RefusedBatch is a batch that a broker has refused.
type RefusedBatch struct {
	Records []record.Record
	// Sent is the size of the batch as it was sent, and Uncompressed its size before compression.
	Sent, Uncompressed int
	Compressed         bool
	// Reason follows from the error code.
	Reason record.RefusalReason
	// Messages are the broker's explanations by index in Records. Brokers send them from Produce
	// version 8 on, and never for the size.
	Messages map[int]string
}

// maxKnown bounds the records that Limits remembers, about 100 bytes each. Once it is exceeded, the
// next refusal starts a new, empty list.
const maxKnown = 20_000

// Learn changes the limits so that the same batch is not sent again. It returns false, and changes
// nothing, for a batch without records.
func (t *Topic) Learn(b RefusedBatch) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := *t.Limits()
	next.known = maps.Clone(next.known)
	if next.known == nil || next.size > maxKnown {
		next.known, next.size = map[int64][]knownRecord{}, 0
	}
	if !next.learn(b) {
		return false
	}
	t.current.Store(&next)
	return true
}

// learn applies a refusal to l, and reports whether the batch had records.
//
// If the broker has named the bad records, or the batch has only one, each of them is remembered
// with its refusal. Otherwise all records are remembered as suspects. The next attempt sends each
// suspect in a batch of its own, so that the next refusal identifies the bad one.
func (l *Limits) learn(b RefusedBatch) (learned bool) {
	if b.Reason == record.RefusedSize {
		return l.learnSize(b)
	}
	for i := range b.Records {
		if message, named := b.Messages[i]; named || len(b.Records) == 1 {
			l.remember(&b.Records[i], l.learnRule(&b.Records[i], b.Reason, message))
			learned = true
		}
	}
	if learned {
		return true
	}
	for i := range b.Records {
		if l.find(&b.Records[i]) == nil {
			l.remember(&b.Records[i], nil)
		}
	}
	return len(b.Records) > 0
}

// learnSize handles a batch that was too large. If it had several records, later batches are cut at
// half its size. A single uncompressed record shows that the topic's limit is below its size. A
// single compressed record is only remembered. It reports whether the batch had records.
func (l *Limits) learnSize(b RefusedBatch) bool {
	switch {
	case len(b.Records) == 0:
		return false
	case len(b.Records) > 1:
		l.batchBytes = smallest(l.batchBytes, b.Uncompressed/2)
	// The broker may have measured the batch after decompression, so Sent is no bound on the limit.
	case b.Compressed:
		l.remember(&b.Records[0], l.SizeRefusal(b.Uncompressed))
	default:
		l.maxBytes = smallest(l.maxBytes, b.Sent-1)
	}
	return true
}

// allowedRange matches the end of Apache Kafka's message for INVALID_TIMESTAMP.
var allowedRange = regexp.MustCompile(`within \[(-?\d+), (-?\d+)\]`) //nolint:gochecknoglobals // a constant

// learnRule returns the refusal of r, and keeps the rule that r has broken if the message states
// one. No error code tells these rules apart. A message of another wording only costs further
// restarts.
func (l *Limits) learnRule(r *record.Record, reason record.RefusalReason, message string) *record.RefusedError {
	if ends := allowedRange.FindStringSubmatch(message); ends != nil {
		l.learnRange(r.Timestamp, ends[1], ends[2])
		return l.timestampRefusal(r)
	}
	switch {
	case r.Key == nil && strings.Contains(message, "without key"):
		l.needsKey = true
		return l.keyRefusal()
	case reason == record.RefusedTimestamp:
		return l.timestampRefusal(r)
	// The broker gave no explanation. A missing key is then the likely cause, but no rule is kept.
	case r.Key == nil && message == "":
		reason, message = record.RefusedKey, "it has no key, which a compacted topic requires"
	}
	return &record.RefusedError{Topic: l.topic, Reason: reason,
		Detail: fmt.Sprintf("the broker answered INVALID_RECORD (87): %.300s", cmp.Or(message, "see its log for the cause"))}
}

// learnRange keeps the end of the range that timestamp has violated. It ignores the other end: if
// the topic has no limit there, the broker's computation of that end may have overflowed.
func (l *Limits) learnRange(timestamp int64, first, last string) {
	earliest, err1 := strconv.ParseInt(first, 10, 64)
	latest, err2 := strconv.ParseInt(last, 10, 64)
	switch {
	case err1 != nil || err2 != nil:
	case timestamp < earliest:
		l.earliest = bound{earliest, time.Now()}
	case timestamp > latest && latest > 0:
		l.latest = bound{latest, time.Now()}
	}
}

// remember adds r to known. A nil refusal marks r as a suspect, which is to be sent alone.
func (l *Limits) remember(r *record.Record, refusal *record.RefusedError) {
	// Older snapshots share the arrays in known.
	l.known[r.Timestamp] = append(slices.Clip(l.known[r.Timestamp]), knownRecord{fingerprint(r), refusal})
	l.size++
}
