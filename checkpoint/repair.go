package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/remote/store/contract"
	"github.com/weirstream/weir/record"
)

// This file has the progress of a repair, which each manifest stores while the repair lasts. A
// repair replays the input up to the cut, and then corrects the upsert topics. doc.go explains the
// terms.

// Phase is a part of a repair. An attempt runs one phase.
type Phase string

// The phases, in their order.
const (
	// Pausing lets the former pipeline write all results that are due at the cut. Only a rebuild
	// can have this phase.
	Pausing Phase = "pausing"
	// Replaying reads the input up to the cut, and keeps the last row of each key in state.
	Replaying Phase = "replaying"
	// Correcting writes the rows that differ from those in the topics, beside the live results.
	Correcting Phase = "correcting"
)

// CatchUp is the first step of the phase Correcting, if compaction may have hidden rows of a table
// from the replay. The job reads on to the records that have replaced them, and still writes nothing
// to the corrected topics. It is part of plan version 6.
type CatchUp string

// The values of CatchUp, in their order.
const (
	CatchingUp CatchUp = "reading"
	// CaughtUp means that the next attempt writes the corrections.
	CaughtUp CatchUp = "done"
)

// Repair is a rollback or a rebuild whose outputs are not yet correct.
type Repair struct {
	// ID identifies the rebuild or the rollback. The ID of a rollback, such as rollback-0000000042,
	// has the number of the job's last checkpoint before the rollback.
	ID    string `json:"id"`
	Phase Phase  `json:"phase"`
	// Done is true if the phase has no work left.
	Done bool `json:"done,omitempty"`
	// CatchUp is empty unless the corrections wait for the rest of the input.
	CatchUp CatchUp `json:"catch_up,omitempty"`
	// Rebuilding is nil in a rollback and while the job pauses.
	Rebuilding *Rebuilding `json:"rebuilding,omitempty"`
	// Kept are the output topics that the repair leaves alone. Their queries continue from the
	// manifest that KeptState returns. KeptSteps names the steps that hold the state of those
	// queries.
	Kept      []string `json:"kept,omitempty"`
	KeptSteps []string `json:"kept_steps,omitempty"`
	// KeptFrom is the last manifest before a rollback with kept topics.
	KeptFrom record.Blob `json:"kept_from,omitzero"`
	// JobRows has an entry for each table that the replay reads from its topic, and that is compared
	// with the job's at the end. A difference goes into Doubts, and JobRows is then nil. In the stored
	// form, the values are lower bounds for the job's numbers of rows. Weir stores 0 and ignores them,
	// but an older manifest may have other values.
	JobRows map[string]int64 `json:"job_rows,omitempty"`
	// Starts has the positions at which the replay began.
	Starts []record.Position `json:"starts,omitempty"`
	// Cut has the offsets at which the sources stop, and the watermarks that they then have. The watermark
	// record.EndOfTime marks an idle partition, which follows the others.
	Cut []record.Position `json:"cut,omitempty"`
	// Active lists the partitions of Cut that have recent or unread records, and so must not count
	// as quiet. Only a head start has it; see head_start.go.
	Active []record.Position `json:"active,omitempty"`
	// Exact is true if the replay must end exactly where the former pipeline stopped, because
	// appended records or kept queries continue from there.
	Exact bool `json:"exact,omitempty"`
	// DelayedUntil is zero unless the pipeline delays records by the wall clock. During a pause and the
	// replay of a rebuild, that clock stays at this time. The pause thus writes the records that are due
	// by then, and the replay keeps all others in its state. It is part of plan version 6.
	DelayedUntil time.Time `json:"delayed_until,omitzero"`
	// Remaining is the number of input offsets before the cut.
	Remaining int64 `json:"remaining,omitempty"`
	// Doubts are signs that the replay has not read the input as the job did.
	Doubts Doubts `json:"doubts,omitzero"`
	// Silent are the topics to which the replay writes nothing.
	Silent []string `json:"silent,omitempty"`
	// Outputs has an entry for each upsert topic.
	Outputs []Correction `json:"outputs,omitempty"`
	// Horizons has an entry for each topic whose earlier rows must stay as they are.
	Horizons map[string]Horizon `json:"horizons,omitempty"`
}

