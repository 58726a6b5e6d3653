package icesink

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/iceberg/catalog"
	"github.com/weirstream/weir/internal/remote/iceberg/edit"
	"github.com/weirstream/weir/internal/remote/iceberg/keyindex"
	"github.com/weirstream/weir/internal/remote/iceberg/maintain"
	"github.com/weirstream/weir/internal/remote/iceberg/storage"
	"github.com/weirstream/weir/internal/remote/iceberg/table"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/record"
)

// Scratch is a local directory for temporary files. Close removes it.
type Scratch interface {
	Dir() string
	Close() error
}

// Options describe a Sink.
type Options struct {
	Target     *iceberg.Target
	Topic      string
	Access     storage.Access
	NewScratch func() (Scratch, error)
	Logger     *slog.Logger
	// AcceptLoss has the values of --accept-loss.
	AcceptLoss []string
	// Deliveries may be nil.
	Deliveries destination.Deliveries
	// CommittedEnds returns the end offsets of the last committed checkpoint in the topic with an ID,
	// or nil if it has none. It may be nil.
	CommittedEnds func(context.Context, record.TopicID) ([]int64, error)
	// Transport and Now are nil except in tests.
	Transport http.RoundTripper
	Now       func() time.Time
}

// Sink is a destination.Destination whose writers are destination.Resumers and
// destination.Flushers. It must get all partitions of its topic.
type Sink struct {
	Options
	// turn has an element while a writer uses the fields below. That includes I/O, so a context can
	// end the wait.
	turn   chan struct{}
	client *table.Client
	// scratch, workspace and maintainer are set by the first Resume.
	scratch    Scratch
	workspace  edit.Workspace
	maintainer maintain.Maintainer
	// run is nil before the first Resume.
	run *run
	// isNoted is true once Deliveries has the topic, and leftOut once a field was logged as left out.
	isNoted, leftOut        bool
	rejecting, unmaintained seldom.Log
}

// New returns a Sink. It does no I/O.
func New(o Options) *Sink {
	if o.Now == nil {
		o.Now = time.Now
	}
	s := &Sink{Options: o, turn: make(chan struct{}, 1)}
	s.client = &table.Client{
		Catalog: catalog.New(o.Target, o.Transport), Storage: storage.New(o.Access), Topic: o.Topic,
		Now: o.Now, Unmerged: s.warnOfMaintenance,
	}
	s.client.Catalog.Now = o.Now
	return s
}

func (s *Sink) warnOfMaintenance(cause error) {
	s.unmaintained.Warn(s.Logger, "the maintenance of the Iceberg table has failed; its rows are not affected",
		"error", cause)
}

// Writer implements destination.Destination.
func (s *Sink) Writer(int32) destination.Writer { return &writer{sink: s} }

// Close implements destination.Destination.
func (s *Sink) Close() {
	s.endRun()
	s.client.Catalog.Close()
	s.client.Storage.Close()
	if s.scratch != nil {
		_ = s.scratch.Close() // the next process removes what is left
	}
}

func (s *Sink) endRun() {
	if s.run != nil {
		s.run.clear()
	}
	s.run = nil
}

func (s *Sink) openWorkspace() error {
	if s.scratch != nil {
		return nil
	}
	scratch, err := s.NewScratch()
	if err != nil {
		return fmt.Errorf("creating a directory for temporary files: %w", err)
	}
	s.scratch, s.workspace.Dir = scratch, scratch.Dir()
	if len(s.Target.Key) > 0 {
		s.workspace.Index = keyindex.New(scratch.Dir())
	}
	s.maintainer = maintain.Maintainer{Target: s.Target, Workspace: &s.workspace, Logger: s.Logger}
	return nil
}

func (s *Sink) takeTurn(ctx context.Context) error {
	select {
	case s.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *Sink) endTurn() { <-s.turn }

// writer is the Sink for one Kafka partition.
type writer struct {
	sink *Sink
	// first is the argument of the last Resume.
	first record.Position
}

// Resume implements destination.Resumer. The calls for all partitions share one load of the table.
func (w *writer) Resume(ctx context.Context, first record.Position, _ []int64) (record.Position, error) {
	s := w.sink
	w.first = first
	if s.run == nil || s.run.isUsed || s.run.topicID != first.TopicID {
		s.endRun()
		if err := s.beginRun(ctx, first); err != nil {
			return first, err
		}
	}
	return s.run.resume(first), nil
}

// Write implements destination.Writer. All I/O precedes the first record, so that an error leaves
// the whole batch untaken.
func (w *writer) Write(ctx, requests context.Context, b destination.Batch) (destination.Progress, error) {
	if err := w.sink.takeTurn(ctx); err != nil {
		return destination.Progress{}, err
	}
	defer w.sink.endTurn()

	r := w.sink.run
	r.isUsed = true
	if err := r.advance(ctx, requests); err != nil {
		return destination.Progress{}, err
	}
	done, err := r.take(b)
	done.Cursor = r.durable.Or(w.first)
	return done, err
}

// Flush implements destination.Flusher. It commits the records of all partitions.
func (w *writer) Flush(ctx context.Context) (record.Position, error) {
	if err := w.sink.takeTurn(ctx); err != nil {
		return w.first, err
	}
	defer w.sink.endTurn()

	r := w.sink.run
	r.isUsed = true
	err := r.moved
	if err == nil && (!r.isEmpty() || r.hasAdvanced()) {
		err = r.commit(ctx)
	}
	return r.durable.Or(w.first), err
}
