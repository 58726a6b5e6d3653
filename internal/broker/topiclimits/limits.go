package topiclimits

import (
	"fmt"
	"hash/maphash"
	"math"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/record"
)

// Limits is an immutable snapshot of what one topic takes. The zero value takes everything.
type Limits struct {
	topic  string
	config config
	// requestBytes is the largest batch that fits into a produce request; 0 is no limit.
	requestBytes int
	// maxBytes and batchBytes are the learned limits of one record and of a batch; 0 is none.
	maxBytes, batchBytes int
	// needsKey is true if a refusal has shown that the topic takes no record without a key.
	needsKey bool
	// earliest and latest are the learned ends of the allowed range of timestamps.
	earliest, latest bound
	// known has the records of refused batches, by timestamp, which is cheap to look up.
	known map[int64][]knownRecord
	// size is the number of records in known.
	size int
}

// knownRecord is a record of a refused batch.
type knownRecord struct {
	fingerprint uint64
	// refusal is nil if the broker did not say which record of the batch it refused. The record is
	// then a suspect, and is sent in a batch of its own so that the next refusal identifies the bad
	// one.
	refusal *record.RefusedError
}

// bound is an end of the range of timestamps that a broker has named. The range is relative to the
// broker's clock, so the end advances by the time that has passed since.
type bound struct {
	// millis is the end as the broker named it, in Unix milliseconds.
	millis int64
	// at is when the broker named it, zero if it never did.
	at time.Time
}

// elapsed returns the milliseconds since the bound was named, by the monotonic clock and by the
// wall clock. They differ after a suspend or a clock step. Callers take the one that refuses less.
func (b bound) elapsed() (least, most int64) {
	now := time.Now()
	monotonic, wall := now.Sub(b.at).Milliseconds(), now.UnixMilli()-b.at.UnixMilli()
	return min(monotonic, wall), max(monotonic, wall)
}

// responseDelay extends the upper end of the allowed range. The broker's clock has advanced while
// its response was in transit, so without this margin a valid timestamp could be refused.
const responseDelay = 15 * time.Second

// noTimestamp is Kafka's value for a record without a timestamp. Brokers do not check it.
const noTimestamp = -1

// MaxBytes returns the size of the largest batch that the topic may take, as it is sent.
func (l *Limits) MaxBytes() int {
	return smallest(smallest(l.config.maxBytes, l.maxBytes), l.requestBytes)
}

// BatchBytes returns the uncompressed size at which a batch is cut.
func (l *Limits) BatchBytes(compressed bool) int {
	size := l.MaxBytes()
	if compressed {
		size -= size/6 + 64 // data that does not compress grows by a sixth at worst, with snappy
	}
	return smallest(max(size, 1), l.batchBytes)
}

// smallest returns the smaller of two limits, of which 0 means none. It returns math.MaxInt32 if
// both are 0.
func smallest(a, b int) int {
	least := math.MaxInt32
	for _, n := range [...]int{a, b} {
		if n > 0 {
			least = min(least, n)
		}
	}
	return least
}

// Screens reports whether Check can refuse or isolate any record.
func (l *Limits) Screens() bool {
	return l.config.compacted || l.needsKey || l.size > 0 || !l.earliest.at.IsZero() || !l.latest.at.IsZero()
}

// Check applies all limits except the size. If r breaks one, it returns a new RefusedError, which
// the caller may modify. Otherwise it reports whether r must be sent in a batch of its own.
func (l *Limits) Check(r *record.Record) (alone bool, refusal *record.RefusedError) {
	if r.Key == nil && (l.config.compacted || l.needsKey) {
		return false, l.keyRefusal()
	}
	if l.outOfRange(r.Timestamp) {
		return false, l.timestampRefusal(r)
	}
	known := l.find(r)
	if known == nil || known.refusal == nil {
		return known != nil, nil
	}
	own := *known.refusal
	return false, &own
}

