package txsink

import (
	"context"
	"errors"
	"fmt"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// Usually the ledger shows whether a transaction was committed. But a broker can lose the commit or
// abort marker of the ledger's partition. This file then looks for the markers of the same
// transaction in the output partitions.

// evidence is what one output partition shows about the end of a transaction. The values are
// ordered by strength: if partitions differ, the highest value decides.
type evidence int

const (
	// neverUsed means that the producer has never written to the partition.
	neverUsed evidence = iota
	// noMarker means that the partition has certainly not received the transaction's marker.
	noMarker
	// unreadable means that the marker may have been deleted, that an ACL hides it, or that a later
	// transaction has taken its place.
	unreadable
	abortMarker
	commitMarker
)

// errNoEvidence means that no output shows how a transaction ended.
var errNoEvidence = errors.New("no output topic shows whether it was committed")

// committedInOutputs reports whether the ended transaction id, which has written a witness, counts
// as committed. Every output partition belongs to every transaction, so each gets its marker.
//
// If all partitions have missed the marker, no reader has seen an outcome. The transaction then
// counts as committed: a witness is written only when the checkpoint is ready for its commit.
func (t *Transactions) committedInOutputs(ctx context.Context, id record.Identity) (bool, error) {
	starts, err := t.cluster.ListOffsets(ctx, t.partitions, kafka.Earliest, sarama.ReadUncommitted)
	if err != nil {
		return false, err
	}
	ends, err := t.cluster.ListOffsets(ctx, t.partitions, kafka.Latest, sarama.ReadUncommitted)
	if err != nil {
		return false, err
	}

	strongest := neverUsed
	for _, p := range t.partitions {
		if p == t.ledgerPartition() || strongest == commitMarker {
			continue
		}
		log := offsetRange{TopicPartition: p, from: starts[p], end: ends[p], uncommitted: true}
		found, err := t.findMarker(ctx, log, id)
		if err != nil {
			return false, fmt.Errorf("look for the marker of %v: %w", id, err)
		}
		strongest = max(strongest, found)
	}

	if strongest == neverUsed || strongest == unreadable {
		return false, errNoEvidence
	}
	return strongest != abortMarker, nil
}

// findMarker returns what one partition shows about the end of transaction id. It reads ever longer
// tails of log, until a tail has a batch of the producer from before the marker, or is the whole
// log. A shorter tail might begin after the marker.
func (t *Transactions) findMarker(ctx context.Context, log offsetRange, id record.Identity) (evidence, error) {
	for step := int64(ledgerStep); ; step *= 8 {
		tail := log
		tail.from = max(log.from, log.end-step)
		search := markerSearch{id: id}
		err := t.eachBatch(ctx, tail, func(b *wire.Batch, _ bool) error {
			search.add(b, b.Aborts())
			return nil
		})
		if errors.Is(err, sarama.ErrTopicAuthorizationFailed) {
			return unreadable, nil
		}
		if err != nil {
			return unreadable, err
		}

		if search.anchored || tail.from == log.from {
			return search.result(log.end), nil
		}
	}
}

// markerSearch looks for the marker of one transaction in consecutive batches of a partition.
type markerSearch struct {
	id record.Identity
	// anchored is true once the search has seen an anchor: a batch of the producer that must
	// precede the marker, because it has an earlier epoch or holds records of this transaction.
	anchored bool
	// hasRecords is true if the last anchor holds records of this transaction.
	hasRecords bool
	// next is the offset after the last batch. gap is true if batches are missing since the last
	// anchor, or else since offset 0.
	next int64
	gap  bool
	// marker is the strongest marker so far, or neverUsed.
	marker evidence
}

// add takes the next batch of the partition. aborts is true for an abort marker.
//
// Each transaction of a producer has its own epoch. A marker with the epoch of s.id is certainly
// the one sought. A fence, a timeout or a repair ends the transaction with a marker of a later
// epoch. But such a marker could also belong to a later transaction, so it counts only if it is the
// first marker found, and no batch is missing before it.
func (s *markerSearch) add(b *wire.Batch, aborts bool) {
	s.gap = s.gap || b.FirstOffset > s.next
	s.next = b.LastOffset + 1
	if b.ProducerID != s.id.ProducerID {
		return
	}

	own := b.ProducerEpoch == s.id.Epoch
	switch {
	// A batch of an earlier transaction, or records of this one: the marker is still to come.
	case b.ProducerEpoch < s.id.Epoch, own && !b.Control:
		s.anchored = true
		s.hasRecords = own
		s.gap = false
	case !b.Control: // records of a later transaction
	case b.Count == 0: // compaction has emptied the marker
		s.gap = true
	case own && !aborts:
		s.marker = commitMarker
	case own:
		s.marker = max(s.marker, abortMarker)
	case s.marker != neverUsed || s.gap: // the transaction has ended earlier, or may have
	case aborts: // by a fence, a timeout or a repair
		s.marker = abortMarker
	case s.hasRecords: // a repair has committed the records
		s.marker = commitMarker
	default:
		// The transaction has no records here, so no repair would have written a marker for it.
		// This commit belongs to a later transaction, and tells nothing about s.id.
		s.marker = unreadable
	}
}

// result returns the evidence of a partition whose high watermark is end.
func (s *markerSearch) result(end int64) evidence {
	switch {
	case s.marker != neverUsed:
		return s.marker
	case s.gap || s.next < end:
		return unreadable
	case s.anchored:
		return noMarker
	}
	return neverUsed
}
