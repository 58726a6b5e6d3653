package follow

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/views/commits"
	"github.com/weirstream/weir/sidecar/internal/views/index"
	"github.com/weirstream/weir/sidecar/internal/views/snapshots"
)

// Reading a long topic from its start is slow, so a new replica begins with a stored snapshot of
// the view if one fits. doc.go lists the conditions, and saver.go writes the snapshots.

// commitWait is how long a load waits to learn of the commit from which its snapshot was made.
const commitWait = 3 * time.Second

// snapshotError makes a load begin again without a snapshot.
type snapshotError struct {
	error
	snapshot *snapshots.Info
}

// snapshotName returns the name under which the snapshots of a view are stored.
func snapshotName(def *viewdef.View) string { return snapshots.Digest(def.Name, def.Topic) }

// snapshotScope returns a digest of everything that must be unchanged for a snapshot to be valid.
// It returns "", so that no snapshot is used, if equal offsets need not mean equal rows. That is so
// without a topic ID, since the topic may have been recreated, and after a change of the encoding or
// the partitioning of the keys (Rekeyed).
func snapshotScope(def *viewdef.View, cut commits.Cut) string {
	if cut.TopicID.IsZero() || cut.Rekeyed {
		return ""
	}
	return snapshots.Digest(cut.Epoch, cut.TopicID[:], len(cut.Ends), cut.Written.Topic(def.Topic).Keys,
		def.Decoding, def.Retention.Period, def.Retention.Columns)
}

// restore fills a new replica from a snapshot, if there is one. It returns the cut up to which the
// replica must then read. That may be later than the given cut, since the snapshot may be newer.
//
// A failure is a snapshotError, unless the snapshot is not to blame: the local index is broken, or
// the anchors (anchors.go) could not be read from Kafka.
func (f *follower) restore(ctx context.Context, cut commits.Cut) (commits.Cut, error) {
	r := f.replica
	info, err := f.saver.newest(ctx, cut)
	if err != nil {
		f.Logger.Warn("the snapshots of a view cannot be listed; reading its whole topic", "error", err)
	}
	if info.Scope == "" { // there is no snapshot to use
		return cut, nil
	}

	r.restored = &info
	// unanchored is the result of comparing the snapshot's anchors with the topic.
	var unanchored error
	begin := func(h snapshots.Header) error {
		cut = f.awaitCommit(ctx, cut, h.Checkpoint)
		if err := r.resume(h, cut); err != nil {
			return err
		}
		unanchored = r.checkAnchors(ctx)
		return unanchored
	}
	rows := int64(0)
	err = f.Snapshots.Store.Read(ctx, info, begin, func(key, row []byte) error {
		rows++
		if rows%batchRows == 0 {
			r.noteLoaded(rows-info.Rows+info.Position, cut.Position())
		}
		return r.index.Load(ctx, key, row)
	})
	// ofKafka is true if that comparison has failed without a verdict, as in an outage.
	ofKafka := unanchored != nil && !errors.Is(err, errAnchorReplaced) && !errors.Is(err, errAnchorRemoved)
	if err == nil || ofKafka || errors.Is(err, index.ErrBroken) {
		return cut, err
	}
	return cut, snapshotError{err, r.restored}
}

// awaitCommit returns a cut of the checkpoint wanted or a later one, or else the latest after
// commitWait. Another instance may have stored a snapshot of a commit that this one does not know
// yet.
func (f *follower) awaitCommit(ctx context.Context, cut commits.Cut, wanted record.CheckpointID) commits.Cut {
	ctx, cancel := context.WithTimeout(ctx, commitWait)
	defer cancel()
	for {
		known := f.Commits.State()
		if latest, err := f.cutOf(known); err == nil {
			cut = latest
		}
		if cut.Checkpoint >= wanted {
			return cut
		}
		select {
		case <-known.Outdated:
		case <-ctx.Done():
			return cut
		}
	}
}

// header describes the rows of the replica, which has reached the given checkpoint. The method resume
// reads such a header back.
func (r *replica) header(reached record.CheckpointID) snapshots.Header {
	return snapshots.Header{
		Checkpoint: reached, Rows: r.index.Len(), Ends: slices.Clone(r.next), Anchors: slices.Clone(r.anchors),
		LagMillis: r.lag.Millis, LagSince: r.lag.Since, Times: r.expiry.Times,
	}
}

// resume gives the replica the offsets and times in a snapshot's header. It fails unless reading on
// from there leads to the cut.
func (r *replica) resume(h snapshots.Header, cut commits.Cut) error {
	r.next, r.anchors, r.expiry.Times = h.Ends, h.Anchors, h.Times
	if h.Scope != snapshotScope(r.view.Schema.View, cut) || !r.precedes(cut) {
		return errors.New("it does not precede the job's last checkpoint")
	}
	if h.LagMillis > 0 {
		r.lag = scan.Lag{Cluster: r.client.Cluster, Topic: r.topic.Name, Millis: h.LagMillis, Since: h.LagSince}
	}
	return nil
}
