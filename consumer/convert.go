package consumer

import (
	"errors"
	"slices"
	"unsafe"

	"github.com/weirstream/weir/internal/base/reuse"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// This file takes the data of one partition from a fetch response to the subtask, in two steps. The
// fetcher verifies and decompresses the record batches, and queues them (convert). The subtask
// decodes the records when it polls (read).

const (
	// fetchOverhead is the memory of a fetch without records, such as one that only skips aborted
	// data. encodedOverhead is the memory added by each record batch.
	fetchOverhead   = int(unsafe.Sizeof(fetched{})) + 64
	encodedOverhead = int(unsafe.Sizeof(encoded{}) + unsafe.Sizeof(wire.Batch{}))
)

// fetched is the data of one partition from one response. Its record batches are verified and
// decompressed, but records are decoded only when the subtask polls. Decoded records would take
// twice the memory, mostly in pointers that the garbage collector must scan.
type fetched struct {
	partition *partition
	batches   []encoded
	// from is the offset that was asked for, and advances as records are decoded. next is the
	// offset after all that was fetched. epoch is the leader epoch of the last record batch.
	from, next int64
	epoch      int32
	// fromEpoch is the leader epoch of the record before from.
	fromEpoch int32
	// proven has the Kafka timestamps that agree with the time of the fetch; see dating.go.
	proven period
	// rewound is how often the partition had been rewound at the time of the fetch.
	rewound int
	// bytes is the memory that the fetch retains. views is true if any record refers to the
	// response's buffer, which is then retained whole.
	bytes int64
	views bool
	// memory lists the buffers of the records, which Lane.free returns to the pool of package
	// reuse. If split has left a part of the response compressed for later (partition.rest), the
	// response is still in use. It is then not listed, and is left to the garbage collector.
	memory [][]byte
}

// encoded is a record batch with records that are not decoded yet.
type encoded struct {
	batch   *wire.Batch
	records wire.Records
}

// convert queues the fetched data in the lane and advances the partition's offset. It reports
// whether the response made progress. On error, the batches before the damaged one are still
// queued.
func (p *partition) convert(r *wire.Fetched, d *wire.Decompressor) (moved bool, err error) {
	p.filter.Reset(r.Aborted)
	f, err := p.split(r.Records, d)
	switch {
	case p.rest != nil: // rest still refers to the response
	case f.views:
		f.memory = append(f.memory, r.Records)
	default:
		reuse.GiveBack(r.Records)
	}
	if moved = p.next != f.from; moved {
		p.push(f)
	}
	return moved || p.rest != nil, err
}

// resume queues the record batches that split has left compressed in p.rest for lack of room.
func (p *partition) resume(d *wire.Decompressor) error {
	f, err := p.split(p.rest, d)
	if p.next != f.from {
		p.push(f)
	}
	return err
}

// split parses the record batches that a response has for p. Decompression can expand them a
// hundredfold, so once the lane is over its limit, the remaining batches stay compressed in p.rest.
// split returns the batches that are to be delivered, and advances p.next past all batches that it
// has handled, including aborted ones and transaction markers.
func (p *partition) split(all []byte, d *wire.Decompressor) (f *fetched, err error) {
	p.rest, f = nil, &fetched{partition: p, from: p.next, fromEpoch: p.epoch, proven: p.provenPeriod()}
	for data := all; len(data) > 0 && !p.bound.excludes(p.next); {
		b, before := new(wire.Batch), data
		if *b, data, err = wire.Next(data); err != nil {
			break
		}
		p.largestBatch = max(p.largestBatch, len(before)-len(data))
		// waits is true if b may be left in p.rest. It is false for the first batch of a retry
		// after a decoding error (undecodable counts those). Only the handling of a response
		// reports such an error. If the batch failed in resume again, it would just be fetched once
		// more.
		waits := f.bytes > 0 || p.undecodable == 0
		if b.Compressed() && waits && p.lane.bytes.Load()+f.bytes > p.lane.limit {
			p.rest = before
			break
		}
		accepted := p.filter.Accept(b)
		if err = p.checkGap(b, accepted); err != nil {
			break
		}
		if accepted {
			if err = f.add(b, d); err != nil {
				break
			}
		}
		p.next, p.epoch = max(p.next, p.bound.limit(b.LastOffset+1)), b.LeaderEpoch
	}
	if errors.Is(err, wire.ErrCut) {
		err = nil // the rest comes with the next fetch
	}
	if f.views {
		f.bytes += int64(len(all))
	}
	return f, err
}

// add decompresses a record batch if necessary, appends it to f, and counts the memory that it
// retains.
func (f *fetched) add(b *wire.Batch, d *wire.Decompressor) error {
	records, err := b.Records(d)
	if err == nil {
		f.batches = append(f.batches, encoded{b, records})
		f.bytes += int64(encodedOverhead)
	}
	if b.Compressed() {
		f.bytes += int64(records.Bytes())
		f.memory = append(f.memory, records.Unread())
	} else {
		f.views = true
	}
	return err
}

// push queues f in the lane. f covers everything up to the partition's current offset.
func (p *partition) push(f *fetched) {
	f.next, f.epoch, f.rewound = p.next, p.epoch, p.flow.rewound
	p.progress.unpolled.Add(1)
	f.bytes += int64(fetchOverhead)
	p.stats.fetched.Store(p.next)
	p.lane.push(f)
}

// read fills out with the next records, and reports whether more are left. After a decoding error,
// out holds the records that precede the damage.
func (f *fetched) read(out *record.Batch) (more bool, err error) {
	p := f.partition
	out.At = p.at
	for len(f.batches) > 0 && !p.lane.isFull(out) && err == nil {
		err = f.readSome(out)
	}
	out.Records = p.dropOmitted(p.dropSkipped(out.Records))
	p.date(out.Records, f.proven)
	if more = len(f.batches) > 0; !more {
		out.Next, out.LeaderEpoch = f.next, f.epoch
	}
	p.stats.records.Add(int64(len(out.Records)))
	p.stats.polled.Store(max(out.Next, f.from))
	return more, err
}

// isFull reports whether b is large enough to be handed on. That is so at the limit of records. A
// batch of large records is full sooner, so that it stays in the processor's cache; see wideRecord.
func (l *Lane) isFull(b *record.Batch) bool {
	return len(b.Records) >= l.batchLimit() || b.Bytes >= max(wideBatch, wideRecord*len(b.Records))
}

// readSome decodes records of the first record batch into out, as many as there is room for. It
// leaves out those before f.from and those beyond the partition's bound, and advances f.from. After
// an error, out has only the records that it had before.
func (f *fetched) readSome(out *record.Batch) (err error) {
	b, rs, had := f.batches[0].batch, &f.batches[0].records, len(out.Records)
	template := record.Record{Partition: f.partition.at.Partition, Source: f.partition.at.Source, Group: record.NoGroup}
	bytes, headers := rs.Bytes(), rs.Headers
	if out.Records, err = rs.Append(out.Records, template, f.partition.lane.batchLimit()-had); err != nil {
		clear(out.Records[had:])
		out.Records = out.Records[:had]
		return err
	}
	bytes -= rs.Bytes()
	f.partition.stats.bytes.Add(int64(bytes))
	out.Bytes += bytes + record.Overhead(len(out.Records)-had, rs.Headers-headers)
	out.LeaderEpoch, f.fromEpoch = b.LeaderEpoch, b.LeaderEpoch
	f.dropRead(out, had)
	out.Records = f.partition.bound.trim(out.Records)
	if n := len(out.Records); n > had {
		f.partition.noteProducer(b, out.Records[had].Offset)
		f.from = out.Records[n-1].Offset + 1
	}
	if rs.Left() == 0 {
		f.from = max(f.from, f.partition.bound.limit(b.LastOffset+1))
		f.batches[0] = encoded{} // releases its headers
		f.batches = f.batches[1:]
	}
	out.Next = f.from
	return nil
}

// dropRead removes the records below the offset f.from from out.Records[at:]. They were delivered
// before: a broker returns a whole batch even if the fetch offset is inside it.
func (f *fetched) dropRead(out *record.Batch, at int) {
	first := at
	for first < len(out.Records) && out.Records[first].Offset < f.from {
		first++
	}
	if first > at {
		out.Records = slices.Delete(out.Records, at, first)
	}
}

// noteProducer calls Options.NewProducer if b has another producer ID or epoch than the records
// that were polled before. offset is that of the first record that is read from b. The reader of an
// output topic learns from this where a transaction begins.
func (p *partition) noteProducer(b *wire.Batch, offset int64) {
	notify := p.lane.consumer.opts.NewProducer
	producer := wire.Producer{ID: b.ProducerID, Epoch: b.ProducerEpoch}
	if notify != nil && producer != p.polledFrom {
		p.polledFrom = producer
		notify(p.lane.subtask, offset)
	}
}
