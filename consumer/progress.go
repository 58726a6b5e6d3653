package consumer

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/sight"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// A quiet partition must not hold the watermark back for ever. But a partition also looks quiet if
// a broker is down, a follower lags, or a transaction is open. So the subtask needs proof that a
// partition has nothing more: a recent fetch that reached its end. This file keeps that proof.
//
// A partition is in sight while the consumer would notice new records in it. Only that time counts
// toward idleness. The holder is the fetcher that reads the partition.

const (
	// staleSlack is how long a response counts as recent after the next one was due.
	staleSlack = 2 * time.Second
	// leaderPoll is the time between two requests for the leader's high watermark of the partitions
	// that are read from a follower.
	leaderPoll = 250 * time.Millisecond
)

// progress tells the subtask how far a partition is from its end.
type progress struct {
	// caughtUp is the last request that proved the end to be reached, or nil. The holder stores it
	// after it has pushed the records. A reader must load it first and unpolled second, or it could
	// pair a new proof with an old count of 0, and miss those records.
	caughtUp atomic.Pointer[proof]
	// blocked is the send time of the last request if it ended at an open transaction, or nil. It is
	// stored and loaded in the same order as caughtUp.
	blocked atomic.Pointer[time.Time]
	// sight measures the time in sight, and belongs to the holder. seen publishes its total to the
	// subtask, in nanoseconds.
	sight sight.Meter
	seen  atomic.Int64
	// hidden is a high watermark that an earlier fetch found, and could not reach because it had to
	// stop at an open transaction, or nil. See noteOpenTransaction. It belongs to the holder.
	hidden *leaderEnd
	// unpolled counts the fetches that are in the lane or set aside.
	unpolled atomic.Int64
	// end is the last stable offset. It is valid once endKnown is true.
	end      atomic.Int64
	endKnown atomic.Bool
	// watched is true once the subtask has called CaughtUp.
	watched atomic.Bool
	// atFollower is true if the last response came from a follower. leaderEnd is then kept current.
	atFollower atomic.Bool
	leaderEnd  atomic.Pointer[leaderEnd]
}

// proof is a request that found the end of a partition. It counts as recent until expires.
type proof struct {
	sent, expires time.Time
	// overtaken is true if the end that this request found is no longer the end. An open
	// transaction kept the request from reading that far, and by the time a later fetch did,
	// another transaction had added records.
	overtaken bool
}

// leaderEnd is the high watermark of a leader, and the send time of the request for it.
type leaderEnd struct {
	offset int64
	sent   time.Time
}

// CaughtUp returns the send time of a recent fetch that reached the high watermark of a partition,
// if all its records have been polled. It returns zero otherwise, and also while the partition is
// paused or the lane is full. It belongs to the goroutine of the lane's subtask.
func (l *Lane) CaughtUp(at record.SourcePartition) time.Time {
	p := l.partition(at)
	if p == nil {
		return time.Time{}
	}
	if p.bound.set {
		return l.caughtUpWithBound(p)
	}
	if !p.progress.watched.Load() {
		p.progress.watched.Store(true)
	}
	// The last proof says nothing about the present if fetching has stopped, if the broker no
	// longer serves the partition, or if records could not be decoded.
	if p.flow.stopped() || p.deposed.Load() || l.damaged || l.Full() {
		return time.Time{}
	}
	last := p.progress.caughtUp.Load()
	if last == nil || p.progress.unpolled.Load() > 0 || time.Now().After(last.expires) {
		return time.Time{}
	}
	return last.sent
}

// Blocked returns the send time of the last fetch, if an open transaction has kept that fetch from the
// high watermark, and all earlier records have been polled. It returns zero otherwise. It belongs to the
// goroutine of the lane's subtask.
func (l *Lane) Blocked(at record.SourcePartition) time.Time {
	p := l.partition(at)
	// A bounded partition does not wait for records beyond its fixed end. In the other cases the
	// last fetch says nothing about the present, as in CaughtUp.
	if p == nil || p.bound.set || p.flow.stopped() || p.deposed.Load() || l.damaged {
		return time.Time{}
	}
	sent := p.progress.blocked.Load()
	if sent == nil || p.progress.unpolled.Load() > 0 {
		return time.Time{}
	}
	return *sent
}

