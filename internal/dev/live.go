package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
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

// showEvery is the time between two searches for new results.
const showEvery = 200 * time.Millisecond

// Run writes the records that feed returns once a second. It calls show regularly, and once more
// after the job has ended. It returns nil after weir stop, a *JobError if the job fails, and the
// error of ctx once ctx has ended.
func (l *Live) Run(ctx context.Context, feed func(now time.Time) Batch, show func(context.Context) error) error {
	feeds, shows := time.Tick(time.Second), time.Tick(showEvery)
	err := l.write(ctx, feed(time.Now()))
	for err == nil {
		select {
		case exit := <-l.job.instance.Exited():
			if ended := l.job.exitError(exit); exit != nil {
				err = ended
			}
			return errors.Join(err, show(ctx))
		case <-ctx.Done():
			err = ctx.Err()
		case now := <-feeds:
			err = l.write(ctx, feed(now))
		case <-shows:
			err = show(ctx)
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
