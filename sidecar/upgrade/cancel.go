package upgrade

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/checkpoint"
)

// Cancellation says what Cancel has found. At most one of its flags is true.
type Cancellation struct {
	Job string `json:"job"`
	// Withdrawn is true if the request was pending.
	Withdrawn bool `json:"withdrawn"`
	// Restored is true if the job had restored the savepoint of the request.
	Restored bool `json:"restored"`
	// Damaged is true if the request could not be read.
	Damaged bool `json:"damaged"`
	// Request is nil if the job had no request that can be read.
	Request *checkpoint.Rollback `json:"-"`
}

// Cancel removes the job's rollback request. It does not stop an attempt that has restored the
// savepoint already. If that attempt commits a checkpoint, the rollback takes effect after all.
func (j *Job) Cancel(ctx context.Context) (*Cancellation, error) {
	request, err := j.Catalog.Rollback(ctx)
	c := &Cancellation{Job: j.Settings.Job, Request: request, Damaged: errors.Is(err, checkpoint.ErrUnreadable)}
	if err != nil && !c.Damaged {
		return nil, err
	}
	if err := j.Catalog.RemoveRollback(ctx); err != nil {
		return nil, err
	}
	if request == nil {
		return c, nil
	}
	last, err := j.lastCommitted(ctx)
	if err != nil {
		return nil, fmt.Errorf("the request is removed, but it is not known whether it took effect: %w", err)
	}
	c.Withdrawn = request.Pending(last, time.Now())
	// request.Spent is true if the job has restored any savepoint since the request was made. The
	// digest tells whether it was the requested one.
	c.Restored = request.Spent(last) && last.Savepoint != nil && last.Savepoint.Digest == request.Digest
	return c, nil
}
