package sidecar

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/task"
)

// A source with fill reads a finite input, such as a file, through a Kafka topic. The job copies
// the rows to that topic once, and then reads it like any other. This file runs the copy, and
// explains the errors that concern it.

// fillTopics writes the rows of the sources with fill, unless an earlier attempt has. A shutdown
// interrupts it.
func (s *supervisor) fillTopics(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-s.shutdown:
			cancel()
		case <-ctx.Done():
		}
	}()

	return s.copier.Run(ctx, s.settings, func(what string) { s.status.SetState(jobstatus.Recovering, what) })
}

// explainCopy adds to an error about a filled topic what it means for the file or database table
// that was copied there. It returns other errors unchanged.
func (s *supervisor) explainCopy(err error) error {
	fills := s.settings.Graph.Fills()
	if gone, ok := errors.AsType[*consumer.RecreatedError](err); ok && fills[gone.Topic] != nil {
		return fmt.Errorf("%w. The new topic is another copy of %s, so the job would process all its rows a second time",
			err, fills[gone.Topic])
	}

	bad, ok := errors.AsType[*task.RecordError](err)
	if !ok {
		return err
	}

	// The advice below is about correcting a file or a table. It does not apply to in.Rows, which are
	// constant rows in the pipeline itself.
	in := fills[bad.Topic]
	if in == nil || in.Rows != nil {
		return err
	}
	return fmt.Errorf("%w. The topic is a copy of %s, so a correction there has no effect on this job; "+
		"weir dev finds the row, and another --job processes all rows again", err, in)
}
