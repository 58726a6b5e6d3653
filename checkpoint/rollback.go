package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/internal/remote/store/contract"
	"github.com/weirstream/weir/record"
)

// Rollback is a request to restore a savepoint instead of the last checkpoint. A job has at most
// one, in <job>/rollbacks/request.json.
//
// The request takes effect once. It names the origin that the job's manifests had when it was made,
// and every restore of a savepoint changes that origin. So the commit that completes the rollback
// also ends the request, and no file has to be removed.
type Rollback struct {
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires"`
	// For is the pipeline and the binary to roll back to. Only a coordinator that runs them
	// restores the savepoint.
	For Release `json:"for"`
	// Savepoint is the name of the savepoint, and Digest is its Saved.Digest.
	Savepoint string `json:"savepoint"`
	Digest    string `json:"savepoint_blake3"`
	// Origin is the savepoint from which the job had been restored when the request was made, or
	// nil.
	Origin *Origin `json:"origin,omitempty"`
	// Keep is nil unless some queries keep their state and rows. A request with Keep is stored in
	// the newer format SelectiveRecordVersion.
	Keep *KeptQueries `json:"keep,omitempty"`
}

// KeptQueries are the queries that a rollback leaves alone.
type KeptQueries struct {
	Topics []string `json:"topics"`
	// Required is true if replaying these queries has a risk to which the user has not consented.
	// If they cannot be kept, the rollback is then refused. Otherwise it replays them too, with a
	// warning.
	Required bool `json:"required,omitempty"`
}

// RecordVersion returns the oldest version of the format that can hold r.
func (r *Rollback) RecordVersion() int {
	if r.Keep != nil {
		return SelectiveRecordVersion
	}
	return documentVersion
}

// Spent reports whether the job has restored a savepoint since the request was made. last is its
// last committed checkpoint.
func (r *Rollback) Spent(last *Manifest) bool {
	was, is := r.Origin, last.Savepoint
	if was == nil || is == nil {
		return was != is
	}
	// Replayed tells two restores of the same savepoint apart. Name is not compared: it only repeats
	// the value of --from-savepoint, and does not identify a restore.
	return was.Digest != is.Digest || was.Replayed != is.Replayed
}

// Pending reports whether the request can still take effect.
func (r *Rollback) Pending(last *Manifest, now time.Time) bool {
	return !r.Spent(last) && now.Before(r.Expires)
}

func (r *Rollback) validate() error {
	var f faults
	f.add(r.For.Revision == "", "no revision to roll back to")
	f.add(!contract.ValidElement(r.Savepoint) || !digest.Valid(r.Digest), "savepoint %q: bad name or digest", r.Savepoint)
	f.add(!r.Expires.After(r.Created), "the request expires before it is made")
	return errors.Join(f...)
}

func (c *Catalog) rollbackFile() string { return c.job + "/rollbacks/request.json" }

// RequestRollback stores r. It fails with ErrExists if the job has another request.
func (c *Catalog) RequestRollback(ctx context.Context, r *Rollback) error {
	return c.writeDocument(ctx, c.rollbackFile(), r)
}

// Rollback returns the job's request, which may be spent or expired, or nil if there is none.
func (c *Catalog) Rollback(ctx context.Context) (*Rollback, error) {
	return readOptional[Rollback](ctx, c, c.rollbackFile())
}

// RemoveRollback removes the job's request, if there is one.
func (c *Catalog) RemoveRollback(ctx context.Context) error {
	return c.store.Remove(ctx, c.rollbackFile())
}

// Replay records how far a job had read when it was rolled back. It is stored before the restore, as
// <job>/rollbacks/replay-<checkpoint>.json, and is never collected. The restore may still fail, so
// the file proves a rollback only if a committed manifest names its checkpoint in Origin.Replayed.
// A rebuild stores one too, so that weir dlq redrive knows how far the input was read again.
type Replay struct {
	// Checkpoint is the last one that was committed before the rollback.
	Checkpoint record.CheckpointID `json:"checkpoint"`
	Positions  []record.Position   `json:"positions"`
}

func (r *Replay) validate() error {
	var f faults
	f.add(r.Checkpoint < 1, "checkpoint %d: must be at least 1", r.Checkpoint)
	checkPositions(&f, r.Positions)
	return errors.Join(f...)
}

func (c *Catalog) replayFile(n record.CheckpointID) string {
	return fmt.Sprintf("%s/rollbacks/replay-%010d.json", c.job, n)
}

// RecordReplay stores the positions of last, the checkpoint that a rollback is about to leave.
func (c *Catalog) RecordReplay(ctx context.Context, last *Manifest) error {
	// The binary to which the job returns must be able to read the record. It may refuse the member
	// Clock.Ahead of a position, so the record leaves that out.
	positions, _ := cutAhead(last.Positions)
	err := c.writeDocument(ctx, c.replayFile(last.Checkpoint), &Replay{last.Checkpoint, positions})
	if errors.Is(err, ErrExists) {
		// Without transactions, two attempts can store different checkpoints with the same number.
		// The record of the other one is then kept, and the conflict must not fail the rollback.
		return nil
	}
	return err
}

// Replay returns what RecordReplay has stored for a checkpoint. It fails with ErrNotFound if there
// is no such record.
func (c *Catalog) Replay(ctx context.Context, n record.CheckpointID) (*Replay, error) {
	r := new(Replay)
	if err := c.readDocument(ctx, c.replayFile(n), r); err != nil {
		return nil, err
	}
	return r, nil
}
