package call

import (
	"slices"
	"time"
)

// A Store may get the row for a record only later, as when the job itself writes it. With a MissRetry,
// such a record stays in the backlog, and the lane fetches again after a pause. The records behind it
// wait too, but they are in the same fetches, so their retries run at the same time.
//
// Only a fetch with an answer uses up a retry, so an outage uses none. Checkpoints do not store the
// count, and a restored record has all its retries again.

// MissRetry tells how a key is fetched again if the Store has nothing for it. The zero value never
// fetches again.
type MissRetry struct {
	// Times is the number of further fetches, and Pause is the least time before each.
	Times int32
	Pause time.Duration
	// IsMiss reports whether an answer has nothing.
	IsMiss func(answer []byte) bool
}

// retryMiss keeps an item for a later fetch, if its fetched answer is a miss and it has a retry left.
func (o *fetching) retryMiss(it *item, answer []byte) {
	if it.misses >= o.missRetry.Times || !o.missRetry.IsMiss(answer) {
		return
	}
	// If the reply has stopped for another reason than a miss, the next fetch follows without a pause.
	// It must then not count as a retry.
	l := o.laneFor(&it.record)
	if o.stopped && l.pause == 0 {
		return
	}

	it.misses++
	o.stopped = true
	l.probed, l.pause = false, o.missRetry.Pause
	// A row that the job writes reaches the database only after the barrier has passed.
	l.backlog.markOverdue(it)
}

// AwaitsRows reports whether a record waits for the retry of a miss.
func (o *fetching) AwaitsRows() bool {
	return slices.ContainsFunc(o.all, func(l *lane) bool {
		return len(l.backlog.items) > 0 && l.backlog.items[0].misses > 0
	})
}
