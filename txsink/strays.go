package txsink

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/kafka"
)

// findStrays finds orphaned transactional IDs: those of the job beyond its slots. An earlier run
// with more slots may still be alive. Unless it is fenced, it could commit a checkpoint that the
// recovery does not see.
func (t *Transactions) findStrays(ctx context.Context) error {
	return kafka.Repeat(ctx, "list the job's transactional ids", func() error {
		ids, err := t.listIDs(ctx)
		if err == nil {
			t.takeStrays(ids)
		}
		return err
	}, func(err error) bool { return t.again(ctx, kafka.FindCoordinator, err, t.opts.Ledger) })
}

// takeStrays adds the newly found orphaned IDs among ids to t.strays.
func (t *Transactions) takeStrays(ids []string) {
	for _, id := range ids {
		n, ok := t.slotNumber(id)
		// Skip an ID of another job, one of the current slots, and one that is known already.
		if !ok || n < len(t.slots) || slices.ContainsFunc(t.strays, func(s *slot) bool { return s.id == id }) {
			continue
		}
		s := t.newSlot(id)
		t.strays = append(t.strays, &s)
	}
}

// slotNumber returns n for a transactional ID of the form Job-n. It reports false for any other ID,
// including one such as Job-01 that this job would not have written.
func (t *Transactions) slotNumber(id string) (int, bool) {
	digits, ok := strings.CutPrefix(id, t.opts.Job+"-")
	if !ok {
		return 0, false
	}
	n, err := strconv.Atoi(digits)
	return n, err == nil && strconv.Itoa(n) == digits
}

// listIDs asks every broker for the transactional ids that it coordinates and this user may see.
func (t *Transactions) listIDs(ctx context.Context) ([]string, error) {
	var ids []string
	for _, addr := range t.cluster.Brokers() {
		resp, err := kafka.Call(ctx, t.cluster, kafka.Control, addr,
			func(b *sarama.Broker) (*sarama.ListTransactionsResponse, error) {
				return b.ListTransactions(&sarama.ListTransactionsRequest{DurationFilter: -1})
			})
		if err != nil {
			return nil, fmt.Errorf("list the transactions of broker %s: %w", addr, err)
		}
		if resp.ErrorCode != sarama.ErrNoError {
			return nil, &kafka.Error{Op: "list the transactions of broker " + addr, Code: resp.ErrorCode}
		}
		for _, x := range resp.TransactionStates {
			ids = append(ids, x.TransactionalID)
		}
	}
	return ids, nil
}
