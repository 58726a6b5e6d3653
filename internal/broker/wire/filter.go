package wire

import (
	"cmp"
	"slices"
)

// CommittedFilter decides which record batches of one fetched partition are committed. A broker
// sends everything up to the last stable offset, with a list of the aborted transactions in it. The
// client must skip the batches of those transactions, as
// org.apache.kafka.clients.consumer.internals.CompletedFetch does.
type CommittedFilter struct {
	// pending lists the aborted transactions that begin later in the response, by first offset.
	// aborting lists the producers whose aborted transaction is open at the current batch. A
	// producer may have several aborted transactions, with committed ones in between.
	pending  []Aborted
	aborting []int64
}

// Reset starts a new response.
func (f *CommittedFilter) Reset(aborted []Aborted) {
	f.pending, f.aborting = aborted, f.aborting[:0]
	slices.SortFunc(f.pending, func(a, b Aborted) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
}

// Accept reports whether b holds records for the application: it is neither a control batch nor
// part of an aborted transaction. Batches must be given in the order of their offsets.
func (f *CommittedFilter) Accept(b *Batch) bool {
	for len(f.pending) > 0 && f.pending[0].FirstOffset <= b.LastOffset {
		f.aborting = append(f.aborting, f.pending[0].ProducerID)
		f.pending = f.pending[1:]
	}
	if b.Control {
		if b.Aborts() {
			f.aborting = slices.DeleteFunc(f.aborting, func(pid int64) bool { return pid == b.ProducerID })
		}
		return false
	}
	return !b.Transactional || !slices.Contains(f.aborting, b.ProducerID)
}
