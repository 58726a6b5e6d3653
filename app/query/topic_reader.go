package query

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/app/tail"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/sqlcolumns"
	"github.com/weirstream/weir/sql/tabledef"
)

// partitionCheck is the time between two looks for added partitions.
const partitionCheck = 10 * time.Second

// topicReader delivers the committed records of a topic.
type topicReader struct {
	*topic
	table *tabledef.Table
	// follow is true if the reader waits for new records, instead of stopping at the ends of spans.
	follow bool
	// spans has, for each partition, the range of offsets to read that existed when the query began.
	spans      []scan.Span
	partitions []*inbox
	// keys and values are nil for a format without schemas.
	keys, values *tail.Decoder
	// checked is the time of the last look for added partitions.
	checked time.Time
	// startsLater is true if the topic has records before the start of the query.
	startsLater bool
}

// newTopicReader returns the reader of a table's topic. follow is true unless the query stops at the
// current end of its topics (the option Final). A table with a bound ('scan.bounded.mode') ends there
// even so. The start at the latest offset applies only with follow, since the query would otherwise
// read nothing.
func newTopicReader(ctx context.Context, t *topic, table *tabledef.Table, follow bool) (reader, error) {
	r := &topicReader{topic: t, table: table, follow: follow && table.Until == "", checked: time.Now()}
	if err := r.openDecoders(ctx); err != nil {
		return nil, err
	}
	if err := r.findSpans(ctx); err != nil {
		return nil, err
	}

	for p, s := range r.spans {
		if follow && table.SourceKey("start") == "latest" {
			s.From = s.To
		}
		r.startsLater = r.startsLater || s.From > t.Spans[p].From
		ended := !r.follow && s.From >= s.To
		r.partitions = append(r.partitions, &inbox{polled: s.From, next: s.From, end: s.To, ended: ended})
	}
	return r, nil
}

// openDecoders sets r.values and r.keys if the table reads them with a schema.
func (r *topicReader) openDecoders(ctx context.Context) error {
	values, err := r.schemaFor(ctx, r.table)
	if err != nil {
		return err
	}
	if values != nil {
		r.values = tail.NewSchemaDecoder(r.cluster.Schemas, values)
	}

	switch {
	case r.table.AvroEvents: // a connector has its own converter for keys, so each key tells its format
		r.keys, err = tail.NewDecoder(ctx, r.cluster.Schemas, serde.Options{Topic: r.Name, Key: true})
		return err
	case r.table.PlainAvroKey:
		r.keys, err = tail.NewDecoder(ctx, r.cluster.Schemas, sqlcolumns.KeyOptions(r.Name, r.table, r.dir))
		return err
	case len(connector.ReadAs(r.table.KeyFormat, r.table.KeyColumns())) > 0:
		keys, err := r.loadSchema(ctx, sqlcolumns.KeyOptions(r.Name, r.table, r.dir))
		if err == nil {
			r.keys = tail.NewSchemaDecoder(r.cluster.Schemas, keys)
		}
		return err
	case r.table.KeyFormat != connector.Avro:
		return nil
	case r.cluster.Schemas == nil:
		return errNoRegistry
	}
	r.keys, err = tail.NewDecoder(ctx, r.cluster.Schemas, serde.Options{Topic: r.Name, Format: serde.Avro, Key: true})
	return err
}

// findSpans sets r.spans, within the times at which the table starts and ends. A start or an end
// that is no time, such as "latest", does not parse and leaves the spans alone.
func (r *topicReader) findSpans(ctx context.Context) (err error) {
	r.spans = slices.Clone(r.Spans)
	if since, invalid := time.Parse(time.RFC3339Nano, r.table.SourceKey("start")); invalid == nil {
		if r.spans, err = r.cluster.Client.Since(ctx, r.Topic, since); err != nil {
			return err
		}
	}

	var later []scan.Span
	if until, invalid := time.Parse(time.RFC3339Nano, r.table.Until); invalid == nil {
		later, err = r.cluster.Client.Since(ctx, r.Topic, until)
	}
	for p, s := range later {
		r.spans[p].To = max(r.spans[p].From, min(s.From, s.To))
	}
	return err
}

func (r *topicReader) inboxes() []*inbox { return r.partitions }
func (*topicReader) close()              {}

