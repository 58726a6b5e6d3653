// Package seek carries out --seek, which changes what a source reads and keeps the state.
//
// A request either moves a source to other offsets or skips one record. The coordinator applies it
// after it has chosen the checkpoint that an attempt restores, and adds it to the History in that
// attempt's manifests. An attempt that commits nothing has changed nothing, so the next one applies
// the request again.
//
// Restoring an older savepoint undoes a move, but the request stays in the History, and so is not
// applied again. If it were, it would start from the savepoint's older offsets, and skip more
// records than it did the first time. A record that a skip request has dropped stays dropped after
// such a restore, so that a replay has the same input.
package seek

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/broker/subscription"
)

// Kind is the first word of a request's target.
type Kind string

// The kinds of requests.
const (
	Skip    Kind = "skip"
	ToTime  Kind = "time"
	ToGroup Kind = "group"
)

const forceSuffix = "+force"

// maxRequest limits the text of a request, in bytes.
const maxRequest = 1024

// Request is one value of --seek.
type Request struct {
	// Source is SOURCE, or SOURCE/TOPIC for one topic of a pattern.
	Source string
	// Round is the N in SOURCE@N. A job applies each request only once, so a repetition needs a new
	// number. It is 0 for the first request, which has no number, and at least 2 for a repetition.
	Round uint64
	// Force is set by SOURCE+force. In a move it accepts the risks that checkRisks names. In a skip,
	// it matters only if the job has already read the record. Without Force, that record is dropped
	// only where it causes an error. With Force, it is also dropped whenever it is read again. Force
	// is not part of the canonical form, which String returns.
	Force bool
	Kind  Kind
	// Partition and Offset belong to Skip, Time to ToTime, and Group to ToGroup.
	Partition int32
	Offset    int64
	Time      time.Time
	Group     string
}

var errSyntax = errors.New("expected SOURCE=skip:PARTITION:OFFSET, SOURCE=time:2026-01-31T12:00:00Z or " +
	"SOURCE=group:NAME; SOURCE@2 repeats an earlier request")

// Parse reads a value of --seek.
func Parse(text string) (Request, error) {
	var r Request
	source, target, _ := strings.Cut(text, "=")
	if len(text) > maxRequest || !utf8.ValidString(text) || !r.readSource(source) || !r.readTarget(target) {
		return Request{}, fmt.Errorf("--seek %.200q: %w", text, errSyntax)
	}
	return r, nil
}

// readSource parses the left side of a request, such as orders, orders@2 or orders+force.
func (r *Request) readSource(text string) (ok bool) {
	text, r.Force = strings.CutSuffix(text, forceSuffix)
	source, round, numbered := strings.Cut(text, "@")
	r.Source = source
	n, err := strconv.ParseUint(round, 10, 32)
	r.Round = n
	// The first request has no number, so @0 and @1 are invalid.
	return source != "" && (!numbered || err == nil && n > 1)
}

// readTarget parses the right side of a request: skip:PARTITION:OFFSET, time:TIME or group:NAME.
func (r *Request) readTarget(text string) (ok bool) {
	kind, value, _ := strings.Cut(text, ":")
	r.Kind = Kind(kind)
	switch r.Kind {
	case Skip:
		first, second, _ := strings.Cut(value, ":")
		// With 31 and 63 bits, the values fit an int32 and an int64, and are not negative.
		partition, badPartition := strconv.ParseUint(first, 10, 31)
		offset, badOffset := strconv.ParseUint(second, 10, 63)
		r.Partition, r.Offset = int32(partition), int64(offset)
		return badPartition == nil && badOffset == nil
	case ToTime:
		at, err := time.Parse(time.RFC3339, value)
		r.Time = at.UTC()
		// Kafka has no timestamps before 1970. The canonical form is in UTC, and can be parsed
		// again only if its year has four digits.
		return err == nil && at.UnixMilli() >= 0 && r.Time.Year() <= 9999
	case ToGroup:
		r.Group = value
		return value != ""
	}
	return false
}

// String returns the canonical form, which checkpoints store. It must never change.
func (r Request) String() string {
	source := r.Source
	if r.Round > 0 {
		source = fmt.Sprintf("%s@%d", source, r.Round)
	}

	value := r.Group
	switch r.Kind {
	case Skip:
		value = fmt.Sprintf("%d:%d", r.Partition, r.Offset)
	case ToTime:
		value = r.Time.Format(time.RFC3339Nano)
	}
	return fmt.Sprintf("%s=%s:%s", source, r.Kind, value)
}

// forced returns the command-line option that repeats r with +force.
func (r Request) forced() string {
	return "--seek=" + strings.Replace(r.String(), "=", forceSuffix+"=", 1)
}

// Covers reports whether r applies to a topic of the source called name. name is SOURCE or, for a
// source with a topic pattern, SOURCE/TOPIC, as in the running plan and in record.Position.Source.
func (r Request) Covers(name, topic string) bool {
	source := subscription.SourceOf(name)
	return r.Source == source || r.Source == subscription.Name(source, topic)
}
