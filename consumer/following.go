package consumer

import (
	"iter"

	"github.com/weirstream/weir/record"
)

// Following yields the records that were fetched with the last batch, and that Poll returns next.
// It does not consume them, so a caller can look ahead, for example at their timestamps. A record is
// valid until the next one is yielded. After a decoding error (l.damaged), it yields nothing. Only
// the goroutine of the lane's subtask may call it.
func (l *Lane) Following() iter.Seq[*record.Record] {
	return func(yield func(*record.Record) bool) {
		if l.reading != nil && !l.damaged {
			l.reading.peek(yield)
		}
	}
}

// peek yields the unread records of f without consuming them, except those that Options.Omits
// leaves out. It stops at the partition's bound. It also stops silently at a damaged record,
// because fetched.read reports that error later.
func (f *fetched) peek(yield func(*record.Record) bool) {
	one := make([]record.Record, 1)
	template := record.Record{Source: f.partition.at.Source, Partition: f.partition.at.Partition}
	for _, unread := range f.batches { // a copy of each reader
		for unread.records.Left() > 0 {
			if _, err := unread.records.Append(one[:0], template, 1); err != nil {
				return
			}
			if f.partition.bound.excludes(one[0].Offset) {
				return
			}
			if len(f.partition.dropOmitted(one)) > 0 && !yield(&one[0]) {
				return
			}
		}
	}
}
