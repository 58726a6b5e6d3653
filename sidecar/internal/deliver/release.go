package deliver

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

// The records of a table are released to its writer once all partitions have read up to a cut. This
// file makes that decision, and has the cases in which progress comes first:
//
//	The checkpoint exceeds the memory, even when netted   it is written in parts
//	No checkpoint settles for unsettledPatience           records are written as they are read
//	A partition cannot reach the cut                      the others go on without it
//
// Compaction leaves the early checkpoints of a backlog incomplete, so their cuts are skipped.

const (
	// unsettledPatience is how long the records of unsettled checkpoints wait for a cut.
	unsettledPatience = 30 * time.Second
	// absentPatience is how long records wait for another partition from which nothing can be read.
	// blockedPatience replaces it behind an open transaction, which is usually that of another producer.
	absentPatience, blockedPatience = 30 * time.Second, 5 * time.Second
)

// releases is the state of that decision.
type releases struct {
	// cut is the last released cut, if hasCut is true.
	cut    []int64
	hasCut bool
	// isAtCut is true if the last release was that cut. isTorn is true if it has left out some results
	// of a checkpoint, other than those of a stuck partition.
	isAtCut, isTorn bool
	// awaitedSince is when records began to wait for other partitions to reach the next cut.
	// unsettledSince is when records began to wait for a settled checkpoint. Each may be zero.
	awaitedSince, unsettledSince time.Time
	// compactedTo is the earliest cut at which the topic still has the rows of its checkpoint, or nil.
	compactedTo []int64
}

// foreignMark is a position in a partition. The job's own records before it belong to the
// checkpoints up to snapshot.
type foreignMark struct {
	offset   int64
	snapshot record.CheckpointID
}

// pending returns the announced cuts that are not released, oldest first. The caller holds the lock.
func (j *joint) pending() [][]int64 { return j.pendingIn(j.announced.Load()) }

func (j *joint) pendingIn(news *announcement) [][]int64 {
	if news == nil {
		return nil
	}
	i := slices.IndexFunc(news.Ends, func(cut []int64) bool {
		return (!j.hasCut || exceeds(cut, j.cut)) && !exceeds(j.compactedTo, cut)
	})
	if i < 0 {
		return nil
	}
	return news.Ends[i:]
}

