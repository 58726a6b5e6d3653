package dlq

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/topology"
)

const (
	// recentLetters is the number of records that Recent reads from each topic.
	recentLetters = 20
	// excerptBytes is the most that it returns of a key or a value.
	excerptBytes = 1024
)

// Recent implements admin.DeadLetterReader. It reads the topics, so every instance of a job shows
// the same committed dead letters, also after a restart. It is connected only while it reads.
type Recent struct {
	options kafka.Options
	graph   *topology.Graph
	// turn lets one call read at a time, which bounds connections and memory.
	turn chan struct{}
}

// NewRecent returns the reader of a pipeline's dead-letter and late topics.
func NewRecent(o kafka.Options, g *topology.Graph) *Recent {
	return &Recent{options: o, graph: g, turn: make(chan struct{}, 1)}
}

// Latest returns the job's dead letters among the last records of each topic, newest first.
func (r *Recent) Latest(ctx context.Context) ([]admin.DeadLetter, error) {
	topics := Topics(r.graph)
	if len(topics) == 0 {
		return nil, nil
	}
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return nil, fmt.Errorf("another request is still reading the dead letters: %w", ctx.Err())
	}
	client, err := scan.Open(ctx, r.options)
	if err != nil {
		return nil, fmt.Errorf("cannot read dead letters: %w", err)
	}
	defer client.Close()
	var all []admin.DeadLetter
	for _, topic := range topics {
		letters, err := r.read(ctx, client, topic)
		if err != nil {
			return nil, fmt.Errorf("cannot read the dead letters in %s: %w", topic, err)
		}
		all = append(all, letters...)
	}
	slices.Reverse(all) // for equal timestamps, the higher offset is newer
	slices.SortStableFunc(all, func(a, b admin.DeadLetter) int { return b.Timestamp.Compare(a.Timestamp) })
	return all, nil
}

func (r *Recent) read(ctx context.Context, client *scan.Client, topic string) (letters []admin.DeadLetter, err error) {
	t, err := client.Describe(ctx, topic)
	if err != nil {
		return nil, err
	}
	spans, err := client.Last(ctx, t, t.Spans, recentLetters)
	if err != nil {
		return nil, err
	}
	err = client.Each(ctx, t, spans, func(record *scan.Record) error {
		if l, ok := parseLetter(t, record); ok && cmp.Or(l.job, r.graph.Job) == r.graph.Job {
			letters = append(letters, l.summary())
		}
		return nil
	})
	return letters, err
}

func (l *letter) summary() admin.DeadLetter {
	d := admin.DeadLetter{
		Position: l.at.String(), Timestamp: l.timestamp, Operator: l.step, Error: l.message,
		Key: excerptOf(l.record.Key), Value: excerptOf(l.record.Value),
	}
	if year := d.Timestamp.Year(); year < 1 || year > 9999 { // JSON has no such time
		d.Timestamp = time.Time{}
	}
	if l.origin.Topic != "" {
		d.Origin = l.origin.String()
	}
	return d
}

// excerptOf never cuts a character of a text.
func excerptOf(data []byte) *admin.Excerpt {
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
