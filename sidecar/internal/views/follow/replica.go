package follow

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/views/commits"
	"github.com/weirstream/weir/sidecar/internal/views/index"
	"github.com/weirstream/weir/sidecar/internal/views/snapshots"
)

// Above largeRead offsets, a replica fetches one partition at a time, which takes less memory.
const largeRead = 50_000

// batchRows is the most changes that a replica applies to its index together, where the changes of
// one key are merged. They come from one fetch.
const batchRows = 16 << 10

// registryTimeout is the time after which a view reports that it waits for a schema.
const registryTimeout = 30 * time.Second

// replica is the local copy of a view's topic: an index of its rows, and the offsets up to which it
// has read. A read that fails can be repeated, also for a later checkpoint.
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
	// anchors identifies the last record that was read in each partition; see anchors.go.
	anchors []snapshots.Anchor
	// restored is the snapshot with which the replica began, or nil.
	restored *snapshots.Info
	// reopened is true if the replica began with a kept copy. torn is true if the index has only a
	// part of some writes, so that it must not be kept.
	reopened, torn bool
	// checked is when the anchors were last compared with the topic. run is the Run of the
	// checkpoint of that comparison. It names the job's attempt, and so changes with each restart.
	checked time.Time
	run     string
	expiry  expiry
	// indexed is true once the first load is complete, and the secondary indexes are built. log is
	// nil until the replica is published.
	indexed bool
	log     *changelog
	gaps    gaps
	markers markers
	// lag is the compaction lag of the topic when the replica began.
	lag scan.Lag
	// malformed counts the records whose keys cannot be decoded, and that are thus no rows.
	// firstMalformed is the place of the first. undecoded has the keys of the other malformed records.
	malformed      int64
	firstMalformed string
	undecoded      undecodedKeys
	// record is scratch memory.
	record record.Record
}

// precedes reports whether the replica can reach the cut by reading further. That needs the same
// topic with the same partitions, and no offset beyond the cut.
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

// position returns the sum of the next offsets, which is comparable with Cut.Position.
func (r *replica) position() (sum int64) {
	for _, offset := range r.next {
		sum += offset
	}
	return sum
}

func (r *replica) markAt(position int64) Mark { return Mark{position, r.expiry.swept} }

