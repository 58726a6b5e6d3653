package follow

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/viewdef"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/views/commits"
	"github.com/weirstream/weir/sidecar/internal/views/index"
)

// Above largeRead offsets, a replica fetches one partition at a time, which takes less memory.
const largeRead = 50_000

// registryTimeout is the time after which a view reports that it waits for a schema.
const registryTimeout = 30 * time.Second

// replica is an index with the offsets up to which it has a topic. A read that fails can be
// repeated, also for a later cut.
type replica struct {
	view    *View
	client  *scan.Client
	logger  *slog.Logger
	topic   *scan.Topic
	decoder viewdef.Decoder
	index   *index.Index
	began   time.Time
	// next has the next offset to read in each partition.
	next []int64
	// indexed is true after index.FinishLoad. log is nil until the replica is published.
	indexed bool
	log     *changelog
	gaps    gaps
	// lag is the compaction lag of the topic when the replica began.
	lag scan.Lag
	// malformed counts the records that are no rows. firstMalformed is the place of the first.
	malformed      int64
	firstMalformed string
	// record is scratch memory.
	record record.Record
}

// precedes reports whether reading on leads to the cut.
func (r *replica) precedes(cut commits.Cut) bool {
	if cut.TopicID != r.topic.ID || len(cut.Ends) != len(r.next) {
		return false
	}
	for p, end := range cut.Ends {
		if end < r.next[p] {
			return false
		}
	}
	return true
}

func (r *replica) position() (sum int64) {
	for _, offset := range r.next {
		sum += offset
	}
	return sum
}

// read applies the records below the cut.
func (r *replica) read(ctx context.Context, cut commits.Cut) error {
	spans := make([]scan.Span, len(cut.Ends))
	for p, end := range cut.Ends {
		spans[p] = scan.Span{From: r.next[p], To: end}
	}
	target := cut.Position()
	if r.indexed && target-r.position() <= largeRead {
		return r.readSpans(ctx, spans, target)
	}

	for p, span := range spans {
		if err := r.readSpans(ctx, scan.Only(int32(p), span), target); err != nil {
			return err
		}
	}
	return nil
}

func (r *replica) readSpans(ctx context.Context, spans []scan.Span, target int64) error {
	for cursor := r.client.Cursor(r.topic, spans); !cursor.Done(); {
		records, err := cursor.Next(ctx)
		if err != nil {
			return err
		}
		if err := r.noteGaps(ctx, cursor, len(spans)); err != nil {
			return err
		}
		if err := r.applyAll(ctx, records, target); err != nil {
			return err
		}

		for p, span := range spans {
			r.next[p] = max(r.next[p], min(cursor.Position(int32(p)), span.To))
		}
		if r.log == nil {
			r.view.setLoaded(float64(r.position()) / float64(target))
		}
	}
	return nil
}

func (r *replica) applyAll(ctx context.Context, records []*scan.Record, target int64) error {
	decoding, cancel := context.WithTimeout(ctx, registryTimeout)
	defer cancel()
	for _, fetched := range records {
		change, err := r.decode(decoding, fetched)
		if errors.Is(err, viewdef.ErrMalformed) {
			r.skip(fetched, err)
			change.Row, err = nil, nil // compaction removes the former row too
		}
		if err == nil && change.Key != nil {
			err = r.apply(ctx, change, target)
		}
		if err != nil {
			return err
		}
		r.next[fetched.Partition] = fetched.Offset + 1
	}
	return nil
}

func (r *replica) apply(ctx context.Context, change viewdef.Change, target int64) error {
	if !r.indexed {
		return r.index.Load(ctx, change)
	}

	old, err := r.index.Apply(ctx, change)
	if err == nil && r.log != nil && !bytes.Equal(old, change.Row) {
		r.log.add(Change{Old: old, New: change.Row, position: target})
	}
	return err
}

func (r *replica) decode(ctx context.Context, fetched *scan.Record) (viewdef.Change, error) {
	r.record = record.Record{
		Key: fetched.Key, Value: fetched.Value, Timestamp: fetched.Timestamp.UnixMilli(),
		Partition: fetched.Partition, Offset: fetched.Offset,
	}
	for _, h := range fetched.Headers {
		r.record.Headers = append(r.record.Headers, record.Header{Key: []byte(h.Key), Value: h.Value})
	}
	return r.decoder.Decode(ctx, &r.record)
}

// skip gives the cause only to the log, because it may quote the record.
func (r *replica) skip(fetched *scan.Record, cause error) {
	if r.malformed == 0 {
		r.firstMalformed = fmt.Sprintf("%s/%d/%d", r.topic.Name, fetched.Partition, fetched.Offset)
		r.logger.Warn("a view skips the records that it cannot decode", "first", r.firstMalformed, "error", cause)
	}
	r.malformed++
}

// incomplete returns Version.Incomplete.
func (r *replica) incomplete(cut commits.Cut, revisions []string) string {
	const remedy = "give the view a new topic with cleanup.policy=compact, and check with weir plan that it is filled"
	var reasons []string
	if r.gaps.trimmed {
		reasons = append(reasons, "Kafka has deleted the start of topic "+r.topic.Name+", so rows may be missing: "+remedy)
	}
	if cut.Rekeyed {
		reasons = append(reasons, "the format or the partitions of the keys in topic "+r.topic.Name+" have changed, "+
			"so rows may be outdated or missing: "+remedy)
	}
	if r.malformed > 0 {
		reasons = append(reasons, fmt.Sprintf("records that cannot be decoded are skipped (%d, the first at %s)",
			r.malformed, r.firstMalformed))
	}
	if !slices.Contains(revisions, cut.Written.Revision) {
		reasons = append(reasons, "the checkpoint is from another revision of the pipeline than this instance has, "+
			"so columns may be missing")
	}
	if cut.Replaying {
		reasons = append(reasons, "a repair is replaying the input, so the rows are not current")
	}
	return strings.Join(reasons, "; ")
}
