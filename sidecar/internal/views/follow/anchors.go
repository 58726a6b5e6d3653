package follow

import (
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/sidecar/internal/views/snapshots"
)

// After an unclean leader election, a partition can lose its last records and use their offsets
// again. A view that had read them would then be wrong without any error. So it remembers the
// offset and a digest of the last record in each partition, its anchor, and reads that record again
// from time to time.

// The results of checkAnchors.
var (
	errAnchorReplaced = errors.New("Kafka has lost records that the view had read, so the view is loaded again")
	errAnchorRemoved  = errors.New("compaction or retention has removed the last record that the view had read")
)

// anchorOf returns the anchor of a fetched record, which decodes to c.
func anchorOf(fetched *scan.Record, c viewdef.Change) snapshots.Anchor {
	sum := snapshots.Digest(fetched.Timestamp.UnixMilli(), string(fetched.Key), string(c.Row))
	return snapshots.Anchor{Offset: fetched.Offset, Digest: sum}
}

// checkAnchors reads the replica's last record in each partition again. It returns
// errAnchorReplaced if such a record differs, or is missing although neither compaction nor
// retention explains that. If Kafka has only removed some, it forgets those anchors, and returns
// errAnchorRemoved.
func (r *replica) checkAnchors(ctx context.Context) error {
	spans := make([]scan.Span, len(r.anchors))
	for p, a := range r.anchors {
		if a.Digest != "" {
			spans[p] = scan.Span{From: a.Offset, To: a.Offset + 1}
		}
	}

	found := make([]snapshots.Anchor, len(spans))
	cursor := r.client.Cursor(r.topic, spans)
	cursor.LeadersOnly = true
	err := cursor.Each(ctx, func(fetched *scan.Record) error {
		decoding, cancel := context.WithTimeout(ctx, registryTimeout)
		defer cancel()
		change, err := r.decode(decoding, fetched)
		if errors.Is(err, viewdef.ErrMalformed) {
			// decodeAll has made the anchor of a malformed record without a row too.
			change.Row, err = nil, nil
		}
		found[fetched.Partition] = anchorOf(fetched, change)
		return err
	})
	if err != nil {
		return err
	}

	for p := range int32(len(found)) {
		switch gaps := cursor.Gaps(p); {
		case found[p] == r.anchors[p]:
		case found[p].Digest == "" && (gaps.Trimmed || gaps.Compacted > 0):
			r.anchors[p], err = snapshots.Anchor{}, errAnchorRemoved
		default:
			return errAnchorReplaced
		}
	}
	return err
}

// recheckAnchors calls checkAnchors once an hour, and whenever run shows that the job has restarted,
// because a loss of records in Kafka usually restarts the job. Without the check, the replica would
// continue from its old offsets and miss the new records before them. Its snapshots would then pass
// the wrong rows on to every later load.
func (r *replica) recheckAnchors(ctx context.Context, run string) error {
	if run == r.run && time.Since(r.checked) < time.Hour {
		return nil
	}
	r.client.ReturnToLeaders() // a follower may still have the records that its leader has lost
	if err := r.checkAnchors(ctx); err != nil && !errors.Is(err, errAnchorRemoved) {
		return err
	}
	r.run, r.checked = run, time.Now()
	return nil
}
