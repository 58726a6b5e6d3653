// Package readback has what the destinations that append share in a comparison with their topics, for
// weir verify. Each stores its cursors together with its rows. So one state of a destination has a row
// for each record before those cursors, and the two are compared as multisets.
//
// The destination turns both its rows and the records into the same text, which a person can read.
package readback

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/multiset"
	"github.com/weirstream/weir/internal/report/printable"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/record"
)

const (
	// cursorPoll is the time between two reads of the cursors, while the delivery is behind.
	cursorPoll = time.Second
	// deliveryMargin is the time that a delivery may take, beyond two of its intervals.
	deliveryMargin = time.Minute
	// maxExampleBytes limits the text of a row in an example.
	maxExampleBytes = 300
)

// SinceAdvice follows a reason why old records were not compared.
const SinceAdvice = "; --since checks only a recent period"

// Comparison compares one destination. One goroutine uses it.
type Comparison struct {
	log     sqltable.WholeLog
	options sqltable.CompareOptions
	result  *verification.Output
	rows    *multiset.Comparison
	// Spans is the extent of the topic at the start.
	Spans []sqltable.Span
}

// Open starts a comparison that adds its differences to result. The caller closes it.
func Open(
	ctx context.Context, log sqltable.WholeLog, o sqltable.CompareOptions, result *verification.Output,
) (*Comparison, error) {
	spans, err := log.Spans(ctx)
	if err != nil {
		return nil, err
	}
	result.Appended = true
	describe := func(actual, expected []byte) verification.Example {
		return verification.Example{Actual: textOf(actual), Expected: textOf(expected)}
	}
	rows := multiset.New(multiset.Options{Dir: o.Dir, Describe: describe})
	return &Comparison{log: log, options: o, result: result, rows: rows, Spans: spans}, nil
}

func textOf(sample []byte) *string {
	if sample == nil {
		return nil
	}
	return new(printable.Text(clip.Middle(string(sample), maxExampleBytes)))
}

// Close removes the temporary files.
func (c *Comparison) Close() { c.rows.Close() }

// Since returns the offset at which the period of the comparison begins in a partition.
func (c *Comparison) Since(partition int32) int64 {
	if int(partition) >= len(c.options.Since) {
		return 0
	}
	return c.options.Since[partition]
}

// AwaitDelivery waits a while if the destination lacks a record that it should have by now. interval is
// the time between two of its commits. cursors returns the next offset of each partition.
func (c *Comparison) AwaitDelivery(
	ctx context.Context, interval time.Duration, cursors func(context.Context) ([]int64, error),
) error {
	for began := time.Now(); ; {
		next, err := cursors(ctx)
		if err != nil {
			return err
		}
		count, oldest, err := c.undelivered(ctx, next)
		if err != nil {
			return err
		}
		if count == 0 || oldest > began.Add(-2*interval-deliveryMargin).UnixMilli() {
			c.result.Changing, c.result.Compared = count, true
			return nil
		}
		if time.Since(began) >= c.options.Patience {
			c.result.Skip("it still lacks %d offsets of its topic; weir status shows whether the job delivers them", count)
			return nil
		}
		if err := sleep.For(ctx, cursorPoll); err != nil {
			return err
		}
	}
}

// undelivered counts the records after the cursors, and returns the timestamp of the oldest one. Beyond
// the first of a partition, it counts offsets.
func (c *Comparison) undelivered(ctx context.Context, cursors []int64) (count, oldest int64, _ error) {
	const readOffsets = 10_000
	oldest = record.EndOfTime
	for p, span := range c.Spans {
		if p < len(cursors) {
			span.From = max(span.From, cursors[p])
		}
		end := min(span.To, span.From+readOffsets)
		count += span.To - end
		err := c.log.Read(ctx, int32(p), span.From, end, func(r *record.Record) {
			if r.Value != nil {
				count, oldest = count+1, min(oldest, r.Timestamp)
			}
		})
		if err != nil {
			return 0, 0, err
		}
	}
	return count, oldest, nil
}

// IsTrimmed reports whether Kafka has deleted the first records of the topic.
func (c *Comparison) IsTrimmed() bool {
	return slices.ContainsFunc(c.Spans, func(s sqltable.Span) bool { return s.From > 0 })
}

// AddRow adds a row of the destination. It keeps no memory of text.
func (c *Comparison) AddRow(text []byte) error {
	c.rows.Add(multiset.Present, text, text)
	return c.rows.Err()
}

// AddSpareRow is AddRow for a row whose record may not be among the expected ones.
func (c *Comparison) AddSpareRow(text []byte) error {
	c.rows.Add(multiset.Spare, text, nil)
	return c.rows.Err()
}

// AddUndatedRow is AddRow for a destination whose rows do not tell their offsets. Such a row may be that
// of a deleted record.
func (c *Comparison) AddUndatedRow(text []byte) error {
	if c.IsTrimmed() {
		return c.AddSpareRow(text)
	}
	return c.AddRow(text)
}

// NoteUndatedRows says what AddUndatedRow has left out.
func (c *Comparison) NoteUndatedRows() {
	if c.IsTrimmed() {
		c.result.Skip("Kafka has deleted the first records of the topic, so an extra or repeated row cannot be " +
			"told from an old one")
	}
}

// Expect adds the row that a record should have. A row from before the period may be absent.
func (c *Comparison) Expect(isInPeriod bool, text, sample []byte) error {
	class := multiset.Optional
	if isInPeriod {
		class = multiset.Required
	}
	c.rows.Add(class, text, sample)
	return c.rows.Err()
}

// EachRecord visits the records of a partition between two offsets, except for tombstones. It fails if
// Kafka deletes one of them first.
func (c *Comparison) EachRecord(
	ctx context.Context, partition int32, from, to int64, visit func(*record.Record) error,
) error {
	var failed error
	err := c.log.Read(ctx, partition, from, to, func(r *record.Record) {
		if failed == nil && r.Value != nil {
			r.Partition = partition
			failed = visit(r)
		}
	})
	if failed != nil {
		return failed
	}
	if err != nil || from >= to {
		return err
	}

	now, err := c.log.Spans(ctx)
	if err == nil && int(partition) < len(now) && now[partition].From > from {
		return fmt.Errorf("Kafka has deleted records of the topic during the comparison%s", SinceAdvice)
	}
	return err
}

// EachBefore is EachRecord for all records before the cursors that AddUndatedRow may match.
func (c *Comparison) EachBefore(ctx context.Context, cursors []int64, visit func(*record.Record) error) error {
	for p := range int32(len(cursors)) {
		var from int64
		if int(p) < len(c.Spans) && c.IsTrimmed() {
			from = max(c.Spans[p].From, c.Since(p))
		}
		if err := c.EachRecord(ctx, p, from, cursors[p], visit); err != nil {
			return err
		}
	}
	return nil
}

// Finish adds the differences to the result.
func (c *Comparison) Finish(ctx context.Context) error {
	_, err := c.rows.Report(ctx, c.result)
	if c.options.IgnoresForeign { // a repeated row stays, because it has a record in the topic
		isExtra := func(e verification.Example) bool { return e.Fault == verification.Extra }
		c.result.Extra, c.result.Examples = 0, slices.DeleteFunc(c.result.Examples, isExtra)
	}
	if c.options.IsCompacted {
		c.result.Doubt("the topic is compacted, so it may have lost the records of these rows",
			verification.Extra, verification.Repeated)
	}
	return err
}
