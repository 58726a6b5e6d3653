package consumer

import (
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

// A bounded run or a repair reads each partition only up to a fixed offset, which Options.Ends
// gives. This file has that limit.

// bound is where the reading of a partition ends. The zero value is no end.
type bound struct {
	set bool
	end int64
}

// boundOf returns the bound of a partition. A source without a list in Options.Ends has no end. A
// partition beyond its source's list ends at offset 0, so nothing of it is read.
func (c *Consumer) boundOf(at record.SourcePartition) bound {
	if int(at.Source) >= len(c.opts.Sources) {
		return bound{}
	}
	ends := c.opts.Ends[c.opts.Sources[at.Source].Name]
	if int(at.Partition) >= len(ends) {
		return bound{set: ends != nil}
	}
	return bound{set: true, end: ends[at.Partition]}
}

// excludes reports whether an offset is at or after the end.
func (b bound) excludes(offset int64) bool { return b.set && offset >= b.end }

// limit returns offset, or the end if that is lower.
func (b bound) limit(offset int64) int64 {
	if b.excludes(offset) {
		return b.end
	}
	return offset
}

// endOr returns the end, or offset if there is none.
func (b bound) endOr(offset int64) int64 {
	if b.set {
		return b.end
	}
	return offset
}

// trim removes the records at and after the end, which may lie within a record batch.
func (b bound) trim(records []record.Record) []record.Record {
	n := len(records)
	for n > 0 && b.excludes(records[n-1].Offset) {
		n--
	}
	clear(records[n:])
	return records[:n]
}

// exhausted reports whether the subtask has polled all records before the end of the partition.
func (p *partition) exhausted() bool { return p.bound.excludes(p.stats.polled.Load()) }

// caughtUpWithBound returns the current time if a partition that is read up to a fixed offset has
// reached it, and zero otherwise. Unlike in CaughtUp, no fetch is needed as proof. A lane that has
// met an undecodable record never counts as caught up.
func (l *Lane) caughtUpWithBound(p *partition) time.Time {
	if p.exhausted() && !l.damaged {
		return time.Now()
	}
	return time.Time{}
}

// Exhausted reports whether all records before Options.Ends are polled. Any goroutine may call it.
func (c *Consumer) Exhausted() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !slices.ContainsFunc(c.mu.parts, func(p *partition) bool { return !p.exhausted() })
}
