package coordinator

import (
	"context"
	"time"

	"github.com/weirstream/weir/barrier"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/record"
)

// Idle configures how the coordinator skips checkpoints while the job reads no records. Every
// checkpoint writes a manifest and a marker in each output partition, even an empty one.
//
// Skipping only withholds IntervalElapsed from the protocol core, so exactly-once does not depend on
// it. But some operators, such as one with a TTL by processing time, advance their clocks only at
// barriers. The caller must keep Interval short enough for them; see topology.Graph.LimitBarrierGap.
type Idle struct {
	// Interval is the time between two checkpoints of an idle job. Zero disables skipping. The
	// coordinator shortens it where transactions would otherwise come near their timeout.
	Interval time.Duration
	// Pulse must not be nil unless Interval is zero.
	Pulse Pulse
}

// Pulse shows other processes that a coordinator is alive, in place of the skipped checkpoints.
type Pulse interface {
	// Send is called by one goroutine at a time. Checkpoints are skipped only while it succeeds.
	Send(context.Context) error
}

const (
	// pulseGap is the shortest time between two pulses.
	pulseGap = 500 * time.Millisecond
	// pulseTimeout bounds one pulse.
	pulseTimeout = 5 * time.Second
	// After a failed pulse the next one waits for minPulseRetry, doubled up to maxPulseRetry.
	minPulseRetry, maxPulseRetry = 2 * time.Second, 10 * time.Minute
)

// idleness decides at each tick whether a checkpoint is needed. The coordinator's loop owns it.
type idleness struct {
	// interval is Idle.Interval, limited by the transaction timeout.
	interval time.Duration
	// quiet is the newest committed checkpoint that had no input, stored no in-flight records and
	// published its offsets. It leaves nothing to commit.
	quiet record.CheckpointID
	// awoke is the newest checkpoint after whose barrier an idle subtask has read a record.
	awoke record.CheckpointID
	// triggered is when the last barrier was sent.
	triggered time.Time
	// confirmed is the last moment at which the job was known to be alive with nothing to commit.
	confirmed time.Time
	// pulse has the state of the pulses: whether one is being sent (running), whether the last one
	// succeeded (ok), and the earliest time of the next one.
	pulse struct {
		running, ok bool
		next        time.Time
		retry       backoff.Delay
	}
}

// awoke is a subtask's notice that it reads records again, after the barrier of checkpoint seen.
type awoke struct {
	barrier.Event
	attempt record.Attempt
	seen    record.CheckpointID
}

// pulsed is the result of a pulse.
type pulsed struct {
	barrier.Event
	began time.Time
	err   error
}

// idleInterval returns Idle.Interval, shortened so that the transactions of an idle job do not time
// out. A transaction is opened as soon as its transactional ID is free, and the IDs take turns. With
// n IDs, a transaction therefore stays open for n intervals. Some of its timeout (reserve) must be
// left after that, in case records arrive and its checkpoint takes a while.
func idleInterval(o *Options) time.Duration {
	if o.Core.Slots == 0 || o.TransactionTimeout == 0 {
		return o.Idle.Interval
	}
	reserve := max(5*time.Second, o.TransactionTimeout*15/100)
	usable := time.Duration(float64(o.TransactionTimeout)*expiringShare) - reserve
	return min(o.Idle.Interval, usable/time.Duration(o.Core.Slots)-o.Interval)
}

// isIdle reports whether skipping is enabled and all that the job has read is committed. That holds
// if no subtask has reported a record since the barrier of the checkpoint quiet.
func (i *idleness) isIdle() bool { return i.interval > 0 && i.quiet > i.awoke }

// skips reports whether the checkpoint that is due now can be left out. That requires an idle job,
// a successful last pulse, and a last barrier that is younger than the idle interval. skips also
// keeps the pulses going. While no checkpoint is under way, it adds the skipped time to the idle
// time of the open transactions, which the status shows so that they are not taken for stuck.
func (c *Coordinator) skips(ctx context.Context) bool {
	if !c.idle.isIdle() || c.idle.interval <= c.opts.Interval {
		return false
	}
	c.startPulse(ctx)
	if !c.idle.pulse.ok || time.Since(c.idle.triggered) >= c.idle.interval {
		return false
	}
	if len(c.open) == 0 {
		for i := range c.opened {
			c.opened[i].idle += c.opts.Interval
		}
	}
	return true
}

// startPulse sends a pulse in the background if one is due.
func (c *Coordinator) startPulse(ctx context.Context) {
	p, now := &c.idle.pulse, time.Now()
	if p.running || now.Before(p.next) {
		return
	}
	p.running, p.next = true, now.Add(pulseGap)
	c.async(ctx, func() (barrier.Event, error) {
		bounded, cancel := context.WithTimeout(ctx, pulseTimeout)
		defer cancel()
		return pulsed{began: now, err: c.opts.Idle.Pulse.Send(bounded)}, nil
	})
}

// notePulse takes the result of a pulse. After a failure the job takes checkpoints again, and they
// find out whether Kafka is down or another instance has fenced this one.
func (c *Coordinator) notePulse(e pulsed) {
	p := &c.idle.pulse
	p.running, p.ok = false, e.err == nil
	if e.err != nil {
		p.next = time.Now().Add(p.retry.Next())
		return
	}
	p.retry.Reset()
	// The status reports confirmed, so that the old checkpoint of an idle job does not look stale. It
	// must not advance while a checkpoint is open or overdue, or it would hide a stuck checkpoint.
	if c.idle.isIdle() && len(c.open) == 0 && time.Since(c.idle.triggered) < c.idle.interval {
		c.idle.confirmed = e.began
	}
}
