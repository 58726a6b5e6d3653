package dlq

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/deadletter"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Position is the place of a record.
type Position struct {
	Topic string `json:"topic"`
	// TopicID is zero if it is unknown.
	TopicID   record.TopicID `json:"topic_id,omitzero"`
	Partition int32          `json:"partition"`
	Offset    int64          `json:"offset"`
}

// String returns TOPIC/PARTITION/OFFSET.
func (p Position) String() string {
	return p.Topic + "/" + strconv.Itoa(int(p.Partition)) + "/" + strconv.FormatInt(p.Offset, 10)
}

func (p Position) compare(q Position) int {
	return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Partition, q.Partition), cmp.Compare(p.Offset, q.Offset),
		slices.Compare(p.TopicID[:], q.TopicID[:]))
}

// letter is a dead letter with its headers read.
type letter struct {
	record *scan.Record
	// at is the position of the dead letter itself.
	at Position
	// origin has no topic if no single input record caused the dead letter.
	origin Position
	// job and step name where the record failed, and message is the error. job is empty in the oldest
	// form of a dead letter, which has no topic ID either.
	job, step, message string
	reason             deadletter.Reason
	// location is the place of the step in a SQL script, or zero.
	location scriptnames.Location
	// own are the headers that the record had before it failed.
	own []scan.Header
	// timestamp is the one that the record had when it failed.
	timestamp time.Time
	// altered is true if the key, the value or the headers were changed to fit the topic.
	altered bool
}

// maxNameBytes limits the names that are taken from headers.
const maxNameBytes = 256

// parseLetter reads a record of the dead-letter topic t, and reports whether it is a dead letter.
// The job appends its headers after those of the failed record, beginning with weir.error. The
// failed record may itself have been a dead letter with such headers, so only the last weir.error
// and the headers after it describe this failure.
func parseLetter(t *scan.Topic, r *scan.Record) (letter, bool) {
	l := letter{record: r, at: Position{t.Name, t.ID, r.Partition, r.Offset}, timestamp: r.Timestamp}
	about := map[string]string{}
	for i, h := range slices.Backward(r.Headers) {
		if h.Key == "weir.error" {
			l.own, l.message = r.Headers[:i], clip.Middle(string(h.Value), topology.MaxErrorBytes)
			l.read(about)
			return l, true
		}
		if strings.HasPrefix(h.Key, "weir.") {
			about[h.Key] = clip.Middle(string(h.Value), maxNameBytes)
		}
	}
	return l, false
}

// read fills in the letter from the headers that the job has added to it. It leaves the origin
// empty if the partition, the offset or the topic ID is invalid.
func (l *letter) read(about map[string]string) {
	l.job, l.step = about["weir.job"], about["weir.operator"]
	l.location = deadletter.LocationOf(about)
	l.reason = deadletter.Reason(about["weir.reason"])
	if l.reason == "" {
		l.reason = deadletter.LegacyReason(l.message)
	}
	l.altered = about["weir.truncated"]+about["weir.truncated_key"]+
		about["weir.dropped_headers"]+about["weir.generated_key"] != ""
	if ms, err := strconv.ParseInt(about["weir.timestamp"], 10, 64); err == nil {
		l.timestamp = time.UnixMilli(ms)
	}
	partition, badPartition := strconv.ParseInt(about["weir.partition"], 10, 32)
	offset, badOffset := strconv.ParseInt(about["weir.offset"], 10, 64)
	if badPartition != nil || badOffset != nil || partition < 0 || offset < 0 {
		return
	}
	origin := Position{Topic: about["weir.topic"], Partition: int32(partition), Offset: offset}
	if id, given := about["weir.topic_id"]; !given || origin.TopicID.UnmarshalText([]byte(id)) == nil {
		l.origin = origin
	}
}

// original returns the input record, provided that the dead letter is an unchanged copy of it.
func (l *letter) original() *scan.Record {
	return &scan.Record{Key: l.record.Key, Value: l.record.Value, Headers: l.own, Timestamp: l.timestamp}
}

// contentHash returns a hash of the key and the value of r.
func contentHash(r *scan.Record) uint64 {
	return xxhash.Sum64(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, xxhash.Sum64(r.Key)),
		xxhash.Sum64(r.Value)))
}