// Seen returns for how long the consumer could see a partition in total. That leaves out the time
// of fetches that failed or hung, of transactions that were aborted or stayed open unusually long,
// and of pauses; see package sight. It belongs to the goroutine of the lane's subtask.
func (l *Lane) Seen(at record.SourcePartition) time.Duration {
	p := l.partition(at)
	if p == nil {
		return 0
	}
	return time.Duration(p.progress.seen.Load())
}

// End returns the last stable offset of a partition. It is known before the first record is polled.
// With Options.Ends it returns that end instead.
// End belongs to the goroutine of the lane's subtask.
func (l *Lane) End(at record.SourcePartition) (offset int64, known bool) {
	p := l.partition(at)
	if p != nil && p.bound.set {
		return p.bound.end, true
	}
	if p == nil || !p.progress.endKnown.Load() {
		return 0, false
	}
	return p.progress.end.Load(), true
}

// partition returns a partition of the lane, or nil if it has no start offset yet.
func (l *Lane) partition(at record.SourcePartition) *partition {
	l.index()
	return l.known[at]
}

// partitions returns all partitions of the lane that have a start offset.
func (l *Lane) partitions() []*partition {
	l.index()
	return l.listed
}

// index updates known and listed. It takes the consumer's lock only after a partition was added.
func (l *Lane) index() {
	if l.added.Load() == int64(len(l.listed)) {
		return
	}
	l.known, l.listed = map[record.SourcePartition]*partition{}, nil
	l.consumer.mu.Lock()
	defer l.consumer.mu.Unlock()
	for _, p := range l.consumer.mu.parts {
		if p.lane == l {
			l.known[p.at] = p
			l.listed = append(l.listed, p)
		}
	}
}

// noteEnd stores the last stable offset of a response, before its records are pushed. A follower
// may be behind the leader that redirected to it, so its responses cannot lower the offset.
func (p *partition) noteEnd(got *wire.Fetched) {
	// The response lacks the partition, has an error for it, or does not tell the offset.
	if got == nil || got.Code != 0 || got.LastStable < 0 {
		return
	}
	if !p.replica.following || got.LastStable > p.progress.end.Load() {
		p.progress.end.Store(got.LastStable)
	}
	p.progress.endKnown.Store(true)
}

// noteProgress updates the proof and the time in sight from a response, after its records are
// pushed. sent is the time of the request. For a partition at a follower, the end and the time come
// from the last request to the leader instead.
//
// If the fetch has reached the high watermark, the partition is caught up. If it has stopped at an
// open transaction, noteOpenTransaction decides. Otherwise records remain to be fetched, and the
// partition is not caught up. It then counts as in sight, unless the unread records include a
// transaction that is or was open. That one may turn out to be aborted, and its time must then not
// count.
func (p *partition) noteProgress(got *wire.Fetched, sent time.Time) {
	p.progress.atFollower.Store(p.replica.following)
	p.progress.blocked.Store(nil)
	if got == nil || got.Code != 0 || got.HighWatermark < 0 {
		p.loseSight()
		return
	}

	// The transaction that hid the end may have been aborted. The time of an aborted transaction
	// does not count toward idleness.
	if p.progress.hidden != nil && len(got.Aborted) > 0 {
		p.loseSight()
	}

	end := leaderEnd{offset: got.HighWatermark, sent: sent}
	if p.replica.following {
		leader := p.progress.leaderEnd.Load()
		if leader == nil {
			p.progress.caughtUp.Store(nil)
			return
		}
		end = leaderEnd{offset: max(end.offset, leader.offset), sent: leader.sent}
	}

	switch {
	case p.next >= end.offset:
		p.progress.hidden = nil
		p.progress.sight.See(end.sent)
		p.noteCaughtUp(end.sent)
	case got.LastStable < got.HighWatermark && p.next >= got.LastStable:
		p.noteOpenTransaction(end)
	case got.LastStable < end.offset || p.progress.hidden != nil: // an abort may be among the unread records
		p.progress.caughtUp.Store(nil)
	default:
		p.progress.sight.See(end.sent)
		p.progress.caughtUp.Store(nil)
	}
}