// read applies the records below the cut.
func (r *replica) read(ctx context.Context, cut commits.Cut) error {
	if err := r.recheckAnchors(ctx, cut.Run); err != nil {
		return err
	}
	spans := make([]scan.Span, len(cut.Ends))
	for p, end := range cut.Ends {
		spans[p] = scan.Span{From: r.next[p], To: end}
	}
	target := cut.Position()
	r.expiry.now = max(r.expiry.now, cut.Created.UnixMilli())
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

// readSpans applies the records in spans, which has a range of offsets for each partition. target
// is the position of the cut that they lead to, which is the sum of its end offsets.
func (r *replica) readSpans(ctx context.Context, spans []scan.Span, target int64) error {
	for cursor := r.client.Cursor(r.topic, spans); !cursor.Done(); {
		records, err := cursor.Next(ctx)
		if err != nil {
			return err
		}
		if err := r.noteGaps(ctx, cursor, len(spans)); err != nil {
			return err
		}
		for batch := range slices.Chunk(records, batchRows) {
			writes, undecoded := r.decodeAll(ctx, batch)
			if err := cmp.Or(r.apply(ctx, writes, target), undecoded); err != nil {
				return err
			}
		}

		for p, span := range spans {
			r.next[p] = max(r.next[p], min(cursor.Position(int32(p)), span.To))
		}
		if r.log == nil {
			r.noteLoaded(r.position(), target)
		}
		cursor = r.afterTrim(cursor, spans)
	}
	return nil
}

// noteLoaded reports the progress of a load from position towards target, both sums of offsets.
// Progress also clears the failure in the view's state. A replica that began with a snapshot has
// not read the offsets before it, so the snapshot counts with its number of rows instead.
func (r *replica) noteLoaded(position, target int64) {
	if state := r.view.State(); state.Failed {
		r.view.set(State{Version: state.Version})
	}
	var skipped int64
	if r.restored != nil {
		skipped = r.restored.Position - r.restored.Rows
	}
	r.view.setLoaded(float64(position-skipped) / float64(max(target-skipped, 1)))
}

// decodeAll decodes records, and advances the replica's offsets past them. The caller must apply
// the writes, also after an error.
func (r *replica) decodeAll(ctx context.Context, records []*scan.Record) ([]index.Write, error) {
	decoding, cancel := context.WithTimeout(ctx, registryTimeout)
	defer cancel()
	writes := make([]index.Write, 0, len(records))
	var keys []byte // the keys of all writes share its memory
	for i, fetched := range records {
		r.index.Pace() // lets waiting readers of the view run
		change, err := r.decode(decoding, fetched)
		at, isMalformed := place{fetched.Partition, fetched.Offset}, errors.Is(err, viewdef.ErrMalformed)
		if isMalformed {
			r.noteMalformed(at, change, err)
			// The key's row is deleted. Compaction will remove its former record, so a replica that
			// loads later would not have that row either.
			change.Row = nil
		} else if err != nil {
			return writes, err
		}

		// If not even the key of a malformed record can be decoded, no row changes.
		if change.Key != nil {
			start := len(keys)
			keys = r.view.Schema.AppendKey(keys, change.Key)
			if isMalformed {
				r.undecoded.add(keys[start:], at)
			} else {
				r.undecoded.remove(keys[start:])
			}
			row := r.admit(change.Row, fetched.Timestamp)
			writes = append(writes, index.Write{Key: keys[start:], Row: row})
		}
		r.next[fetched.Partition] = fetched.Offset + 1
		// The anchor is the partition's last record, so the earlier ones need no digest.
		if i == len(records)-1 || records[i+1].Partition != fetched.Partition {
			r.anchors[fetched.Partition] = anchorOf(fetched, change)
		}
	}
	return writes, nil
}

// apply stores writes in the index. A published replica also adds them to its changelog, at the
// position target. apply fails only if the index is broken or ctx has ended.
func (r *replica) apply(ctx context.Context, writes []index.Write, target int64) error {
	if r.indexed {
		err := r.index.Apply(ctx, writes, func(old, row []byte) {
			if r.log != nil && !bytes.Equal(old, row) {
				r.log.add(Change{Old: old, New: row, mark: r.markAt(target)}, r.index.Bytes())
			}
		})
		r.torn = r.torn || err != nil
		return err
	}
	for _, w := range writes {
		if err := r.index.Load(ctx, w.Key, w.Row); err != nil {
			return err
		}
	}
	return nil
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

// noteMalformed logs the first record that cannot be decoded, and counts those without a key.
// Only the log gets the cause, which may quote the record.
func (r *replica) noteMalformed(at place, change viewdef.Change, cause error) {
	if !r.hasMalformed() {
		r.logger.Warn("a view cannot decode a record of its topic", "record", at.in(r.topic.Name), "error", cause)
	}
	if change.Key == nil {
		r.malformed, r.firstMalformed = r.malformed+1, cmp.Or(r.firstMalformed, at.in(r.topic.Name))
	}
}

func (r *replica) hasMalformed() bool { return r.malformed > 0 || !r.undecoded.isEmpty() }

// lacksTrimmed reports whether Kafka may have deleted rows of the view before the replica could read
// them. A trim is harmless if Kafka deletes only by time, and only rows that have expired anyway.
func (r *replica) lacksTrimmed(kept topicRetention) bool {
	return r.gaps.trimmed && (kept.Bytes > 0 || !kept.outlasts(&r.expiry))
}

const newTopicRemedy = "give the view a new topic with cleanup.policy=compact, " +
	"and check with weir plan that it is filled"

// incomplete returns the reasons why the rows may differ from the job's results, or "".
func (r *replica) incomplete(cut commits.Cut, revisions []string, kept topicRetention) string {
	var reasons []string
	if r.lacksTrimmed(kept) {
		reasons = append(reasons, "Kafka has deleted the start of topic "+r.topic.Name+", so rows may be missing: "+
			newTopicRemedy)
	}
	if cut.Rekeyed {
		reasons = append(reasons, "the format or the partitions of the keys in topic "+r.topic.Name+" have changed, "+
			"so rows may be outdated or missing: "+newTopicRemedy)
	}
	if r.malformed > 0 {
		reasons = append(reasons, fmt.Sprintf("records whose keys cannot be decoded are skipped (%d, the first at %s)",
			r.malformed, r.firstMalformed))
	}
	if err := r.undecoded.publish(r.topic.Name).CheckAll(); err != nil {
		reasons = append(reasons, err.Error())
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
