package filesink

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/files"
	"github.com/weirstream/weir/internal/remote/store/cloud"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/seldom"
)

// maxStaging is the number of files that a Sink encodes and uploads at once.
const maxStaging = 2

// Scratch is a local directory for temporary files.
type Scratch interface {
	Dir() string
	Close() error
}

// Options describe a Sink.
type Options struct {
	Target *files.Target
	// S3 and Cloud tell how to reach the server of a bucket.
	S3         s3store.S3Options
	Cloud      cloud.Access
	NewScratch func() (Scratch, error)
	Logger     *slog.Logger
	// Notes has the ID of the directory that the job has written to; see identity.go.
	Notes Notes
	// Periods returns the ranges of a topic whose records were produced under one layout each, the
	// oldest first. An edit of the pipeline that changes the layout begins a new period.
	Periods func(ctx context.Context, topic string) ([]files.Period, error)
	// AcceptLoss has the values of --accept-loss. One can let the first Resume continue although the
	// store's ID differs from the one in Notes.
	AcceptLoss []string
}

// Sink is a destination.Destination whose writers are destination.Resumers and destination.Flushers.
type Sink struct {
	Options
	// current is the layout of Target.
	current *layout
	// periods, store, its id and scratch are set by the first Resume.
	periods []period
	store   store
	id      string
	scratch Scratch
	writers []*writer
	// staging has an element for each file that is being staged.
	staging chan struct{}
	// now is the clock, which tests replace.
	now func() time.Time
	// rejecting limits the rate of the warnings about rejected records.
	rejecting seldom.Log
	// leavingOut logs only the first field that is left out of the files.
	leavingOut sync.Once
	// rounded has the names of the columns whose rounding is logged.
	rounded sync.Map
}

// New returns a Sink. It does no I/O.
func New(o Options) *Sink {
	s := &Sink{Options: o, staging: make(chan struct{}, maxStaging), now: time.Now}
	s.current = s.newLayout(o.Target)
	return s
}

func (s *Sink) noteLeftOut(field []byte) {
	s.leavingOut.Do(func() {
		s.Logger.Warn("an undeclared field is left out of the files; add it to files.fields to keep it",
			"field", clip.Middle(string(field), maxLevelBytes))
	})
}

func (s *Sink) noteRounded(column string, places int) {
	if _, logged := s.rounded.LoadOrStore(column, true); !logged {
		s.Logger.Info("quotients are rounded in the files; use round() in the pipeline to choose the places",
			"column", column, "places", places)
	}
}

// Writer implements destination.Destination.
func (s *Sink) Writer(int32) destination.Writer {
	w := &writer{sink: s}
	s.writers = append(s.writers, w)
	return w
}

// open creates the scratch directory and opens the store. Each Resume calls it, and it skips
// whichever of the two it has already.
func (s *Sink) open(ctx context.Context) error {
	if s.scratch == nil {
		scratch, err := s.NewScratch()
		if err != nil {
			return fmt.Errorf("creating a directory for temporary files: %w", err)
		}
		s.scratch = scratch
	}
	if s.store == nil {
		opened, err := openStore(ctx, s.Target, s.S3, s.Cloud)
		if s3store.Unsupported(err) {
			err = &destination.UnusableError{Cause: err}
		}
		if err != nil {
			return fmt.Errorf("files.path cannot be written: %w", err)
		}
		s.store = opened
	}
	return nil
}

// tempFile returns a file without a name, so that not even a killed process leaves it behind.
func (s *Sink) tempFile() (*os.File, error) {
	f, err := os.CreateTemp(s.scratch.Dir(), "files")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Close implements destination.Destination.
func (s *Sink) Close() {
	for _, w := range s.writers {
		w.discard()
	}
	if s.store != nil {
		s.store.Close()
	}
	if s.scratch != nil {
		_ = s.scratch.Close() // the directory is empty
	}
}
