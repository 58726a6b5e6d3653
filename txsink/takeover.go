package txsink

import (
	"context"

	"github.com/weirstream/weir/record"
)

// An attempt that is fenced must find out whether another instance has taken over the job, or
// whether it has fenced itself with a repeated request. This file asks Kafka who holds each of the
// job's transactional IDs, its slots.

// Takeover is how many of an attempt's transactional IDs another process has taken.
type Takeover int

// The results of TakenOver. A successor, the instance that takes over the job, takes all IDs before
// it opens a transaction. So a complete takeover shows on every ID.
const (
	// TookNone means that no ID shows another owner. A takeover may still have just begun: the
	// successor first commits the prepared checkpoints, under their old identities. And if an ID has
	// an open transaction, the successor's first InitProducerId only aborts that transaction, which
	// looks like a timeout.
	TookNone Takeover = iota
	// TookSome means that only some IDs have an epoch that this attempt did not ask for. The attempt
	// may have fenced itself: if a response to InitProducerId is lost while Kafka's transaction
	// coordinator moves to another broker, the new coordinator does not recognize the retry.
	TookSome
	// TookAll means that every ID has an epoch that this attempt did not ask for.
	TookAll
	// TookBack means that every ID has an epoch that this attempt did not ask for, but that this
	// attempt may since have fenced its successor on some IDs. The cause is a conditional
	// InitProducerId (one that names the caller's epoch) that arrives after the takeover. It should
	// have no effect, but Kafka aborts an open transaction before it compares the epochs. kfake, the
	// in-process broker of franz-go, even accepts any older epoch.
	TookBack
)

// TakenOver reports how many slots another process has taken since this attempt got their last
// identities. No other call may be under way.
func (t *Transactions) TakenOver(ctx context.Context) (Takeover, []TransactionState, error) {
	states, err := t.States(ctx)
	if err != nil {
		return TookNone, nil, err
	}
	var used, taken, back int
	for i := range t.slots {
		s, now := &t.slots[i], states[i]
		if s.last.IsZero() {
			continue
		}
		used++
		switch {
		// The last conditional InitProducerId did not return the next epoch, and the ID has moved
		// on from the identity that it named. That request may have fenced a successor; see
		// TookBack.
		case !s.contested.IsZero() && now.State != Absent && now.Identity != s.contested:
			back++
		case now.heldByOtherThan(s.last):
			taken++
		}
	}
	switch {
	case taken+back == 0:
		return TookNone, states, nil
	case taken+back < used:
		return TookSome, states, nil
	case back > 0:
		return TookBack, states, nil
	}
	return TookAll, states, nil
}

// heldByOtherThan reports whether a producer other than own has the ID. CompleteAbort does not
// count, because a broker that aborts a transaction at its timeout also raises the epoch.
func (s TransactionState) heldByOtherThan(own record.Identity) bool {
	return s.Identity != own && (s.State == "Empty" || s.State == "CompleteCommit" || s.Open())
}