// outOfRange reports whether a timestamp is outside the learned range, as that range has advanced
// until the present. In doubt it accepts the timestamp, and leaves the decision to the broker.
func (l *Limits) outOfRange(timestamp int64) bool {
	if timestamp == noTimestamp {
		return false
	}
	if !l.earliest.at.IsZero() {
		if least, _ := l.earliest.elapsed(); timestamp < l.earliest.millis+least {
			return true
		}
	}
	if !l.latest.at.IsZero() {
		_, most := l.latest.elapsed()
		return timestamp > l.latest.millis+most+responseDelay.Milliseconds()
	}
	return false
}

// find returns the entry of r in known, or nil.
func (l *Limits) find(r *record.Record) *knownRecord {
	candidates := l.known[r.Timestamp]
	if len(candidates) == 0 {
		return nil
	}
	sum := fingerprint(r)
	// The newest entry counts: a record may first be a suspect, and later get its refusal.
	for i := len(candidates) - 1; i >= 0; i-- {
		if candidates[i].fingerprint == sum {
			return &candidates[i]
		}
	}
	return nil
}

var seed = maphash.MakeSeed() //nolint:gochecknoglobals // a constant of the process

// fingerprint identifies the key, value and headers of a record within this process.
func fingerprint(r *record.Record) uint64 {
	var h maphash.Hash
	h.SetSeed(seed)
	add := func(field []byte) {
		maphash.WriteComparable(&h, field == nil)
		maphash.WriteComparable(&h, len(field))
		_, _ = h.Write(field) // it never fails
	}
	add(r.Key)
	add(r.Value)
	for _, header := range r.Headers {
		add(header.Key)
		add(header.Value)
	}
	return h.Sum64()
}

// SizeRefusal is the refusal of a record whose batch has the given size as it is sent.
func (l *Limits) SizeRefusal(size int) *record.RefusedError {
	if l.requestBytes > 0 && size > l.requestBytes {
		return &record.RefusedError{Topic: l.topic, Reason: record.RefusedSize,
			Detail: fmt.Sprintf("it takes %d bytes, and a request has room for %d; make the result smaller, "+
				"or raise kafka.max_request_bytes (max.request.size) if the brokers take larger requests", size, l.requestBytes)}
	}

	limit := "max.message.bytes allows"
	if allowed := l.config.maxBytes; allowed > 0 && size > allowed {
		limit = fmt.Sprintf("max.message.bytes (%d)", allowed)
	}
	return &record.RefusedError{Topic: l.topic, Reason: record.RefusedSize,
		Detail: fmt.Sprintf("it takes %d bytes, more than %s; raise that setting of the topic, "+
			"or make the result smaller", size, limit)}
}

func (l *Limits) keyRefusal() *record.RefusedError {
	return &record.RefusedError{Topic: l.topic, Reason: record.RefusedKey,
		Detail: "it has no key, and the topic has cleanup.policy=compact; set key on the sink, or write to another topic"}
}

func (l *Limits) timestampRefusal(r *record.Record) *record.RefusedError {
	return &record.RefusedError{Topic: l.topic, Reason: record.RefusedTimestamp,
		Detail: fmt.Sprintf("its timestamp %d (%s) is outside the range that the topic allows; correct the input, or raise "+
			"message.timestamp.before.max.ms or message.timestamp.after.max.ms of the topic",
			r.Timestamp, time.UnixMilli(r.Timestamp).UTC().Format(time.RFC3339))}
}

// Expired returns a warning if the topic's retention has passed for a timestamp, and "" otherwise.
func (l *Limits) Expired(timestamp int64) string {
	keep := l.config.retention
	// The topic does not delete by timestamp, the record has none, or it is within the retention.
	if keep == 0 || timestamp == noTimestamp || timestamp >= time.Now().Add(-keep).UnixMilli() {
		return ""
	}
	return fmt.Sprintf("results for topic %s are older than its retention (%v) when they are written, "+
		"so the brokers may delete them at once: "+
		"a result has the timestamp of its input record; raise retention.ms of the topic, "+
		"or set its message.timestamp.type to LogAppendTime", l.topic, duration.Format(keep))
}
