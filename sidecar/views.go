package sidecar

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/osprocess"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/sidecar/internal/state/reads"
	"github.com/weirstream/weir/sidecar/internal/views/commits"
	"github.com/weirstream/weir/sidecar/internal/views/follow"
	"github.com/weirstream/weir/sidecar/internal/views/index"
	"github.com/weirstream/weir/sidecar/internal/views/serve"
	"github.com/weirstream/weir/sidecar/internal/views/snapshots"
	"github.com/weirstream/weir/topology"
)

// viewServer is implemented only by *serve.Server. It is an interface to save build time: with the
// concrete type in Job, each package that uses a Job would compile Pebble's generic types again.
type viewServer interface {
	admin.ViewServer
	Status(instance string) []jobstatus.View
	Warnings() []string
	Close()
}

// Views returns the server of the job's views. An instance loads no view before the first call,
// which must precede Close.
func (j *Job) Views() admin.ViewServer {
	j.startViews.Do(func() {
		s := j.settings
		files, _ := osprocess.FileLimit() // 0 if unknown
		job := &jobCommits{job: j}
		var server viewServer = serve.New(serve.Options{
			Views: topology.ViewsOf(s.Graph), Job: job, InputWait: job.inputWait, Kafka: s.Kafka, Ledger: s.Ledger,
			ExactlyOnce: s.ExactlyOnce(), CacheBytes: reads.CacheBytes(s), Logger: s.Logger,
			Memory: s.Memory, Files: files,
			Revisions:    sync.OnceValue(func() []string { return append([]string{j.revision}, revision.Earlier(s)...) }),
			NewDirectory: func() (index.Directory, error) { return statedir.NewScratch(s) },
			Snapshots:    j.viewSnapshots(),
			Copies:       follow.Copies{Dir: statedir.Views(s), Slack: follow.DefaultSlack, Rest: follow.DefaultCopyRest},
		})
		j.views.Store(&server)
	})
	return j.startedViews()
}

// startedViews returns nil before the first call of Views.
func (j *Job) startedViews() viewServer {
	if server := j.views.Load(); server != nil {
		return *server
	}
	return nil
}

// viewSnapshots returns the options with which views save and load their snapshots. It may be
// called before the checkpoint store is open, so j.catalog is passed as a function. A view calls
// that function only after it has learned of a committed checkpoint, and the store is open by then.
func (j *Job) viewSnapshots() follow.Snapshots {
	return follow.Snapshots{
		Store:        snapshots.NewStore(j.settings.Checkpoint.Store, func() *checkpoint.Catalog { return j.catalog }),
		Slack:        follow.DefaultSlack,
		Coordinates:  func() bool { return j.status.Coordinated() != nil },
		NewDirectory: func() (index.Directory, error) { return statedir.NewScratch(j.settings) },
	}
}

// jobCommits tells views what an instance knows of the job's commits.
type jobCommits struct {
	job *Job
	// ledger is nil until the instance has connected.
	ledger *ops.CommitPoller
	// waits has the results for inputWait, by source. Reported updates it, and it is nil before the
	// first call of Reported.
	waits atomic.Pointer[map[string]time.Duration]
}

// inputWait returns how long the input of a source has been blocked, for example by an open
// transaction or a failing broker; see jobstatus.Status.InputWaits.
func (c *jobCommits) inputWait(source string) time.Duration {
	if waits := c.waits.Load(); waits != nil {
		return (*waits)[source]
	}
	return 0
}

// NextCommit implements commits.Job. It returns nil once the instance has left the job in a shutdown
// or handover, because it is then no longer notified of commits.
func (c *jobCommits) NextCommit() <-chan struct{} {
	if closed(c.job.departure.done) {
		return nil
	}
	return c.job.status.NextCommit()
}

// Notified implements commits.Job.
func (c *jobCommits) Notified() checkpoint.Ref { return c.job.status.LastCommit() }

// Reported implements commits.Job.
func (c *jobCommits) Reported() (checkpoint.Ref, time.Time) {
	s := c.job.Brief()
	c.waits.Store(new(s.InputWaits()))
	last := s.Checkpoints.Committed
	if last == nil {
		return checkpoint.Ref{}, time.Time{}
	}
	return checkpoint.Ref{Checkpoint: record.CheckpointID(last.ID), Location: last.Manifest}, last.IdleAt
}

// Ledger implements commits.Job. It returns the zero Ref and no error if the job has committed
// nothing yet.
func (c *jobCommits) Ledger(ctx context.Context) (checkpoint.Ref, error) {
	j := c.job
	if !j.status.Connected() {
		return checkpoint.Ref{}, commits.ErrNone
	}
	if c.ledger == nil {
		c.ledger = ops.NewCommitPoller(j.settings, j.kafka, j.catalog)
	}
	ref, err := c.ledger.Query(ctx)
	if errors.Is(err, failure.ErrNoCheckpoint) {
		return checkpoint.Ref{}, nil
	}
	return ref, err
}

// Manifest implements commits.Job.
func (c *jobCommits) Manifest(ctx context.Context, ref checkpoint.Ref) (*checkpoint.Manifest, error) {
	return c.job.catalog.Read(ctx, ref.Location, "")
}