// RecordVersion returns the oldest version of the stored format that can hold r, so that a binary
// that knows only that version can read it. Each case lists the fields that a version has added.
func (r *Repair) RecordVersion() int {
	switch {
	case r.KeptFrom.Name != "" || len(r.JobRows) > 0 || r.Doubts.Table != "":
		return SelectiveRecordVersion
	case r.needsVersion2():
		return RepairRecordVersion
	}
	return documentVersion
}

// needsVersion2 reports whether r uses a field that RepairRecordVersion has added: kept queries,
// doubts, horizons or a rewrite.
func (r *Repair) needsVersion2() bool {
	keeps := len(r.Kept)+len(r.KeptSteps) > 0
	rewrites := func(c Correction) bool { return c.Rewrite || len(c.RewriteTo) > 0 }
	return keeps || r.Doubts != (Doubts{}) || len(r.Horizons) > 0 || slices.ContainsFunc(r.Outputs, rewrites)
}

// Rebuilding is what a job needs to abandon a rebuild.
type Rebuilding struct {
	// Revision is that of the new pipeline. Unchanged is true if the former one had it too.
	Revision  string `json:"revision"`
	Unchanged bool   `json:"unchanged,omitempty"`
	// Appends is true if the replay writes a new append topic.
	Appends bool `json:"appends,omitempty"`
	// Basis is a digest of the job's revision, restored savepoint, seeks and outputs. A head start
	// is valid while the digest stays the same.
	Basis string `json:"basis,omitempty"`
	// Former is the last manifest before the rebuild. It is kept until the replay ends.
	Former record.Blob `json:"former"`
}

// Correction is the repair of one upsert topic.
type Correction struct {
	Topic   string         `json:"topic"`
	TopicID record.TopicID `json:"topic_id"`
	// Skipped is the reason why the topic is not corrected, or empty.
	Skipped string `json:"skipped,omitempty"`
	// From and To have an offset for each partition. The replay replaces the records between them.
	From []int64 `json:"from,omitempty"`
	To   []int64 `json:"to,omitempty"`
	// Partial is true if the replay lacks input, so that a key without a result must keep its row.
	Partial bool `json:"partial,omitempty"`
	// OwnsAll is true if the rows of other producers count as those of the job.
	OwnsAll bool `json:"owns_all,omitempty"`
	// Rewrite is true if the topic feeds a database in which a tombstone of the repair may also
	// have deleted the row of another key. All rows are then written again, to bring such rows
	// back. RewriteTo has the ends of the partitions once that has begun.
	Rewrite   bool    `json:"rewrite,omitempty"`
	RewriteTo []int64 `json:"rewrite_to,omitempty"`
	Tally
}

// Tally is the progress of a correction.
type Tally struct {
	// Changed and Deleted count the written rows and tombstones.
	Changed int64 `json:"changed"`
	Deleted int64 `json:"deleted"`
	// Unknown counts the keys that stay as they are because the repair cannot tell their correct
	// row. Foreign counts those that stay because another producer wrote them, or because they
	// belong in another partition.
	Unknown int64 `json:"unknown,omitempty"`
	Foreign int64 `json:"foreign,omitempty"`
	// Refused counts the corrections that the topic did not take.
	Refused int64 `json:"refused,omitempty"`
	// Withheld counts the deletes of the replay that a database did not get, because the topic could not
	// show whether their rows are the job's. It is part of plan version 6.
	Withheld int64 `json:"withheld,omitempty"`
	// Denied is true if the job cannot read the topic. It then writes all results of the replay, except
	// for the deletes that it withholds.
	Denied bool `json:"denied,omitempty"`
	// Thinned is true if Kafka has removed records that the job wrote. The repair cannot find a
	// wrong key that has no record left in the topic.
	Thinned bool `json:"thinned,omitempty"`
	// Unread is the number of offsets of the topic that are not yet compared. Pending is the number
	// of keys that are put off until the topic has been read.
	Unread  int64 `json:"unread,omitempty"`
	Pending int64 `json:"pending,omitempty"`
}

