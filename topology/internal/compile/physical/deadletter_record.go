package physical

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/deadletter"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/record"
)

// A dead letter is a record that on_error or on_late writes to a topic for later inspection. It
// keeps its key and value, and gets headers such as weir.error and weir.offset. The dead-letter
// topic may refuse it too, for example because it is too large. FitDeadLetter then cuts it down, so
// that one bad record does not stop the job.

// The headers of a dead letter that are changed or added after it was made.
const (
	errorHeader = "weir.error"
	// truncatedValueHeader and truncatedKeyHeader hold the original size in bytes.
	truncatedValueHeader = "weir.truncated"
	truncatedKeyHeader   = "weir.truncated_key"
	// droppedHeadersHeader holds the number of the record's own headers that were left out.
	droppedHeadersHeader = "weir.dropped_headers"
	// timestampHeader holds the original timestamp in milliseconds.
	timestampHeader = "weir.timestamp"
	// generatedKeyHeader marks a key that the original record did not have.
	generatedKeyHeader = "weir.generated_key"
)

// MaxErrorBytes bounds the text of a record's error in the header weir.error and in messages.
const MaxErrorBytes = 1024

// maxTruncatedBytes is the most that is kept of a key or value that has to be truncated.
const maxTruncatedBytes = 64 << 10

// DeadLetter returns r as it goes to a dead-letter topic: the record as the operator called name
// got it, with headers that say why it is there. If a single record of a source caused it, further
// headers say where that record is. The bytes are copied.
func (p *Plan) DeadLetter(name string, r *record.Record, cause error) record.Record {
	dead := *r
	dead.Key, dead.Value = slices.Clone(r.Key), slices.Clone(r.Value)
	dead.Headers, dead.Side = nil, 0
	// Group may stand for a partition of an output topic from before an edit, and that topic can
	// have more partitions than the job has key groups.
	if int(dead.Group) >= p.Groups {
		dead.Group = 0
	}
	for _, h := range record.PublicHeaders(r.Headers) {
		dead.Headers = append(dead.Headers, record.Header{Key: slices.Clone(h.Key), Value: slices.Clone(h.Value)})
	}
	// The error may name a field that the SQL compiler has generated. Names.Failure replaces that
	// name by the column of the script.
	text := p.ScriptNames().Failure(name, cause).Error()
	about := [][2]string{{errorHeader, clip.Middle(text, MaxErrorBytes)}, {"weir.operator", name}}
	if r.Source >= 0 && int(r.Source) < len(p.Sources) {
		source := p.Sources[r.Source]
		about = append(about, [2]string{"weir.source", subscription.SourceOf(source.Name)},
			[2]string{"weir.topic", source.Topic},
			[2]string{"weir.partition", fmt.Sprint(r.Partition)}, [2]string{"weir.offset", fmt.Sprint(r.Offset)})
		if !source.TopicID.IsZero() {
			about = append(about, [2]string{"weir.topic_id", source.TopicID.String()}, [2]string{"weir.job", p.Job})
		}
	}
	about = append(about, [2]string{"weir.reason", string(deadletter.ReasonOf(cause))})
	about = append(about, deadletter.LocationHeaders(p.ScriptNames().Locate(name, cause))...)
	for _, h := range about {
		dead.Headers = append(dead.Headers, record.Header{Key: []byte(h[0]), Value: []byte(h[1])})
	}
	return dead
}

// ScriptNames returns the names of the script of p, or nil without a script.
func (p *Plan) ScriptNames() *scriptnames.Names {
	if p.keyRules == nil {
		return nil
	}
	return p.keyRules.Graph.Names
}

// FitDeadLetter changes a dead letter that its topic has refused, and marks the change in a header.
// A letter that is too large is cut, one with a refused timestamp gets the current time, and one
// that needs a key gets a generated key. The key group stays, and so does the partition.
//
// The caller writes the letter again, and calls FitDeadLetter again after another refusal. The
// result is false when nothing is left to change.
func FitDeadLetter(letter *record.Record, reason record.RefusalReason, now time.Time) bool {
	switch reason {
	case record.RefusedSize:
		return shrink(letter)
	case record.RefusedTimestamp:
		first := mark(letter, timestampHeader, letter.Timestamp)
		letter.Timestamp = now.UnixMilli()
		return first
	case record.RefusedKey:
		// Compaction keeps one record for each key, so the key has to be unique.
		letter.Key = fmt.Appendf(nil, "%d-%d-%d-%d", letter.Source, letter.Partition, letter.Offset, now.UnixNano())
		return mark(letter, generatedKeyHeader, 1)
	}
	return false
}

// shrink cuts the largest of the value, the key and the record's own headers. A value or a key
// loses at least half of its bytes, and the headers are dropped together. It reports false if all
// three are empty.
func shrink(letter *record.Record) bool {
	own := ownHeaders(letter)
	headerBytes := 0
	for _, h := range letter.Headers[:own] {
		headerBytes += 1 + len(h.Key) + len(h.Value)
	}
	switch max(len(letter.Value), len(letter.Key), headerBytes) {
	case 0:
		return false
	case len(letter.Value):
		mark(letter, truncatedValueHeader, int64(len(letter.Value)))
		letter.Value = letter.Value[:min(len(letter.Value)/2, maxTruncatedBytes)]
	case len(letter.Key):
		mark(letter, truncatedKeyHeader, int64(len(letter.Key)))
		letter.Key = letter.Key[:min(len(letter.Key)/2, maxTruncatedBytes)]
	default:
		letter.Headers = letter.Headers[own:]
		mark(letter, droppedHeadersHeader, int64(own))
	}
	return true
}

// ownHeaders returns the number of headers that the record had before it became a dead letter.
// Weir's headers follow them, beginning with weir.error. The record may already have been a dead
// letter of another job, so the last weir.error marks the boundary.
func ownHeaders(letter *record.Record) int {
	for i, h := range slices.Backward(letter.Headers) {
		if string(h.Key) == errorHeader {
			return i
		}
	}
	return 0
}

// mark adds a header unless the dead letter has it already, and reports whether it did.
func mark(letter *record.Record, name string, value int64) bool {
	key := []byte(name)
	if slices.ContainsFunc(letter.Headers[ownHeaders(letter):],
		func(h record.Header) bool { return bytes.Equal(h.Key, key) }) {
		return false
	}
	letter.Headers = append(slices.Clip(letter.Headers), record.Header{Key: key, Value: strconv.AppendInt(nil, value, 10)})
	return true
}
