package txsink

import (
	"fmt"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/topiclimits"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// A topic refuses records that are too large, have no key, or have a timestamp out of range. The
// broker then fails a whole batch, which ends the attempt. So this file checks each record against
// the topic's known limits beforehand, and learns further limits from each refusal.

// screen checks one record against the limits of its topic. It reports whether the record must be
// sent in a batch of its own. That is so if it was in a refused batch whose bad record is not known
// yet: a refusal of the record alone identifies it. If the topic does not accept r, the error is a
// *record.RefusedError with index, the position of r in the caller's batch.
func (l *Lane) screen(limits *topiclimits.Limits, r *record.Record, index int) (alone bool, err error) {
	alone, refusal := limits.Check(r)
	// The upper bound of the record's size exceeds the limit, so its real size has to decide.
	if refusal == nil && wire.Bound(r)+wire.BatchOverhead > limits.BatchBytes(l.compressor.Codec != wire.None) {
		size, err := l.sizeAlone(r)
		if err != nil {
			return false, err
		}
		if size > limits.MaxBytes() {
			refusal = limits.SizeRefusal(size)
		}
	}
	if refusal == nil {
		return alone, nil
	}
	refusal.Index = index
	return false, refusal
}

// sizeAlone returns the size of a batch that holds only r. The topic's limit applies after
// compression, so the size has to be found out by trial.
func (l *Lane) sizeAlone(r *record.Record) (int, error) {
	trial := l.writer.slabs.take(wire.Bound(r) + wire.BatchOverhead)
	defer l.writer.slabs.give(trial)
	trial.Add(r)
	data, err := trial.Seal(wire.Anonymous(), &l.compressor)
	if err != nil {
		return 0, fmt.Errorf("compress a record batch: %w", err)
	}
	return len(data), nil
}

// warnEvery is the least time between two warnings about one output.
const warnEvery = time.Minute

// warnExpired warns if r is already older than the retention of its topic.
func (w *Writer) warnExpired(out *outputLimits, limits *topiclimits.Limits, r *record.Record) {
	last := out.warned.Load()
	if last != nil && time.Since(*last) < warnEvery {
		return
	}
	if text := limits.Expired(r.Timestamp); text != "" && out.warned.CompareAndSwap(last, new(time.Now())) {
		w.opts.Warn(text)
	}
}

// refusalReason classifies an error code with which a broker refuses the content of a batch.
func refusalReason(err error) (reason record.RefusalReason, ok bool) {
	switch {
	case hasCode(err, sarama.ErrMessageSizeTooLarge), hasCode(err, sarama.ErrMessageSetSizeTooLarge):
		return record.RefusedSize, true
	case hasCode(err, sarama.ErrInvalidTimestamp):
		return record.RefusedTimestamp, true
	}
	return record.RefusedInvalid, hasCode(err, sarama.ErrInvalidRecord)
}

// ending returns the error that ends the attempt after a fatal response to b. If the broker has
// refused the content of b, ending records that in WriterOptions.Limits, which outlives the
// attempt. If that has taught Limits something new, the next attempt can avoid the refusal.
func (w *Writer) ending(p *partition, b *batch, o outcome) error {
	reason, refused := refusalReason(o.err)
	if !refused || w.opts.Limits == nil {
		return explain(p, b, o.err)
	}
	learned := w.limits[p.output].topic.Learn(topiclimits.RefusedBatch{
		Records: recordsOf(b), Sent: len(b.data), Uncompressed: b.held, Compressed: w.opts.Codec != wire.None,
		Reason: reason, Messages: o.messages,
	})
	if !learned {
		return explain(p, b, o.err)
	}
	return fmt.Errorf(
		"partition %v refused a batch of %d records and %d bytes (%w); the job resumes from its last checkpoint, "+
			"and applies on_error to any record that the topic does not take", p.tp, b.records, len(b.data), o.err)
}

// recordsOf decodes a sealed batch. It returns nil if that fails.
func recordsOf(b *batch) []record.Record {
	sealed, _, err := wire.Next(b.data)
	if err != nil {
		return nil
	}
	unread, err := sealed.Records(&wire.Decompressor{Limit: b.held})
	if err != nil {
		return nil
	}
	records, err := unread.Append(nil, record.Record{}, b.records)
	if err != nil {
		return nil
	}
	return records
}
