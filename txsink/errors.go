package txsink

import (
	"errors"
	"fmt"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/record"
)

// Other packages look for two methods on the errors of this file. After an error whose
// OperatorDecides is true, the job stops instead of starting another attempt (see
// failure.NeedsIntervention). If the error also has Loss, the command line offers --accept-loss
// with that value, as the way to continue.

// ErrFenced says that another instance has taken the transaction over: this attempt is stale.
var ErrFenced = errors.New("the transaction was taken over by a newer attempt")

// ErrUndecided means that a transaction is in doubt: no response shows whether it was committed.
// The ledger shows that after fencing.
var ErrUndecided = errors.New("Kafka's answer does not tell whether the transaction was committed")

// MayBeFenced reports whether err may mean that another instance has fenced this one. Brokers do
// not always say so directly. For example, they return INVALID_TXN_STATE for a transaction that
// fencing has aborted.
func MayBeFenced(err error) bool {
	if errors.Is(err, ErrFenced) || errors.Is(err, ErrUndecided) {
		return true
	}
	var code sarama.KError
	if !errors.As(err, &code) {
		return false
	}
	switch code {
	case sarama.ErrInvalidProducerEpoch, sarama.ErrInvalidTxnState, sarama.ErrInvalidProducerIDMapping,
		sarama.ErrProducerFenced,
		sarama.ErrOutOfOrderSequenceNumber, sarama.ErrUnknownProducerID:
		return true
	}
	return false
}

// RecreatedError means that an output topic was deleted and recreated since the job last wrote to
// it.
type RecreatedError struct {
	Topic    string
	Old, New record.TopicID
}

// Error names the old and the new topic ID, and says that the earlier results are lost.
func (e *RecreatedError) Error() string {
	return fmt.Sprintf("output topic %s was deleted and created again (its id was %s and is %s): "+
		"its earlier results are lost, "+
		"and the job can write again only the rows of tables that it still stores", e.Topic, e.Old, e.New)
}

// OperatorDecides reports that the error needs an administrator. A restart cannot fix it.
func (e *RecreatedError) OperatorDecides() bool { return true }

// Loss returns the value of --accept-loss with which the job writes new results to the topic, and
// fills an upsert topic from its state.
func (e *RecreatedError) Loss() string { return consent.Replaced(e.Topic, e.New) }

// LostResultsError means that an output partition lacks the results of a committed checkpoint, because
// the repair of its commit marker was interrupted.
type LostResultsError struct {
	Topic       string
	Partition   int32
	Transaction record.Identity
	// Certain is false if the partition no longer shows how the repair ended.
	Certain bool
}

// Error names the partition and the producer of the records.
func (e *LostResultsError) Error() string {
	has := "may have"
	if e.Certain {
		has = "has"
	}
	return fmt.Sprintf("partition %d of output topic %s %s lost the results of one committed checkpoint: it missed the "+
		"commit marker (KAFKA-20734), and the job was interrupted while it wrote that marker; a read_uncommitted consumer "+
		"gets the records, which have producer ID %d and epoch %d, until Kafka deletes them",
		e.Partition, e.Topic, has, e.Transaction.ProducerID, e.Transaction.Epoch)
}

// OperatorDecides reports that the error needs an administrator. A restart cannot fix it.
func (e *LostResultsError) OperatorDecides() bool { return true }

// Loss returns the value of --accept-loss. It covers all partitions that the transaction has lost.
func (e *LostResultsError) Loss() string {
	return consent.Value(e.Topic, consent.ID("results", e.Transaction.ProducerID, e.Transaction.Epoch))
}

// LedgerError means that the ledger does not show which checkpoint is committed. Continuing would
// lose or duplicate results.
type LedgerError struct {
	Topic string
	Cause error
}

// Error names the ledger and the cause.
func (e *LedgerError) Error() string { return fmt.Sprintf("ledger %s: %v", e.Topic, e.Cause) }

// Unwrap returns the cause.
func (e *LedgerError) Unwrap() error { return e.Cause }

