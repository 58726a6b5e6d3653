package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/bounded"
	"github.com/weirstream/weir/internal/embedded"
)

// liveRetention limits the memory of a partition. It leaves room for the largest input file.
const liveRetention = 2 * maxFile

// Live is a job on the embedded broker whose input does not end. One goroutine uses it.
type Live struct {
	// Address is the host and port of the job's web page and HTTP API.
	Address string
	// File is the path of the job's copy of the pipeline file, and Log is that of its log.
	File, Log string

	job *job
	dir string
}

// StartLive creates the topics, writes the inputs and starts the job. It returns once the job
// listens on the loopback port webPort, or on a free one for 0. It ignores o.Within.
func StartLive(ctx context.Context, b *embedded.Broker, o Options, webPort uint16) (*Live, error) {
	if err := o.fill(ctx, b, liveRetention); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "weir-playground-")
	if err != nil {
		return nil, fmt.Errorf("creating a directory for the instance: %w", err)
	}
	j, err := o.startJob(b, dir, fmt.Sprintf("WEIR__HTTP__LISTEN=127.0.0.1:%d", webPort),
		bounded.Variable+"=", bounded.SummaryVariable+"=")
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	l := &Live{File: j.pipeline, Log: j.log, job: j, dir: dir}
	for ; l.Address == ""; l.Address = j.instance.Address() {
		select {
		case err := <-j.instance.Exited():
			return nil, errors.Join(j.exitError(err), l.Close())
		case <-ctx.Done():
			return nil, errors.Join(ctx.Err(), l.Close())
		case <-time.After(tick):
		}
	}
	return l, nil
}

// Close kills the job and deletes its files. A last checkpoint would be deleted with them.
func (l *Live) Close() error {
	return errors.Join(l.job.instance.Kill(), l.job.instance.Close(), os.RemoveAll(l.dir))
}

// Batch holds records by topic.
type Batch = map[string][]embedded.Record

// Run writes the records that feed returns once a second, and passes the decoded results to show.
// It calls both in the caller's goroutine. It returns nil after weir stop, a *JobError if the job
// fails, and the error of ctx once ctx has ended.
func (l *Live) Run(ctx context.Context, feed func(now time.Time) Batch, show func(Batch) error) error {
	var reader sync.WaitGroup
	defer reader.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, unreadable := make(chan Batch), make(chan error, 1)
	reader.Go(func() {
		unreadable <- l.job.broker.Follow(ctx, l.job.Outputs, func(b Batch) {
			select {
			case results <- b:
			case <-ctx.Done():
			}
		})
	})
	seconds := time.Tick(time.Second)
	err := l.write(ctx, feed(time.Now()))
	for err == nil {
		select {
		case exit := <-l.job.instance.Exited():
			if err = l.job.exitError(exit); exit == nil {
				return nil
			}
		case cause := <-unreadable:
			err = fmt.Errorf("reading the results: %w", cause)
		case now := <-seconds:
			err = l.write(ctx, feed(now))
		case b := <-results:
			for topic, records := range b {
				l.job.decode(ctx, topic, records)
			}
			err = show(b)
		}
	}
	return err
}

func (l *Live) write(ctx context.Context, b Batch) error {
	for topic, records := range b {
		if err := l.job.broker.Produce(ctx, topic, records); err != nil {
			return err
		}
	}
	return nil
}
