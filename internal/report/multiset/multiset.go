// Package multiset compares the records that an output should have with those that it has, in any
// order. Its memory does not depend on their number.
//
// Each record becomes a hash of 64 bits, which goes to one of 256 buckets in a temporary file. The
// hashes of the expected records are added to the sum of their bucket, and those of the actual ones
// are subtracted. A bucket whose sum ends at zero has no difference, and is never read again. So the
// comparison of a right output sorts nothing.
//
// The seed of the hash is random. A wrong record thus passes for a given right one with a
// probability of 2^-64, whoever has chosen it.
package multiset

import (
	"cmp"
	"context"
	"hash/maphash"

	"github.com/weirstream/weir/internal/report/verification"
)

// Class tells on which side of the comparison a record is, and what follows if it has no match.
//
// Near the ends of the compared range, a record may lie inside on one side and outside on the other.
// The classes of records outside let them match without ever being a difference. But such a record may
// also just equal one that is lost or extra, so not each match proves something; see Outcome.
type Class uint8

// The classes of expected records.
const (
	// Required is missing if it has no match.
	Required Class = iota
	// Expirable may have been deleted by retention. Without a match, it counts as not compared.
	Expirable
	// Optional lies before the compared range.
	Optional
	// UnsureOptional is an Optional record whose own match may be on neither side of the range's start.
	UnsureOptional
)

// The classes of actual records.
const (
	// Present is extra or repeated if it has no match.
	Present Class = iota + UnsureOptional + 1
	// Foreign is like Present, but somebody else may have written it, so its fault is in doubt.
	Foreign
	// Earlier lies before the compared range. It is matched with an Optional record first.
	Earlier
	// UnsureEarlier is an Earlier record whose own match may not be among the expected ones.
	UnsureEarlier
	// Spare may be the result of input that the expected records do not cover.
	Spare
	// Later lies after the compared range. It is either an expected record that was on its way, or a new
	// one. These records must be added last.
	Later

	classes
)

func (c Class) isExpected() bool { return c <= UnsureOptional }

// isCounted reports whether a record of the class can be a difference.
func (c Class) isCounted() bool {
	return c == Required || c == Expirable || c == Present || c == Foreign
}

// Options describe a comparison.
type Options struct {
	// Dir is the directory for temporary files. They take 16 bytes for each record, 24 with ByKey or
	// ComparesTimes, and the compressed samples.
	Dir string
	// ByKey compares only the last record of each key; see AddRow.
	ByKey bool
	// ComparesTimes lets a Later record prove its match by having the same timestamp.
	ComparesTimes bool
	// Previous, unless it is nil, comes from a comparison of the same output up to an earlier point.
	Previous *Suspects
	// IsCompacted is true if a Later record may have removed the earlier records of its key.
	IsCompacted bool
	// Foreign is the doubt about the records of that class.
	Foreign string
	// Describe turns the samples of a difference into an example. The sample of an absent side is nil.
	Describe func(actual, expected []byte) verification.Example
}

// Comparison collects the records of both sides. One goroutine uses it at a time.
type Comparison struct {
	opts    Options
	seed    maphash.Seed
	buckets *buckets
	samples samples
	// err is the first failure to write a temporary file.
	err error
}

// New returns an empty comparison. The caller closes it.
func New(o Options) *Comparison {
	c := &Comparison{
		opts: o, seed: maphash.MakeSeed(), buckets: newBuckets(o.Dir, o.ByKey || o.ComparesTimes), samples: newSamples(o.Dir),
	}
	if o.Previous != nil {
		c.seed = o.Previous.seed
	}
	return c
}

// Add adds a record. Two records match if they have the same content. sample is what
// Options.Describe gets of the record. Add keeps neither slice.
func (c *Comparison) Add(class Class, content, sample []byte) { c.AddAt(class, content, sample, 0) }

// AddAt is Add with the timestamp of the record, for Options.ComparesTimes.
func (c *Comparison) AddAt(class Class, content, sample []byte, timestamp int64) {
	c.add(entry{id: maphash.Bytes(c.seed, content), row: uint64(timestamp), class: class}, sample)
}

// AddRow adds a record to a comparison with Options.ByKey. It replaces the earlier records of its key
// and side. content is nil if the record deletes its key.
func (c *Comparison) AddRow(class Class, key, content, sample []byte) {
	e := entry{id: maphash.Bytes(c.seed, key), class: class}
	if content != nil {
		e.row = maphash.Bytes(c.seed, content) | 1 // 0 stands for no row
	}
	c.add(e, sample)
}

func (c *Comparison) add(e entry, sample []byte) {
	if c.err == nil && (e.class.isCounted() || c.opts.ByKey) {
		e.sample, c.err = c.samples.add(sample)
	}
	if c.err == nil {
		c.err = c.buckets.add(e)
	}
}

// Err returns the first error of Add or AddRow, after which they do nothing.
func (c *Comparison) Err() error { return c.err }

// Outcome describes the records that are neither proven equal, nor certain to differ.
type Outcome struct {
	// Expired counts the Expirable records without a match, and Unsure the records whose match may be
	// UnsureOptional or UnsureEarlier. The output counts neither.
	Expired, Unsure int64
	// Suspects has the records that the output counts as missing and in doubt.
	Suspects *Suspects
}

// Report adds the differences to o.
func (c *Comparison) Report(ctx context.Context, o *verification.Output) (Outcome, error) {
	r := &reporter{Comparison: c, output: o, Outcome: Outcome{Suspects: newSuspects(c.seed)}}
	for i := range c.buckets.all {
		b := &c.buckets.all[i]
		switch {
		case c.err != nil || ctx.Err() != nil:
		case c.opts.ByKey:
			c.err = fold(c.buckets, b, (*lastRows).add, r.judgeRows)
		case b.isBalanced():
			o.Equal += b.expected
		default:
			c.err = fold(c.buckets, b, r.addCopy, r.judgeCopies)
		}
	}
	return r.Outcome, cmp.Or(c.err, context.Cause(ctx))
}

// Close removes the temporary files.
func (c *Comparison) Close() {
	c.buckets.close()
	c.samples.close()
}