// noteOpenTransaction notes that all records before an open transaction are fetched. A producer may
// always have one open, so that no fetch ever reaches the current high watermark, and the partition
// would never count as caught up. So the holder remembers the high watermark of this request
// (hidden). Once a later fetch has read that far, it publishes a proof with the send time of this
// request.
func (p *partition) noteOpenTransaction(end leaderEnd) {
	p.progress.blocked.Store(&end.sent)
	if last := p.progress.caughtUp.Load(); last != nil && !last.overtaken {
		p.progress.caughtUp.Store(nil)
	}

	if earlier := p.progress.hidden; earlier != nil {
		if p.next < earlier.offset {
			return
		}
		p.progress.sight.See(earlier.sent)
		p.publish(&proof{sent: earlier.sent, expires: time.Now().Add(staleSlack), overtaken: true})
	}

	p.progress.hidden = &end
	p.progress.sight.Hide()
}

// noteCaughtUp publishes that the request of the given time has found the end of the partition.
func (p *partition) noteCaughtUp(sent time.Time) {
	before := p.progress.caughtUp.Load()
	if before != nil && p.replica.following && before.sent.Equal(sent) {
		return // the leader has not responded again
	}

	now := time.Now()
	// The next response is due after the time that the consumer and the broker may delay a fetch on
	// purpose (sight.Wait), plus twice the time that this one took.
	nextResponse := 2*now.Sub(sent) + p.progress.sight.Wait
	p.publish(&proof{sent: sent, expires: now.Add(nextResponse + staleSlack)})
}

// publish gives the subtask a proof, and the time in sight up to it. If there was no proof before,
// it wakes a subtask that has asked for one.
func (p *partition) publish(latest *proof) {
	before := p.progress.caughtUp.Swap(latest)
	p.progress.seen.Store(int64(p.progress.sight.Seen()))

	if before == nil && p.progress.watched.Load() {
		p.lane.consumer.opts.Wake(p.lane.subtask)
	}
}

// loseSight notes that the holder cannot tell what the partition has.
func (p *partition) loseSight() {
	p.progress.sight.Lose()
	p.progress.hidden = nil
	p.progress.caughtUp.Store(nil)
}

// pollLeaders asks the leaders for the ends of the watched partitions that followers serve, until
// ctx ends. A lagging follower responds as if no records arrived, so only the leader knows the end.
func (c *Consumer) pollLeaders(ctx context.Context) error {
	for {
		if err := sleep.ForTick(ctx, leaderPoll); err != nil {
			return err
		}
		if parts := c.partitionsWhere((*partition).isWatchedAtFollower); len(parts) > 0 {
			c.askLeaders(ctx, parts)
		}
	}
}

func (p *partition) isWatchedAtFollower() bool {
	return p.progress.watched.Load() && p.progress.atFollower.Load()
}

// partitionsWhere returns the selected partitions. Several sources may read the same one.
func (c *Consumer) partitionsWhere(selects func(*partition) bool) map[kafka.TopicPartition][]*partition {
	c.mu.Lock()
	defer c.mu.Unlock()
	parts := map[kafka.TopicPartition][]*partition{}
	for _, p := range c.mu.parts {
		if selects(p) {
			tp := kafka.TopicPartition{Topic: p.topic, Partition: p.at.Partition}
			parts[tp] = append(parts[tp], p)
		}
	}
	return parts
}

// askLeaders updates leaderEnd. After a failure the old values go stale, and no partition is idle.
func (c *Consumer) askLeaders(ctx context.Context, parts map[kafka.TopicPartition][]*partition) {
	asking, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	tps := make([]kafka.TopicPartition, 0, len(parts))
	for tp := range parts {
		tps = append(tps, tp)
	}
	sent := time.Now()
	ends, err := c.cluster.ListOffsets(asking, tps, kafka.Latest, sarama.ReadUncommitted)
	if err != nil && ctx.Err() == nil {
		c.noLeaderEnd.Warn(c.opts.Logger, "cannot get the end offsets from the leaders; "+
			"partitions that are read from followers do not become idle", "error", err)
	}
	for tp, offset := range ends {
		for _, p := range parts[tp] {
			p.progress.leaderEnd.Store(&leaderEnd{offset, sent})
		}
	}
}