// Add adds the progress in other partitions.
func (t *Tally) Add(other Tally) {
	t.Changed += other.Changed
	t.Deleted += other.Deleted
	t.Unknown += other.Unknown
	t.Foreign += other.Foreign
	t.Refused += other.Refused
	t.Withheld += other.Withheld
	t.Unread += other.Unread
	t.Pending += other.Pending
	t.Denied = t.Denied || other.Denied
	t.Thinned = t.Thinned || other.Thinned
}

// Finished reports whether no work is left.
func (t *Tally) Finished() bool { return t.Unread == 0 && t.Pending == 0 }

// RollbackID returns the ID of a rollback. left is the job's last checkpoint before that rollback.
func RollbackID(left record.CheckpointID) string { return fmt.Sprintf("rollback-%010d", left) }

// In reports whether the repair is in one of the phases. r may be nil.
func (r *Repair) In(phases ...Phase) bool { return r != nil && slices.Contains(phases, r.Phase) }

// CatchesUp reports whether the corrections wait for the rest of the input. r may be nil.
func (r *Repair) CatchesUp() bool { return r != nil && r.CatchUp != "" }

// Former returns the manifest to which the job can still return, or the zero value. r may be nil.
func (r *Repair) Former() record.Blob {
	if !r.In(Replaying) || r.Rebuilding == nil {
		return record.Blob{}
	}
	return r.Rebuilding.Former
}

// KeptState returns the earlier manifest that a replay still needs, or the zero value. r may be nil.
func (r *Repair) KeptState() record.Blob {
	if !r.In(Replaying) {
		return record.Blob{}
	}
	return cmp.Or(r.Former(), r.KeptFrom)
}

// Corrected returns the outputs that are not skipped. r may be nil.
func (r *Repair) Corrected() []Correction {
	if r == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.Outputs), func(c Correction) bool { return c.Skipped != "" })
}

func (r *Repair) validate() error {
	var f faults
	r.check(&f)
	return errors.Join(f...)
}

func (r *Repair) check(f *faults) {
	if r == nil {
		return
	}

	f.add(!contract.ValidElement(r.ID), "repair %q: bad ID", r.ID)
	f.add(!r.In(Pausing, Replaying, Correcting), "repair %s: unknown phase %q", r.ID, r.Phase)
	f.add(!slices.Contains([]CatchUp{"", CatchingUp, CaughtUp}, r.CatchUp), "repair %s: unknown step %q", r.ID, r.CatchUp)
	checkPositions(f, r.Cut)
	for _, c := range r.Corrected() {
		f.add(len(c.To) == 0 || len(c.From) != len(c.To), "repair of topic %q: offsets are missing", c.Topic)
	}
}

func (c *Catalog) repairFile(id string) string { return c.job + "/rollbacks/repaired-" + id + ".json" }

// RecordRepair stores the outcome of a repair in a file that is never collected. If that file
// exists already, it stays as it is, and the call succeeds.
func (c *Catalog) RecordRepair(ctx context.Context, r *Repair) error {
	if err := c.writeDocument(ctx, c.repairFile(r.ID), r); !errors.Is(err, ErrExists) {
		return err
	}
	return nil
}

// Repaired returns what RecordRepair has stored, or nil.
func (c *Catalog) Repaired(ctx context.Context, id string) (*Repair, error) {
	return readOptional[Repair](ctx, c, c.repairFile(id))
}
