package restore

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/txsink"
)

// numbering gives an attempt a number above all that the ledger, the store, the other instances and
// this process know of.
type numbering struct {
	catalog *checkpoint.Catalog
	status  *status.Tracker
	// owner and lastAgreed are the functions Owner and LastAttempt of Options: the ID that goes
	// into the name of the run, and the last attempt number that the cluster agreed on.
	owner      func() string
	lastAgreed func() record.Attempt
	began      time.Time
}

// attemptID names an attempt and its files.
type attemptID struct {
	number record.Attempt
	run    string
	// failedBefore is true if other attempts have stored files since the last committed checkpoint.
	failedBefore bool
}

// assign chooses the number and the run of the attempt, and shows the number in the status. last is
// the last commit record, or nil. After an error the result has only the number in that record.
func (n numbering) assign(ctx context.Context, last *txsink.Witness) (attemptID, error) {
	var inLedger record.Attempt
	if last != nil {
		inLedger = last.Attempt
	}
	inStore, err := n.catalog.LastAttempt(ctx)
	if err != nil {
		return attemptID{number: inLedger}, err
	}

	number := NextAttempt(inLedger, inStore, n.status.Attempt(), n.lastAgreed())
	run := checkpoint.NewRun(number, n.owner())
	n.status.SetAttempt(number, n.began)
	return attemptID{number: number, run: run, failedBefore: inStore > inLedger}, nil
}

// NextAttempt returns a number above all known ones. Two instances may compute the same number. In
// a cluster only one of them can use it, because the state that Raft replicates accepts an attempt
// only if its number exceeds that of the last accepted one.
func NextAttempt(known ...record.Attempt) record.Attempt { return max(0, slices.Max(known)) + 1 }
