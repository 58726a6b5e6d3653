package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/base/bounded"
	"github.com/weirstream/weir/internal/tool/embedded"
)

// The partitions of a live topic share topicBytes, but each keeps at least minPartitionBytes.
const topicBytes, minPartitionBytes = 128 << 20, 1 << 20

// liveRetention returns the topic settings that limit the memory of a live job. Each partition has
// additional room for the input files, because all their records may have one key.
func (o Options) liveRetention() map[string]string {
	share, files := max(topicBytes/int(o.Partitions), minPartitionBytes), 0
	for _, in := range o.Inputs {
		for i := range in.records {
			files += in.records[i].Size()
		}
	}
	// The broker frees only whole segments.
	return map[string]string{"retention.bytes": strconv.Itoa(share + files), "segment.bytes": strconv.Itoa(share / 16)}
}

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
	if err := o.fill(ctx, b, o.liveRetention()); err != nil {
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
	producer, err := l.job.broker.NewProducer(embedded.MaxBatch)
	if err != nil {
		return err
	}
	defer producer.Close()
	feeds, shows := time.Tick(time.Second), time.Tick(showEvery)
	err = write(ctx, producer, feed(time.Now()))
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
			err = write(ctx, producer, feed(now))
		case <-shows:
			err = show(ctx)
		}
	}
	return err
}

func write(ctx context.Context, p *embedded.Producer, b Batch) error {
	for topic, records := range b {
		if err := p.Produce(ctx, topic, records); err != nil {
			return err
		}
	}
	return nil
}
