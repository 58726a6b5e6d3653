package deliver

import (
	"fmt"
	"sync"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/settings"
)

// losses decides whether a destination lacks records of one partition that Kafka has removed. Any
// goroutine may use it. The consumer reports retention that overtakes a stored cursor.
type losses struct {
	mu sync.Mutex
	// filled is when the destination had no record of the partition, or zero if that is unknown.
	filled time.Time
	// Tombstones that were written before expiry may be gone. They are below the offset keptFrom.
	expiry   time.Time
	keptFrom int64
	// found is the first loss, or nil.
	found error
}

// restart forgets the past of a destination that was emptied or restored.
func (l *losses) restart(filled time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.filled, l.found = filled, nil
}

func (l *losses) setExpiry(expiry time.Time, keptFrom int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expiry, l.keptFrom = expiry, keptFrom
}

// mayMissDelete reports whether a removed record at offset can be the tombstone of a written row.
// Kafka removes a value a whole delete.retention.ms before its tombstone, so a more recent fill
// has not read that value.
func (l *losses) mayMissDelete(offset int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return offset < l.keptFrom && l.filled.Before(l.expiry)
}

// add reports whether loss is the first one.
func (l *losses) add(loss error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.found != nil {
		return false
	}
	l.found = loss
	return true
}

func (l *losses) first() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.found
}

// resumeAt continues at the cursor that a destination has returned. first is the beginning of the
// partition.
func (p *partition) resumeAt(cursor, first record.Position) {
	before := p.progress().cursor
	p.moveTo(cursor)

	// Retention can also have caught up with a cursor, but such a cursor has a leader epoch.
	switch {
	case cursor.Offset == first.Offset && cursor.LeaderEpoch == first.LeaderEpoch:
		p.beginFill(first)
	case cursor.Offset < before.Offset && p.reader.keyed:
		p.losses.restart(time.Time{})
	}
}

// beginFill checks that an empty destination can get the whole partition.
func (p *partition) beginFill(first record.Position) {
	p.losses.restart(time.Now())
	if first.Offset == 0 {
		return
	}

	r := p.reader
	loss := fmt.Errorf("the destination starts at offset %d, because the earlier records were deleted", first.Offset)
	if !r.needsAllKeys || settings.AcceptsLoss(r.settings, first.Topic) {
		p.reportLoss(loss)
		return
	}
	r.haltPartition(p.number, fmt.Errorf("%w; the table would lack the keys that have not changed since; "+
		"restore a backup, or restart with --accept-loss=%s and set cleanup.policy=compact", loss, first.Topic))
}

// noteCompacted judges records that compaction has removed, at offset or after it.
func (p *partition) noteCompacted(offset int64) {
	switch {
	case p.losses.first() != nil:
	case !p.reader.keyed:
		p.reportLoss(fmt.Errorf("compaction has removed records from offset %d on before they were read", offset))
	case p.losses.mayMissDelete(offset):
		p.reportLoss(fmt.Errorf("compaction has removed unread records from offset %d on that are older than "+
			"delete.retention.ms, so deleted rows may remain; empty the destination and fill it again", offset))
	}
}

// reportLoss logs the first loss of the partition, and keeps it for the status.
func (p *partition) reportLoss(loss error) {
	if p.losses.add(loss) {
		r := p.reader
		r.logger.Warn(r.kind+" may lack records", "topic", r.sink.Topic, "partition", p.number, "because", loss)
	}
}

// lossWarnings returns the warnings about records that the topic has lost or can lose.
func (r *reader) lossWarnings() (warnings []string) {
	if r.compacted.Load() {
		warnings = append(warnings, "sink "+r.sink.Name+": "+r.compactionWarning())
	}

	var lacking []string
	for _, p := range r.partitions {
		if loss := p.losses.first(); loss != nil {
			lacking = append(lacking, fmt.Sprintf("sink %s: %s may lack records of %s-%d: %v",
				r.sink.Name, r.kind, r.sink.Topic, p.number, loss))
		}
	}
	if len(lacking) > 1 {
		return append(warnings, fmt.Sprintf("%s (one of %d partitions)", lacking[0], len(lacking)))
	}
	return append(warnings, lacking...)
}