// release releases further records if it can. If the memory is full before the next cut, it nets the
// queues, and releases a part of the checkpoint unless that has made room.
func (j *joint) release(ctx context.Context) error {
	cut, isFull := j.releaseWhole()
	if !isFull {
		return nil
	}
	for _, q := range j.queues {
		if err := j.net(ctx, q, endIn(cut, q.number)); err != nil {
			return err
		}
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	if j.usedBytes() > j.maxBytes*3/4 {
		j.releasePart(func(q *queue) int64 { return min(q.next.Offset, endIn(cut, q.number)) })
	}
	j.wakeQueues()
	return nil
}

// releaseWhole does the work of release that needs no I/O. If the memory is full, it returns the cut
// that the partitions cannot reach.
func (j *joint) releaseWhole() (cut []int64, isFull bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	news := j.announced.Load()
	isWriting := func(q *queue) bool { return !q.isStuck() && len(q.before(q.released)) > 0 }
	if news == nil || slices.ContainsFunc(j.queues, isWriting) {
		return nil, false
	}
	if !news.Unsettled {
		j.unsettledSince = time.Time{}
	}
	// The record that has replaced a removed one may belong to any checkpoint so far.
	if len(news.Ends) > 0 && j.hasGap.Swap(false) {
		j.compactedTo = news.Ends[len(news.Ends)-1]
	}

	if cuts := j.pendingIn(news); cuts != nil {
		j.markAbsent(cuts[0])
		n := j.reachedCuts(cuts)
		if n == 0 {
			return cuts[0], j.usedBytes() >= j.maxBytes
		}
		j.releaseCut(cuts[n-1])
		if n < len(cuts) {
			return nil, false
		}
	}
	j.releaseBeyondCuts(news)
	return nil, false
}

// reachedCuts returns how many of the first cuts the next transaction covers. In a backlog it takes
// several small checkpoints, to save round trips.
func (j *joint) reachedCuts(cuts [][]int64) (n int) {
	for ; n < len(cuts); n++ {
		records := 0
		for _, q := range j.queues {
			end := endIn(cuts[n], q.number)
			if q.next.Offset < end && !q.isStuck() && !q.isAbsent {
				return n
			}
			records += len(q.before(end))
		}
		if n > 0 && records > j.reader.Batch*len(j.queues) {
			break
		}
	}
	return n
}

// markAbsent marks the partitions that have kept the records of others waiting at a cut for too long.
// While no other partition could go on, leaving one out would gain nothing.
func (j *joint) markAbsent(cut []int64) {
	hasReached := func(q *queue) bool { return q.next.Offset >= endIn(cut, q.number) }
	isDelayed := func(q *queue) bool { return hasReached(q) && q.holdsBack() && !q.isStuck() }
	if !slices.ContainsFunc(j.queues, isDelayed) {
		j.awaitedSince = time.Time{}
		return
	}
	if j.awaitedSince.IsZero() {
		j.awaitedSince = time.Now()
	}

	isFull := j.usedBytes() >= j.maxBytes
	for _, q := range j.queues {
		if isFull && len(q.records) > 0 { // it is not allowed to read
			q.polled = time.Now()
		}
		// A fetch before the wait has usually ended at the job's own transaction.
		patience := absentPatience
		if q.blocked.After(j.awaitedSince) {
			patience = blockedPatience
		}
		if !hasReached(q) && min(time.Since(j.awaitedSince), time.Since(q.polled)) >= patience {
			q.isAbsent = true
		}
	}
}

func (j *joint) releaseCut(cut []int64) {
	j.releases = releases{cut: cut, hasCut: true, isAtCut: true}
	for _, q := range j.queues {
		end := endIn(cut, q.number)
		q.released = max(q.released, end)
		j.isTorn = j.isTorn || q.next.Offset < end && !q.isStuck()
	}
	j.wakeQueues()
}

// releasePart releases each queue up to an offset that is no cut.
func (j *joint) releasePart(end func(*queue) int64) {
	j.isAtCut, j.isTorn = false, true
	for _, q := range j.queues {
		q.released = max(q.released, end(q))
	}
}

// releaseBeyondCuts handles the records that follow the last announced cut. They belong to a commit
// that is about to be announced, to an unsettled checkpoint, or to another producer.
func (j *joint) releaseBeyondCuts(news *announcement) {
	switch {
	case !slices.ContainsFunc(j.queues, (*queue).holdsBack):
	case j.isLast:
		j.giveUp()
	case !news.Unsettled:
		for _, q := range j.queues {
			j.releaseForeign(q, news.checkpoint)
		}
	case j.unsettledSince.IsZero():
		j.unsettledSince = time.Now()
	case time.Since(j.unsettledSince) >= unsettledPatience:
		j.releasePart(func(q *queue) int64 { return q.next.Offset })
	}
}

// releaseForeign releases the records of other producers. All results of the job up to the settled
// checkpoint n are released, so a record is foreign if it was read before n began to commit.
//
// That holds for a record which was read after the barrier of n, too, if this attempt still runs the
// job. But only a later commit proves that no other attempt has written the record.
func (j *joint) releaseForeign(q *queue, n record.CheckpointID) {
	if n > q.foreign.snapshot {
		q.released = max(q.released, q.foreign.offset)
	}
	if !q.holdsBack() {
		return
	}
	// The mark leaves out the transaction marker, so that the cut of the job's own records passes it.
	if q.foreign.offset <= q.released {
		q.foreign = foreignMark{q.records[len(q.records)-1].Offset + 1, j.snapshot()}
	}
	if n >= q.foreign.snapshot {
		signal(j.wantsCommit)
	}
}

// giveUp tells those who wait for the end of a partition that its remaining records will not be
// released.
func (j *joint) giveUp() {
	for _, q := range j.queues {
		if q.holdsBack() && len(q.before(q.released)) == 0 {
			q.noteHeld()
		}
	}
}

// net removes the records of q before end that the table does not need. They are one checkpoint's, and
// none is released.
func (j *joint) net(ctx context.Context, q *queue, end int64) error {
	j.mu.Lock()
	all, mayNet := q.before(end), !q.isStuck() && len(q.undecodable) == 0
	j.mu.Unlock()
	if !mayNet {
		return nil
	}
	kept, err := j.writer.Net(ctx, all)
	if err != nil || len(kept) == len(all) {
		return err
	}

	var own record.Batch // a copy, because the kept records share their memory with the others
	own.KeepAll(kept)
	freed := sizeOf(all) - sizeOf(kept)
	q.noteNetted(len(all) - len(kept))

	j.mu.Lock()
	defer j.mu.Unlock()
	q.records, q.bytes = append(own.Records, q.records[len(all):]...), q.bytes-freed
	return nil
}
