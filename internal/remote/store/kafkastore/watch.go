package kafkastore

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/report/seldom"
)

// The topic that holds the checkpoints can be misconfigured, truncated or recreated while a job
// runs. This file checks it at the start and once a minute. After a loss, all requests fail, so
// that no process acts on an incomplete list of files.

const (
	checkInterval = time.Minute
	// rateWindow is the period over which the upload rate is averaged. It is long enough that one
	// large checkpoint causes no warning about that rate.
	rateWindow = 10 * time.Minute
	// leaderLag is how long the high watermark of a new leader may take to catch up.
	leaderLag = 5 * time.Second

	// The store is recommended up to these estimates: a total size in bytes, and bytes per second.
	recommendedBytes = 10_000_000_000
	recommendedRate  = 5_000_000
)

// Prepare creates the topic if it is missing, and checks it now and once a minute until Close. It
// waits for the brokers until ctx ends. It must precede any other use of s.
func (s *Store) Prepare(ctx context.Context, logger *slog.Logger) error {
	s.brokers.cluster().LogThrottles(logger)

	const untilCancelled = 365 * 24 * time.Hour
	var waiting seldom.Log
	err := retryFor(ctx, untilCancelled, func() error {
		err := s.brokers.ensureTopic(ctx)
		if err == nil {
			err = s.load(ctx)
		}
		if isTemporary(err) {
			waiting.Warn(logger, "the checkpoint topic is not available yet; retrying", "topic", s.name, "error", err)
		}
		return err
	})
	if err != nil {
		return err
	}

	s.startWatching(context.WithoutCancel(ctx), logger)
	return nil
}

// load checks the topic and reads its entries.
func (s *Store) load(ctx context.Context) error {
	topic, err := s.log.describe(ctx)
	if err != nil {
		return err
	}
	if err := s.refuseForeign(ctx, topic); err != nil {
		return err
	}
	if err := topic.refusal(); err != nil {
		return err
	}
	s.topic.Store(topic)

	var sharedEnd int64
	err = s.read(ctx, ownedPartition, current, Deciding, func(x *index) {
		for _, e := range x.byKey {
			sharedEnd = max(sharedEnd, e.sharedEnd)
		}
	})
	if err != nil {
		return err
	}
	return s.loadShared(ctx, sharedEnd)
}

// loadShared reads partition 0, and fails if Kafka has lost its last changes. Each entry of
// partition 1 notes in sharedEnd how far its writer had seen changes in partition 0. known is the
// highest such offset, so the changes must still reach it. A new leader gets leaderLag to catch up.
//
// The ledger shows the loss of a checkpoint, but only this check shows the loss of an entry in
// partition 0, such as a rollback request, or of its removal. Running instances notice a truncation
// when a write lands below the end that they know. If each failed start wrote a sync record, the
// log would grow back to that end and hide the truncation from them. So loadShared writes none.
func (s *Store) loadShared(ctx context.Context, known int64) error {
	for began := time.Now(); ; {
		var changed int64
		err := s.read(ctx, sharedPartition, current, Inspecting, func(x *index) { changed = x.changed })
		if err != nil || changed >= known {
			return err
		}
		if time.Since(began) > leaderLag {
			return lost(s.name, sharedPartition,
				fmt.Sprintf("has lost the record at offset %d, so it was truncated", known-1))
		}

		if err := sleep.For(ctx, leaderLag/10); err != nil {
			return err
		}
		if _, err := s.log.describe(ctx); err != nil { // finds the current leader
			return err
		}
	}
}

// startWatching starts the goroutine that checks the topic every checkInterval, and updates
// uploadRate every rateWindow. It runs until stopWatching is called.
func (s *Store) startWatching(ctx context.Context, logger *slog.Logger) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	s.stopWatching = func() {
		cancel()
		watching.Wait()
	}

	added := &s.views[ownedPartition].addedBytes
	windowBegan, addedBefore := time.Now(), added.Load()
	watching.Go(func() {
		for sleep.For(ctx, checkInterval) == nil {
			if err := s.check(ctx); err != nil && ctx.Err() == nil {
				logger.Warn("the check of the checkpoint topic failed", "topic", s.name, "error", err)
			}
			if elapsed := time.Since(windowBegan); elapsed >= rateWindow {
				s.uploadRate.Store((added.Load() - addedBefore) / int64(elapsed.Seconds()))
				windowBegan, addedBefore = time.Now(), added.Load()
			}
		}
	})
}

// check looks at the topic again. Later requests fail if it has become unfit or has lost entries.
func (s *Store) check(ctx context.Context) error {
	topic, err := s.log.describe(ctx)
	if err != nil {
		return err
	}
	if topic.differsFrom(s.topic.Load().id) {
		return s.condemn(lost(s.name, ownedPartition, "has lost its entries, because the topic was recreated"))
	}
	s.topic.Store(topic)

	for _, v := range s.views {
		first, err := s.log.fetch(ctx, v.partition, 0, oneBatch)
		if err != nil {
			return err
		}
		if first.outOfRange {
			return s.condemn(lostStart(s.name, v.partition))
		}
		// Bring the view up to date. An instance without subtasks may read nothing else, and would
		// otherwise report old sizes, and have much to read when it takes over.
		if err := s.read(ctx, v.partition, ownWrites, Deciding, func(*index) {}); err != nil {
			return err
		}
	}
	return topic.refusal()
}

// condemn makes all later requests fail with err, and returns it.
func (s *Store) condemn(err error) error {
	for _, v := range s.views {
		v.damage.Store(&err)
	}
	return err
}

// Report describes a store for the status of a job.
type Report struct {
	// LiveBytes is the size of all files before compression.
	LiveBytes int64
	// WrittenBytes is what this process has written, after compression.
	WrittenBytes int64
	Warnings     []string
}

// Report returns what the process knows of the store. It makes no request.
func (s *Store) Report() Report {
	r := Report{WrittenBytes: s.written.Load()}
	for _, v := range s.views {
		r.LiveBytes += v.liveBytes.Load()
	}
	if topic := s.topic.Load(); topic != nil {
		r.Warnings = topic.warnings()
	}

	exceeds := func(limit string) {
		r.Warnings = append(r.Warnings, fmt.Sprintf("the checkpoint topic %s %s, which burdens the brokers' disks and "+
			"log cleaner; move the job to a bucket with weir savepoint copy", s.name, limit))
	}
	if r.LiveBytes > recommendedBytes {
		exceeds("holds more than 10 GB")
	}
	if s.uploadRate.Load() > recommendedRate {
		exceeds("takes more than 5 MB/s")
	}
	return r
}

// Throttles returns the waits that the brokers' quotas have imposed on the store.
func (s *Store) Throttles() []kafka.Throttle { return s.brokers.cluster().Throttles() }
