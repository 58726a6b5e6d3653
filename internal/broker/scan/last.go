package scan

import (
	"cmp"
	"context"
	"slices"
)

// MaxLast limits the records that Last finds. It needs 16 bytes for each in each partition.
const MaxLast = 10_000

// stamp is the offset and the timestamp of a record.
type stamp struct{ offset, millis int64 }

// Last returns, for each partition, the tail of its span, such that the tails together hold the
// last n committed records. Within a partition the offsets decide which records are last, and
// between partitions the timestamps do.
func (c *Client) Last(ctx context.Context, t *Topic, spans []Span, n int) ([]Span, error) {
	found, err := c.lastOfEach(ctx, t, spans, n)
	if err != nil {
		return nil, err
	}
	last := make([]Span, len(spans))
	for p, s := range spans {
		last[p] = Span{s.To, s.To}
	}
	for range n {
		// Extend the tail of the partition whose last record not yet taken has the latest
		// timestamp.
		newest := -1
		for p, stamps := range found {
			if len(stamps) > 0 && (newest < 0 || stamps[0].millis > found[newest][0].millis) {
				newest = p
			}
		}
		if newest < 0 {
			break
		}
		last[newest].From, found[newest] = found[newest][0].offset, found[newest][1:]
	}
	return last, nil
}

// Tails returns, for each partition of t, the span that holds its last n committed records.
func (c *Client) Tails(ctx context.Context, t *Topic, n int) ([]Span, error) {
	found, err := c.lastOfEach(ctx, t, t.Spans, n)
	if err != nil {
		return nil, err
	}
	tails := make([]Span, len(found))
	for p, stamps := range found {
		if len(stamps) > 0 {
			tails[p] = Span{stamps[len(stamps)-1].offset, t.Spans[p].To}
		}
	}
	return tails, nil
}

// lastOfEach returns the last n records of each partition, the highest offset first. The last n
// offsets may hold fewer records, because of transaction markers, aborted records and compaction.
// So it reads backwards in growing steps until it has enough.
func (c *Client) lastOfEach(ctx context.Context, t *Topic, spans []Span, n int) ([][]stamp, error) {
	found, unread := make([][]stamp, len(spans)), slices.Clone(spans)
	trim := func(p int) {
		slices.SortFunc(found[p], func(a, b stamp) int { return cmp.Compare(b.offset, a.offset) })
		found[p] = found[p][:min(n, len(found[p]))]
	}
	for size := int64(n) + 1; ; size = min(4*size, 1<<40) {
		step, more := make([]Span, len(spans)), false
		for p, s := range unread {
			trim(p)
			if len(found[p]) < n && s.From < s.To {
				step[p], more = Span{max(s.From, s.To-size), s.To}, true
				unread[p].To = step[p].From
			}
		}
		if !more {
			return found, nil
		}
		err := c.Each(ctx, t, step, func(r *Record) error {
			p := int(r.Partition)
			found[p] = append(found[p], stamp{r.Offset, r.Timestamp.UnixMilli()})
			if len(found[p]) > 2*n {
				trim(p)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
}