// OperatorDecides reports that the error needs an administrator. A restart cannot fix it.
func (e *LedgerError) OperatorDecides() bool { return true }

// ErrEmptied is the cause of a *LedgerError where records of the ledger are gone.
var ErrEmptied = errors.New("its records were deleted, and with them what tells which checkpoint is committed; " +
	"delete the topic, and the next start says how to resume from the newest checkpoint in the store")

// TooLargeError reports a batch that exceeds the size limit of its topic. Another attempt would
// fail on the same record.
type TooLargeError struct {
	// Topic and Partition name the output. Records and Bytes are the size of the batch, before
	// compression.
	Topic          string
	Partition      int32
	Records, Bytes int
	// Origin is the input record that the first result of the batch came from.
	Origin record.Record
	Cause  error
}

// Error names the record that the result came from, or the size of the batch, and the setting to change.
func (e *TooLargeError) Error() string {
	if e.Records == 1 {
		return fmt.Sprintf(
			"the result of offset %d of input partition %d takes %d bytes, more than partition %d of %s allows: "+
				"raise max.message.bytes of the topic, or make the result smaller (%v)",
			e.Origin.Offset, e.Origin.Partition, e.Bytes, e.Partition, e.Topic, e.Cause)
	}
	return fmt.Sprintf("a batch of %d records takes %d bytes, more than partition %d of %s allows: "+
		"lower kafka.batch_bytes, or raise max.message.bytes of the topic (%v)",
		e.Records, e.Bytes, e.Partition, e.Topic, e.Cause)
}

// Unwrap returns the broker's answer.
func (e *TooLargeError) Unwrap() error { return e.Cause }

// OperatorDecides reports that the error needs an administrator. A restart cannot fix it.
func (e *TooLargeError) OperatorDecides() bool { return true }

// InvalidError reports a batch with a record that its topic always rejects. Another attempt would
// fail on the same record.
type InvalidError struct {
	Topic     string
	Partition int32
	// Origin is the input record that the first result of the batch came from.
	Origin record.Record
	Cause  error
}

// Error names the input record and the likely reason for the rejection.
func (e *InvalidError) Error() string {
	why := "a topic with cleanup.policy=compact takes no record without a key; give the results a key, " +
		"or write to another topic"
	if hasCode(e.Cause, sarama.ErrInvalidTimestamp) {
		why = "a result has the timestamp of its record, and that is further in the past or the future than the " +
			"topic allows; raise its " +
			"message.timestamp.before.max.ms or message.timestamp.after.max.ms, or correct the input"
	}
	return fmt.Sprintf("partition %d of %s refuses results, the first one that of offset %d of input "+
		"partition %d: %s (%v)",
		e.Partition, e.Topic, e.Origin.Offset, e.Origin.Partition, why, e.Cause)
}

// Unwrap returns the broker's answer.
func (e *InvalidError) Unwrap() error { return e.Cause }

// OperatorDecides reports that the error needs an administrator. A restart cannot fix it.
func (e *InvalidError) OperatorDecides() bool { return true }

// explain converts a fatal produce error into the error that ends the attempt.
func explain(p *partition, b *batch, err error) error {
	origin := b.slab.source
	switch {
	case kafka.Classify(kafka.ProduceBatch, err) == kafka.Fenced:
		return fmt.Errorf("write to %v: %w: %w", p.tp, ErrFenced, err)
	case hasCode(err, sarama.ErrMessageSizeTooLarge), hasCode(err, sarama.ErrMessageSetSizeTooLarge):
		return &TooLargeError{p.tp.Topic, p.tp.Partition, b.records, b.held, origin, err}
	case hasCode(err, sarama.ErrInvalidRecord), hasCode(err, sarama.ErrInvalidTimestamp):
		return &InvalidError{p.tp.Topic, p.tp.Partition, origin, err}
	}
	return fmt.Errorf("write to %v, %d records of %d bytes, the first one the result of offset %d of partition %d: %w",
		p.tp, b.records, b.held, origin.Offset, origin.Partition, err)
}