// fill fetches once for the inboxes that need records (hungry), and queues the records. For a topic
// that is followed, it also notes whether the fetch has reached the end of each partition. The job
// needs that to find idle partitions: box.sight measures how long a partition was seen at its end.
func (r *topicReader) fill(ctx context.Context, now time.Time) error {
	wanted := make([]scan.Span, len(r.partitions))
	for p, box := range r.partitions {
		if box.hungry() && r.follow {
			wanted[p] = scan.Span{From: box.next, To: scan.Forever}
		} else if box.hungry() {
			wanted[p] = scan.Span{From: box.next, To: box.end}
		}
	}
	records, progress, err := r.cluster.Client.Poll(ctx, r.Topic, wanted)
	if err != nil {
		return err
	}
	for p, box := range r.partitions {
		switch got := progress[p]; {
		case !box.hungry():
		case !r.follow:
			box.next, box.ended = got.Next, got.Next >= box.end
		case got.AtEnd:
			box.next, box.end, box.atEnd = got.Next, got.Next, now
			box.sight.See(now)
		default:
			box.next, box.end, box.atEnd = got.Next, max(box.end, got.Stable), time.Time{}
			box.sight.Lose()
		}
	}
	if err := r.enqueue(ctx, records); err != nil {
		return err
	}
	return r.checkPartitions(ctx)
}

// enqueue decodes fetched records, and appends each to the inbox of its partition.
func (r *topicReader) enqueue(ctx context.Context, records []*scan.Record) error {
	for _, decoder := range []*tail.Decoder{r.keys, r.values} {
		if decoder == nil {
			continue
		}
		if err := decoder.Prepare(ctx, records); err != nil {
			return err
		}
	}
	for _, in := range records {
		// Format is empty for a table that is declared without options. Nothing says that a tombstone
		// deletes a row of such a table, so it is skipped.
		if in.Value == nil && r.table.Format == "" {
			continue
		}
		key, err := r.decode(r.keys, in, in.Key)
		if err != nil {
			return err
		}
		value, err := r.decode(r.values, in, in.Value)
		if err != nil {
			return err
		}
		out := record.Record{Key: key, Value: value, Offset: in.Offset, Timestamp: in.Timestamp.UnixMilli()}
		for _, h := range in.Headers {
			out.Headers = append(out.Headers, record.Header{Key: []byte(h.Key), Value: h.Value})
		}
		box := r.partitions[in.Partition]
		box.queue = append(box.queue, out)
	}
	return nil
}

// decode returns data, the key or the value of a record, as JSON. Without a decoder it stays as it is.
func (r *topicReader) decode(decoder *tail.Decoder, in *scan.Record, data []byte) ([]byte, error) {
	if decoder == nil {
		return data, nil
	}
	d := decoder.Decode(in)
	if d.Err == nil {
		return d.Bytes, nil
	}
	if policy := r.table.SourceKey("on_error"); policy != "" && policy != "fail" {
		// Pass invalid JSON on purpose, so that the job applies on_error and counts the record.
		return []byte{0}, nil
	}
	message := fmt.Sprintf("the record at %s fails: %v", r.place(in.Partition, in.Offset), d.Err)
	return nil, &RecordError{config.Fault{Place: r.table.Name, Message: message}, r.tailCommand(in.Partition, in.Offset)}
}

// checkPartitions ends a query that would miss the records of an added partition.
func (r *topicReader) checkPartitions(ctx context.Context) error {
	if !r.follow || time.Since(r.checked) < partitionCheck {
		return nil
	}
	r.checked = time.Now()
	_ = r.cluster.refresh(ctx, r.Name) // the next fetch reports a lasting error
	if meta, err := r.cluster.Client.Cluster.Topic(ctx, r.Name); err == nil && len(meta.Partitions) > len(r.partitions) {
		return fmt.Errorf("topic %s has new partitions; run the query again", r.Name)
	}
	return nil
}

func (r *topicReader) place(partition int32, offset int64) string {
	return fmt.Sprintf("offset %d of %s-%d", offset, r.Name, partition)
}

// share returns the fraction of the offsets in r.spans that the job has read, from 0 to 1.
func (r *topicReader) share() float64 {
	var left, all int64
	for p, s := range r.spans {
		left, all = left+max(s.To-r.partitions[p].polled, 0), all+s.To-s.From
	}
	return 1 - float64(left)/float64(max(all, 1))
}
