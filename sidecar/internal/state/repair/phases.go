package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
)

// This file has the state machine of a repair. From the stored request and the repair in the last
// checkpoint, the coordinator learns whether to end the current attempt, and which phase the next
// one runs: pausing, replaying or correcting. A revision identifies a version of the pipeline.

// Orders holds the stored request for a rebuild, and what a coordinator needs to tell whether the
// request is meant for its own pipeline.
type Orders struct {
	// Request is nil if no rebuild is requested. Revision identifies the coordinator's pipeline.
	Request  *checkpoint.Rebuild
	Revision string
	// Earlier has the revisions that the same pipeline has in earlier plan versions.
	Earlier []string
	// HandsOver is true if the cluster has chosen another revision.
	HandsOver bool
	// acceptedLater lists the kinds of risk that the user has accepted since the request.
	acceptedLater []string
}

// ReadOrders reads the job's rebuild request. If its file is damaged, Request is nil, as it is after
// weir rebuild --cancel.
func ReadOrders(ctx context.Context, catalog *checkpoint.Catalog, revision string) (Orders, error) {
	request, err := catalog.Rebuild(ctx)
	if errors.Is(err, checkpoint.ErrUnreadable) {
		err = nil
	}
	orders := Orders{Request: request, Revision: revision}
	if err == nil && request != nil {
		orders.acceptedLater, err = consents(catalog, request.ID).Texts(ctx)
	}
	return orders, err
}

// Rebuilds reports whether this coordinator is to begin a rebuild.
func (o Orders) Rebuilds() bool {
	return o.Request.Pending(time.Now()) && o.IsOwn(o.Request.Revision)
}

// IsOwn reports whether a revision names the coordinator's pipeline.
func (o Orders) IsOwn(revision string) bool {
	return revision == o.Revision || slices.Contains(o.Earlier, revision)
}

// Pauses reports whether the job must stop reading for a requested rebuild, provided that no other
// repair is under way. The pause normally begins at once. With Request.AtHandover, the old pipeline
// runs on while the instances are restarted with the new one. The pause then begins only when the
// cluster has chosen another revision, or when this coordinator itself has the new pipeline.
func (o Orders) Pauses() bool {
	return o.Request.Pending(time.Now()) && o.Request.Pause && (o.HandsOver || o.Rebuilds() || !o.Request.AtHandover)
}

// OwesPause reports whether the job must still pause before another revision takes over. That is so
// if a request with AtHandover is meant for another pipeline, and its pause is not done. r is the
// repair in the last checkpoint, or nil.
func (o Orders) OwesPause(r *checkpoint.Repair) bool {
	paused := o.Request.Caused(r) && r.In(checkpoint.Pausing) && r.Done
	return o.Request.Pending(time.Now()) && o.Request.AtHandover && !o.Rebuilds() && !paused
}

// Abandons reports whether the job gives up the replay r, and returns to the checkpoint from before
// it. Deploying any other pipeline does that. After weir rebuild --cancel, a changed pipeline
// cannot use that checkpoint, so the job waits for the previous pipeline.
func (o Orders) Abandons(r *checkpoint.Repair) bool {
	switch {
	// r is not the replay of a rebuild, so there is no checkpoint to return to.
	case r.Former().Name == "":
		return false
	case !o.IsOwn(r.Rebuilding.Revision):
		return true
	}
	// After a cancel, the job returns only if its pipeline can use that checkpoint, or if a new
	// request makes it begin another rebuild.
	return o.cancels(r) && (r.Rebuilding.Unchanged || o.Rebuilds())
}

// cancels reports whether the request for the rebuild r was removed or replaced while r could still
// be given up.
func (o Orders) cancels(r *checkpoint.Repair) bool {
	return r.Former().Name != "" && !o.Request.Caused(r)
}

// Next returns the repair of an attempt that continues from a checkpoint with r. Both may be nil.
// Finished corrections end the repair. A finished replay leads to the corrections, unless it is
// canceled, or has shown a risk that the user has yet to accept (see Doubt). Without a replay or
// corrections, the attempt pauses if a request asks for that.
func (o Orders) Next(r *checkpoint.Repair) *checkpoint.Repair {
	switch {
	case r.In(checkpoint.Correcting) && r.Done:
		return nil
	case r.In(checkpoint.Replaying, checkpoint.Correcting):
		next := *r
		next.Outputs = slices.Clone(r.Outputs)
		if r.CatchUp == checkpoint.CaughtUp {
			next.CatchUp = ""
		}
		if o.mayCorrect(r) {
			next.Phase, next.Done = checkpoint.Correcting, false
		}
		return &next
	case o.Pauses():
		pause := &checkpoint.Repair{ID: o.Request.ID, Phase: checkpoint.Pausing, Exact: true}
		if r != nil {
			pause.Done, pause.DelayedUntil = r.Done, r.DelayedUntil
		}
		return pause
	}
	return nil
}

// EndsAttempt reports whether the current attempt must be drained, because an attempt runs only one
// phase and another is due. That is so when a pause or a rebuild begins, when a phase is done or is
// given up, when the job has caught up (catch_up.go), and when the rows of a topic must be written
// again (tombstones.go). r is the repair in the last checkpoint, or nil.
func (o Orders) EndsAttempt(r *checkpoint.Repair) bool {
	switch {
	case r == nil:
		return o.Pauses() || o.Rebuilds()
	case r.In(checkpoint.Pausing):
		// The request no longer asks for a pause, or was replaced. Or the pause is done, and the new
		// pipeline can start, here or on another instance.
		return !o.Pauses() || !o.Request.Caused(r) || r.Done && (o.Rebuilds() || o.HandsOver)
	case r.CatchUp == checkpoint.CaughtUp, slices.ContainsFunc(r.Outputs, awaitsRewrite):
		return true
	}
	return o.Abandons(r) || o.mayCorrect(r)
}

