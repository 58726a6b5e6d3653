// Package recent reads the last committed records of a job's topics for the web page. It reads them
// from Kafka, so every instance shows the same records, also after a restart.
package recent

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
)

const (
	// records is the number of records that are read from each topic.
	records = 20
	// excerptBytes is the most that is shown of a key or a value.
	excerptBytes = 1024
)

// Reader reads the ends of topics. It is connected only while it reads.
type Reader struct {
	options kafka.Options
	// turn lets one call read at a time, which bounds connections and memory.
	turn chan struct{}
}

// NewReader returns a reader for the given brokers.
func NewReader(o kafka.Options) *Reader { return &Reader{options: o, turn: make(chan struct{}, 1)} }

// Each visits the last committed records of each topic, newest first.
func (r *Reader) Each(ctx context.Context, topics []string, visit func(*scan.Topic, *scan.Record) error) error {
	if len(topics) == 0 {
		return nil
	}
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return fmt.Errorf("another request is still reading: %w", ctx.Err())
	}
	client, err := scan.Open(ctx, r.options)
	if err != nil {
		return err
	}
	defer client.Close()
	ends := make([][]entry, len(topics))
	for i, topic := range topics {
		if ends[i], err = readEnd(ctx, client, topic); err != nil {
			return fmt.Errorf("topic %s: %w", topic, err)
		}
	}
	for _, e := range newestFirst(ends, len(topics)*records) {
		if err := visit(e.topic, e.record); err != nil {
			return fmt.Errorf("topic %s: %w", e.topic.Name, err)
		}
	}
	return nil
}

// readEnd returns the last committed records of a topic, newest first.
func readEnd(ctx context.Context, client *scan.Client, topic string) ([]entry, error) {
	t, err := client.Describe(ctx, topic)
	if err != nil {
		return nil, err
	}
	partitions, err := lastEntries(ctx, client, t)
	if err != nil {
		return nil, err
	}
	chosen, spans := newestFirst(partitions, records), make([]scan.Span, len(t.Spans))
	for _, e := range chosen {
		spans[e.partition] = scan.Span{From: e.offset, To: t.Spans[e.partition].To}
	}
	err = client.Each(ctx, t, spans, func(r *scan.Record) error {
		for i, e := range chosen {
			if e.partition == r.Partition && e.offset == r.Offset {
				chosen[i].record = r
			}
		}
		return nil
	})
	// Retention or compaction may have deleted a record since it was chosen.
	return slices.DeleteFunc(chosen, func(e entry) bool { return e.record == nil }), err
}

// Timestamp returns t, or the zero time if JSON cannot hold t.
func Timestamp(t time.Time) time.Time {
	if year := t.Year(); year < 1 || year > 9999 {
		return time.Time{}
	}
	return t
}

// Excerpt returns the beginning of a key or a value. It never cuts a character of a text.
func Excerpt(data []byte) *admin.Excerpt {
	if data == nil {
		return nil
	}
	end := min(len(data), excerptBytes)
	e := &admin.Excerpt{Bytes: len(data), Truncated: end < len(data), Base64: !utf8.Valid(data)}
	if e.Base64 {
		e.Text = base64.StdEncoding.EncodeToString(data[:end])
		return e
	}
	for e.Truncated && !utf8.RuneStart(data[end]) {
		end--
	}
	e.Text = string(data[:end])
	return e
}
