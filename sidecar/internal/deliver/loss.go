package deliver

import (
	"fmt"
	"sync"
	"time"

	"github.com/weirstream/weir/record"
)

// Retention or compaction can remove records from a sink's topic before the destination has them.
// This file decides when that leaves the destination incomplete, and reports it.
//
// A fill is the first delivery of a partition to an empty destination that keeps one row for each
// key. A fill that began less than delete.retention.ms ago cannot miss a delete: if Kafka has
// removed a tombstone, it had removed the key's value before the fill began, so the destination
// never got that row.

// losses decides whether a destination lacks records of one partition that Kafka has removed. Any
// goroutine may use it. It does not detect that retention has deleted the records at a stored
// cursor; the consumer reports that.
type losses struct {
	mu      sync.Mutex
	history history
	// accepted describes a loss that the administrator has accepted with --accept-loss. It is not
	// stored in history, so only this attempt reports it.
	accepted string
	// Tombstones that were written before expiry may be gone. They are below the offset keptFrom.
	expiry   time.Time
	keptFrom int64
}

// restore continues the history of an earlier attempt.
func (l *losses) restore(h history, acceptLoss bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.history = h
	if acceptLoss {
		l.history.Loss = ""
	}
}

// forget drops the recorded losses, because the destination is empty and starts again at the offset
// start. It reports whether an administrator has accepted that the records before start are
// missing, either with this run's --accept-loss or in an earlier attempt.
func (l *losses) forget(start int64, acceptLoss bool) (accepted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	accepted = acceptLoss || start == l.history.AcceptedStart
	l.history, l.accepted = history{}, ""
	if accepted {
		l.history.AcceptedStart = start
	}
	return accepted
}

// setFill records when a fill began, and the offset at which it is complete. Zero values erase the
// record of the fill.
func (l *losses) setFill(began time.Time, end int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.history.FillBegan, l.history.FillEnd = began, end
}

// historyAt returns the history to store with the cursor at an offset. It omits the fill once that
// is finished. While the job is down, the destination may be restored from a backup that is older
// than the fill. A stored fill would then make mayMissDelete overlook lost deletes. The fill is
// also omitted once a loss is recorded.
func (l *losses) historyAt(offset int64) history {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.history
	if offset >= h.FillEnd || h.Loss != "" {
		h.FillBegan, h.FillEnd = time.Time{}, 0
	}
	return h
}

func (l *losses) setExpiry(expiry time.Time, keptFrom int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expiry, l.keptFrom = expiry, keptFrom
}

func (l *losses) tombstonesKeptFrom() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.keptFrom
}

// mayMissDelete reports whether a record that Kafka has removed at offset can be the tombstone of a
// row that the destination has. Kafka removes a value a whole delete.retention.ms before it removes
// the tombstone. A fill that began after expiry has therefore never read that value, and needs no
// tombstone for it.
func (l *losses) mayMissDelete(offset int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return offset < l.keptFrom && l.history.FillBegan.Before(l.expiry)
}

// add records the description of a loss, and reports whether it has kept it. It keeps only the
// first loss that --accept-loss covers, and the first one that it does not cover.
func (l *losses) add(loss string, accepted bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := &l.history.Loss
	if accepted {
		first = &l.accepted
	}

	if *first != "" {
		return false
	}
	*first = loss
	return true
}

// describe returns the loss for the status, or "". flag is the option that accepts it.
func (l *losses) describe(flag string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.history.Loss == "" {
		return l.accepted
	}
	return l.history.Loss + "; a start with " + flag + " ends this warning"
}

// resumeAt continues at the cursor that a destination has returned. first is the position of the
// partition's earliest record, and end is its high watermark.
func (p *partition) resumeAt(cursor, first record.Position, end int64) {
	before := p.progress().cursor
	p.moveTo(cursor)

	switch {
	case isEmpty(cursor, first):
		p.beginFill(first.Offset, end)
	// The cursor has gone back, so the destination was restored from a backup, which may be older
	// than the fill.
	case cursor.Offset < before.Offset:
		p.losses.setFill(time.Time{}, 0)
	}
}

