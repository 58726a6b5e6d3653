package sqlsink

import (
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/report/redact"
)

// conflict describes the oldest lasting conflict with advice for the administrator, or returns nil. A
// cycle comes first. With a table of rejects, any other change gets twice the time, because it
// normally goes there soon after its conflict has become lasting.
func (w *writer) conflict(stored offsets) *destination.Conflict {
	p, patience := &w.parking, w.sink.lastingAfter
	k, found := p.keys.oldestOf(func(k parkedKey) bool { return p.inCycle[k.row] })
	if found && time.Since(k.since) >= patience {
		cause := fmt.Errorf("%w; other keys are still written; %w", p.cycles.report, k.cause)
		return &destination.Conflict{Offset: k.newest().Offset, Since: k.since, Cause: cause}
	}

	if w.sink.target.HasRejects() {
		patience *= 2
	}
	k, found = p.keys.oldest()
	if !found || time.Since(k.since) < patience {
		return nil
	}
	advice := "to end the conflict, correct the rows in the job's input"
	if topic := p.expiry.awaited[k.row]; topic != "" {
		advice = notRejectedFor(topic)
	} else if errors.Is(k.cause, errCascade) { // the cause has the remedy
		advice = "the delete is tried again until it succeeds"
	} else if p.cycles.guess != "" {
		advice += "; " + p.cycles.guess
	}
	// The quotes keep redact.Error from finding a short key among the other words.
	key := redact.Wrap(errors.New(`"` + shorten(string(k.newest().Key)) + `"`))
	offset := k.newest().Offset
	cause := fmt.Errorf("key %w at offset %d is parked until a later change ends its conflict: %w; parked keys in this "+
		"partition: %d; other keys are still written; %s", key, offset, k.cause, len(p.keys.byRow), advice)
	return &destination.Conflict{Offset: offset, Since: k.since, Cause: stored.withSteps(cause, w.stored, offset)}
}

// withSteps adds advice to the error for a record that the database has refused. Until an
// administrator acts, such a record either blocks its partition or stays parked. The advice is to
// remove the cause, or to skip the record with an UPDATE of weir_offsets, which the message spells
// out. offset is that of the record, and stored is the cursor of its partition.
//
// A partition with parked changes has extra rows in weir_offsets, under topic names with a suffix:
// one for each parked change, and one for how far the writer has read (see parked_store.go). The
// UPDATE must then change one of those.
func (o offsets) withSteps(refusal error, stored cursor, offset int64) error {
	d := o.conn.dialect()
	topic, before := o.topic, stored.taken
	switch {
	case stored.parks && offset < stored.taken: // the record is a parked change
		topic, before = topic+parkedSuffix+nameOfParked(offset), offset
	case stored.parks:
		topic += parkedSuffix
	}
	skip := fmt.Sprintf("UPDATE %s SET next_offset = %d WHERE table_name = %s AND topic = %s AND %s = %d "+
		"AND next_offset = %d", o.shownName(), offset+1, o.literal(o.of.Table), o.literal(topic),
		d.quote("partition"), stored.Partition, before)

	keep := "change the table, or " + d.setRejects() + " and restart"
	if errors.Is(refusal, errTooLarge) { // the table of rejects has the same limit
		keep = "raise max_allowed_packet and restart the job"
	}
	return fmt.Errorf("%w; to skip the record, run: %s; to keep it, %s; an edited query affects only later records",
		refusal, skip, keep)
}

// setRejects is the advice to give the sink a table of rejects.
func (d *dialect) setRejects() string {
	return fmt.Sprintf("set %s.rejects ('weir.%[1]s.rejects' in SQL)", d.section)
}
