package correct

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
)

// One goroutine of each subtask reads the output topic back, and passes its records to the subtask
// in chunks. A span is a range of offsets; spans.go has the order in which they are read.

// A subtask compares up to chunkRecords records in one step. It has up to queuedChunks chunks waiting.
const chunkRecords, queuedChunks = 1024, 2

// chunk is a run of records from one span.
type chunk struct {
	partition *partition
	records   []record.Record
	// foreign is true if the records are from other producers.
	foreign bool
	// next is the offset at which the span continues.
	next int64
	// gaps tells where Kafka had removed records. A gap may hide the last record of a key, so it can
	// cause the second reading of step 3. Only the first chunk of a fetch has it, for the whole fetch.
	gaps scan.Gaps
	// denied is true if the partition cannot be read. The repair then goes on without the rest of its
	// records.
	denied bool
	// uncleaned is an offset that the log cleaner had not reached, or 0. Only the last chunk of a
	// fetch has it.
	uncleaned int64
}

// Fetched holds the records that one fetch has read from the start of a span.
type Fetched struct {
	Records []*scan.Record
	// Next is the offset at which the span continues.
	Next int64
	Gaps scan.Gaps
	// Denied is true if the topic cannot be read.
	Denied bool
	// Uncleaned is an offset that the log cleaner had not reached when the span ended, or 0.
	Uncleaned int64
}

// Fetch reads the first committed records of a span. Several goroutines may call it.
type Fetch func(ctx context.Context, t *scan.Topic, partition int32, s scan.Span) (Fetched, error)

// readPatience is how long a failing read is repeated. An open transaction can block the read, so it
// exceeds Kafka's default transaction.max.timeout.ms of 15 minutes.
const readPatience = 20 * time.Minute

// FetchWith returns a Fetch that makes one request at a time. That Fetch fails only when its context
// ends. If the topic cannot be read, it sets Fetched.Denied instead, because an error would stop the
// job's live results too.
//
// lags has the compaction lag of each topic, which tells how far the log cleaner can have come.
func FetchWith(client *scan.Client, lags Lags, log *slog.Logger) Fetch {
	turn := make(chan struct{}, 1) // unlike a mutex, it lets a context end the wait
	return func(ctx context.Context, t *scan.Topic, partition int32, s scan.Span) (Fetched, error) {
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
		case <-ctx.Done():
			return Fetched{}, context.Cause(ctx)
		}

		cursor := client.Cursor(t, scan.Only(partition, s))
		began, pause := time.Now(), backoff.Delay{Min: time.Second, Max: time.Minute}
		for {
			records, err := cursor.Next(ctx)
			if err == nil || ctx.Err() != nil {
				// Some brokers leave offsets unused. RuleOut forgets the gaps that the log cleaner
				// cannot have reached, so that they are not taken for removed records.
				if cursor.MayHaveUnused(partition) {
					lags.of(ctx, t.Name).RuleOut(ctx, cursor)
				}
				got := Fetched{Records: records, Next: min(cursor.Position(partition), s.To), Gaps: cursor.Gaps(partition)}
				if got.Next == s.To {
					got.Uncleaned = lags.firstUncleaned(ctx, kafka.TopicPartition{Topic: t.Name, Partition: partition})
				}
				return got, err
			}

			log.Warn("cannot read an output topic to correct it", "partition", partition, "error", err)
			if scan.IsDenied(err) || time.Since(began) > readPatience {
				return Fetched{Next: s.To, Denied: true}, nil
			}
			if err := pause.Sleep(ctx); err != nil {
				return Fetched{}, err
			}
		}
	}
}

// Read fetches the records that the subtask has yet to compare. It runs in a goroutine of its own.
func (c *Corrector) Read(ctx context.Context, fetch Fetch) error {
	for i, p := range c.partitions {
		left := &c.unread[i]
		for left.length() > 0 {
			got, err := fetch(ctx, &scan.Topic{Name: p.topic.Topic, ID: p.topic.TopicID}, int32(p.group), *left.current())
			if err == nil {
				err = c.divide(ctx, p, got)
			}
			if err != nil {
				return inTopic(p.topic.Topic, err)
			}

			left.advance(got.Next, got.Gaps)
			if got.Denied {
				left.abandon()
			}
		}
	}
	return nil
}

// divide passes a fetch to the subtask in chunks. A chunk ends when it is full, and wherever the
// job's own records and foreign ones alternate. A fetch without records still gives one chunk,
// which advances the subtask's position. With OwnsAll, the user has declared that no record is
// foreign.
func (c *Corrector) divide(ctx context.Context, p *partition, got Fetched) error {
	open := &chunk{partition: p, gaps: got.Gaps, denied: got.Denied}
	producer, isForeign := int64(0), false
	for i, r := range got.Records {
		if i == 0 || r.ProducerID != producer {
			producer = r.ProducerID
			isForeign = !p.topic.OwnsAll && !slices.Contains(c.opts.Producers, producer)
		}
		if i > 0 && (len(open.records) == chunkRecords || isForeign != open.foreign) {
			if err := c.send(ctx, open, r.Offset); err != nil {
				return err
			}
			open = &chunk{partition: p}
		}

		open.foreign = isForeign
		open.records = append(open.records, convert(r, p.group))
	}
	open.uncleaned = got.Uncleaned
	return c.send(ctx, open, got.Next)
}

// send queues a chunk for the subtask, and wakes it. next is the offset at which the span
// continues.
func (c *Corrector) send(ctx context.Context, full *chunk, next int64) error {
	c.recode(ctx, full.partition.topic, full.records)
	full.next = next
	select {
	case c.chunks <- full:
		c.opts.Wake()
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// registryPatience is how long Read waits for a schema. It then compares only bytes.
const registryPatience = time.Minute

// recode converts the values that were written with another schema to the bytes that the sink would
// write now. Otherwise a row with the same content would count as different, and be written again.
func (c *Corrector) recode(ctx context.Context, t *topic, records []record.Record) {
	if t.recoder == nil {
		return
	}

	limited, cancel := context.WithTimeout(ctx, registryPatience)
	defer cancel()
	if err := t.recoder.Recode(limited, records); err != nil && ctx.Err() == nil {
		c.opts.Logger.Warn("cannot read a schema from the registry, so the repair also rewrites "+
			"the rows that differ only in their schema", "topic", t.Topic, "error", err)
		t.recoder = nil
	}
}

func convert(r *scan.Record, group record.KeyGroup) record.Record {
	out := record.Record{Key: r.Key, Value: r.Value, Timestamp: r.Timestamp.UnixMilli(), Offset: r.Offset, Group: group}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, record.Header{Key: []byte(h.Key), Value: h.Value})
	}
	return out
}