// beginFill starts the delivery to an empty destination. The partition has the offsets from start
// to end. If start is not 0, the earlier records were deleted. The partition then halts if the
// destination needs all keys and the loss is not accepted. Otherwise the loss is only reported.
func (p *partition) beginFill(start, end int64) {
	r := p.reader
	accepted := p.losses.forget(start, start > 0 && p.mayLose(start-1))
	if r.Keyed {
		p.losses.setFill(time.Now(), end)
	}
	if start == 0 {
		return
	}

	loss := fmt.Sprintf("the destination starts at offset %d, because the earlier records were deleted", start)
	if accepted || !r.NeedsAllKeys {
		p.reportLoss(loss, accepted)
		return
	}
	r.haltPartition(p.number, fmt.Errorf("%s; the table would lack the keys that have not changed since; "+
		"restore a backup, or restart with %s and set cleanup.policy=compact", loss, p.granted().next))
}

// noteCompacted is called when the consumer finds that compaction has removed records, at offset or
// after it. That is always a loss for a destination that needs every record. For a keyed one, it is
// a loss only if a tombstone may be among those records.
func (p *partition) noteCompacted(offset int64) {
	var loss string
	switch {
	case !p.reader.Keyed:
		loss = fmt.Sprintf("compaction has removed records from offset %d on before they were read", offset)
	case p.losses.mayMissDelete(offset):
		loss = missedDeletes(offset)
	default:
		return
	}
	p.reportLoss(loss, p.mayLose(offset))
}

func missedDeletes(offset int64) string {
	return fmt.Sprintf("compaction has removed unread records from offset %d on that are older than "+
		"delete.retention.ms, so deleted rows may remain; empty the destination and fill it again", offset)
}

// checkMovedKeys reports a loss if an old value in records has a key that belongs to another
// partition today, as after the topic has grown. A tombstone for that key went to the other
// partition, so compaction has not removed the value here. If the tombstone has expired since, the
// destination gets a row that was deleted. Only values older than the tombstone retention count.
func (p *partition) checkMovedKeys(records []record.Record) {
	r := p.reader
	if !r.Keyed || r.keepsTombstones.Load() {
		return
	}

	keptFrom := p.losses.tombstonesKeptFrom()
	for i := 0; i < len(records) && records[i].Offset < keptFrom; i++ {
		old := &records[i]
		home, known := r.sink.PartitionOf(old.Key, r.width)
		if known && home != p.number && old.Value != nil {
			p.reportLoss(fmt.Sprintf("the key at offset %d has moved to partition %d, where its delete may have "+
				"expired, so deleted rows may be back; restore a backup, or delete those rows", old.Offset, home),
				p.mayLose(old.Offset))
			return
		}
	}
}

// reportLoss logs the first loss of the partition, and keeps it for the status.
func (p *partition) reportLoss(loss string, accepted bool) {
	if p.losses.add(loss, accepted) {
		r := p.reader
		r.logger.Warn(r.Key+" may lack records", "topic", r.sink.Topic, "partition", p.number, "because", loss)
	}
}

// lossWarnings returns the warnings about records that the topic has lost or can lose.
func (r *reader) lossWarnings() (warnings []string) {
	if r.compacted.Load() {
		warnings = append(warnings, "sink "+r.sink.Name+": "+r.compactionWarning())
	}

	var lacking []string
	for _, p := range r.partitions {
		if loss := p.losses.describe(p.granted().next); loss != "" {
			lacking = append(lacking, fmt.Sprintf("sink %s: %s may lack records of %s-%d: %v",
				r.sink.Name, r.Key, r.sink.Topic, p.number, loss))
		}
	}
	if len(lacking) > 1 {
		return append(warnings, fmt.Sprintf("%s (one of %d partitions)", lacking[0], len(lacking)))
	}
	return append(warnings, lacking...)
}