// total adds up the progress of all topics that r corrects.
func total(r *checkpoint.Repair) (sum checkpoint.Tally) {
	for _, c := range r.Corrected() {
		sum.Add(c.Tally)
	}
	return sum
}

// Describe says how far a repair is.
func (o Orders) Describe(r *checkpoint.Repair) string {
	sum := total(r)
	switch {
	case o.cancels(r):
		return "the rebuild is canceled, and the job writes no results until it gets its former pipeline"
	case o.Doubt(r) != nil:
		return "the job writes no results until weir rebuild runs with --accept or --cancel: " + o.Doubt(r).Error()
	case r.In(checkpoint.Pausing) && r.Done:
		return "the job is paused until it gets the pipeline of the rebuild; weir rebuild --cancel ends the pause"
	case r.In(checkpoint.Pausing):
		return "pausing for a rebuild: the job writes the results that are due"
	// The input is read, but the replay is not done. Pending counts the keys whose rows it has
	// stored.
	case r.In(checkpoint.Replaying) && r.Remaining == 0 && sum.Pending > 0:
		return fmt.Sprintf("replaying for a repair: the input is read, and %d rows are held back until all "+
			"windows, calls and retries that are due have ended", sum.Pending)
	case r.In(checkpoint.Replaying):
		return fmt.Sprintf("replaying for a repair: %d input offsets are left, and %d rows are held back",
			r.Remaining, sum.Pending)
	case r.CatchesUp():
		return fmt.Sprintf("catching up for a repair: %d rows are held back until the compacted tables "+
			"are read to their ends", sum.Pending)
	case awaitsDatabase(r):
		return "correcting the outputs: the topics are corrected, and the repair waits for the database"
	}
	return fmt.Sprintf("correcting the outputs: %d offsets and %d keys are left; %d rows are changed and %d deleted",
		sum.Unread, sum.Pending, sum.Changed, sum.Deleted)
}

// LeftKeys counts the keys that a correction was meant to put right, and had to leave as they were.
// Those are the keys whose correction the topic has refused, and those whose right row is unknown.
// The latter do not count if the replay lacked input (Partial), or if the job could not read the
// topic (Denied). The deletes that the job has withheld for that reason do count.
func LeftKeys(c *checkpoint.Correction) int64 {
	if c.Denied {
		return c.Refused + c.Withheld
	}
	if c.Partial { // the user has agreed to leave the unknown keys
		return c.Refused
	}
	return c.Unknown + c.Refused
}

// NeedsRebuild reports whether the finished repair r has left rows in the topic of c that a rebuild
// would correct. Not every reason that Shortfalls lists is such a case. A rebuild, too, would leave
// the keys of another producer and the keys whose input is gone. It would also skip a topic whose
// keys have changed their encoding or partitioning, which the parameter written records as Rekeyed.
func NeedsRebuild(r *checkpoint.Repair, c *checkpoint.Correction, written *checkpoint.Written) bool {
	// The topic was skipped, and may still have the wrong rows from before the repair. A skipped
	// correction has c.From only if the topic has no such rows.
	hasEarlierRows := c.Skipped != "" && c.From == nil && written.Topic(c.Topic).Rekeyed == 0 // see recreated.go
	// If the replay of a rollback has shown a risk, its results may be incomplete, so the rollback
	// deletes no row. The keys that it would have deleted are counted in c.Unknown.
	keptOutOfDoubt := c.Unknown > 0 && len(rollbackRisks(r)) > 0
	return LeftKeys(c) > 0 || c.Denied || hasEarlierRows || keptOutOfDoubt
}

// ReplacesAllRows reports whether the finished repair r has compared the whole topic of c with a
// replay from the beginning. The shortfalls of earlier repairs then no longer apply. A rebuild with
// a horizon, as --since sets one, leaves the earlier rows as they are.
func ReplacesAllRows(r *checkpoint.Repair, c *checkpoint.Correction) bool {
	_, hasHorizon := r.Horizons[c.Topic]
	return r.Rebuilding != nil && c.Skipped == "" && !hasHorizon && slices.Max(c.From) == 0
}

// Shortfalls says why rows of a topic may still be wrong.
func Shortfalls(c *checkpoint.Correction) (reasons []string) {
	add := func(applies bool, format string, args ...any) {
		if applies {
			reasons = append(reasons, fmt.Sprintf(format, args...))
		}
	}

	add(c.Skipped != "", "%s", c.Skipped)
	add(c.Denied, "the job writes only the keys of the replay, because it cannot read the topic: "+
		"either the brokers have kept failing, as its log then shows, or its user lacks the ACL Read")
	add(c.Unknown > 0 && c.Partial, "%d keys have no result in the remaining input, and keep their rows", c.Unknown)
	add(c.Unknown > 0 && !c.Partial,
		"%d keys stay as they are, because the topic may have lost their rows from before the savepoint; "+
			"weir rebuild computes them again, and min.compaction.lag.ms protects the rows from later deployments", c.Unknown)
	add(c.Foreign > 0,
		"%d keys stay as they are, because another producer wrote them, or their partition or encoding differs", c.Foreign)
	add(c.Withheld > 0, "%d deletes are not applied to the database, because the topic does not show whether their "+
		"rows are the job's; weir verify --tables-only counts the rows that are left", c.Withheld)
	add(c.Refused > 0, "%d keys stay as they are, because the topic has refused their corrections", c.Refused)
	add(c.Thinned, "Kafka has removed records that the job wrote, so the repair cannot find a key that has no record left")
	return reasons
}
