package checkpoint

import (
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/internal/formats/allowance"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/internal/formats/tablestart"
	"github.com/weirstream/weir/internal/remote/store/contract"
	"github.com/weirstream/weir/record"
)

// Rebuild is a request to compute the state again and to correct the outputs. A job has at most
// one, in <job>/rollbacks/rebuild.json. While the job carries it out, each manifest has a [Repair]
// with the same ID. The coordinator removes the request before it writes the first manifest that no
// longer has that Repair.
type Rebuild struct {
	ID string `json:"id"`
	// Expires is when the request ends, unless its replay has begun.
	Expires time.Time `json:"expires"`
	// Revision is that of the pipeline which carries the request out.
	Revision string `json:"revision"`
	// Unchanged is true if the job was running that pipeline already, so that the rebuild needs no
	// rolling update of the instances.
	Unchanged bool `json:"unchanged,omitempty"`
	// Savepoint and Digest name the state from which the replay starts. They are empty if it starts
	// from an empty state.
	Savepoint string `json:"savepoint,omitempty"`
	Digest    string `json:"savepoint_blake3,omitempty"`
	// Pause adds the phase [Pausing] before the replay. In that phase, the former pipeline writes
	// all results that are due at the cut.
	Pause bool `json:"pause,omitempty"`
	// AtHandover delays that pause until the cluster has chosen the new revision.
	AtHandover bool `json:"at_handover,omitempty"`
	// HeadStart is true if the command has replayed the history; see Catalog.HeadStart.
	HeadStart bool `json:"head_start,omitempty"`
	// Accepted names the risks to which the user has consented.
	Accepted []string `json:"accepted,omitempty"`
	// Since is the time before which no row is to change, or zero. It needs version 2 of the file
	// format; see RecordVersion.
	Since time.Time `json:"since,omitzero"`
	// Scope limits what the rebuild may change. It is the scope with which the head start was
	// computed. It needs version 2, and is nil if the replay computes all outputs from all input.
	Scope *Scope `json:"scope,omitempty"`
	// Keep lists the output topics that keep their state and rows, even if Kafka still has all the
	// input to compute them again. The field Also lists the topics that are corrected although
	// their queries are unchanged. Both need version 3, as does a Scope with stored tables.
	Keep []string `json:"keep,omitempty"`
	Also []string `json:"also,omitempty"`
	// Late, unless it is nil, replaces the job's allowance for late records. Substitute is the file
	// that stands for a lost checkpoint, or zero; see Manifest.Lost. Both need version 5.
	Late       *allowance.Allowance `json:"late,omitempty"`
	Substitute record.Blob          `json:"substitute,omitzero"`
	// StoredRows lists the tables whose rows are to come from the job's state, even if their topics
	// seem complete. It only guides the choice of Scope.Tables, and is not stored.
	StoredRows []string `json:"-"`
	// Compared lists the append topics that weir verify compares with its replay. It is not stored.
	Compared []string `json:"-"`
	// Reloads has the tables that the replay reads from a new start. It needs version 5.
	Reloads tablestart.Set `json:"reloads,omitempty"`
}

// RecordVersion returns the oldest version of the format that can hold r.
func (r *Rebuild) RecordVersion() int {
	switch {
	case r.Late != nil || r.Substitute.Name != "" || len(r.Reloads) > 0:
		return recoveryRecordVersion
	case len(r.Keep)+len(r.Also)+len(r.Scope.StoredTables()) > 0:
		return SelectiveRecordVersion
	case !r.Since.IsZero() || r.Scope != nil:
		return RepairRecordVersion
	}
	return documentVersion
}

// Pending reports whether the request can still begin. r may be nil.
func (r *Rebuild) Pending(now time.Time) bool { return r != nil && now.Before(r.Expires) }

// Caused reports whether a repair belongs to the request. Both may be nil.
func (r *Rebuild) Caused(repair *Repair) bool { return r != nil && repair != nil && r.ID == repair.ID }

func (r *Rebuild) validate() error {
	var f faults
	f.add(!contract.ValidElement(r.ID), "rebuild %q: bad ID", r.ID)
	f.add(r.Revision == "", "no revision to rebuild with")
	f.add(r.Savepoint != "" && !digest.Valid(r.Digest), "savepoint %q: bad digest", r.Savepoint)
	r.Scope.check(&f)
	return errors.Join(f...)
}

func (c *Catalog) rebuildFile() string { return c.job + "/rollbacks/rebuild.json" }

// RequestRebuild stores r. It fails with ErrExists if the job has another request.
func (c *Catalog) RequestRebuild(ctx context.Context, r *Rebuild) error {
	return c.writeDocument(ctx, c.rebuildFile(), r)
}

// Rebuild returns the job's request, which may have expired, or nil if there is none.
func (c *Catalog) Rebuild(ctx context.Context) (*Rebuild, error) {
	return readOptional[Rebuild](ctx, c, c.rebuildFile())
}

// RemoveRebuild removes the job's request, if there is one.
func (c *Catalog) RemoveRebuild(ctx context.Context) error {
	return c.store.Remove(ctx, c.rebuildFile())
}

// CanceledRebuilds returns the [Notes] that name each revision whose rebuild was canceled. Such a
// revision refuses to start, because without the request it would be applied as an ordinary edit. A
// command that deploys the revision again removes its note.
func (c *Catalog) CanceledRebuilds() Notes { return c.Notes("canceled-rebuilds") }
