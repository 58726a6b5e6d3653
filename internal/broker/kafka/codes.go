package kafka

import (
	"errors"

	"github.com/IBM/sarama"
)

// This file decides what a caller can do about an error. The same error code can have different
// classes for different requests. Class, in errors.go, lists the possible reactions.

// Request is a kind of request, for the classification of its errors.
type Request uint8

// The kinds of request.
const (
	InitProducerID Request = iota
	AddPartitionsToTxn
	AddOffsetsToTxn
	TxnOffsetCommit
	EndTxn
	ProduceBatch
	ListOffsets
	FetchBatch
	FindCoordinator
	DescribeTransactions
)

// api returns the API that a coordinator request of this kind uses, or noAPI.
func (r Request) api() API {
	switch r {
	case InitProducerID:
		return APIInitProducerID
	case AddPartitionsToTxn:
		return APIAddPartitionsToTxn
	case AddOffsetsToTxn:
		return APIAddOffsetsToTxn
	case TxnOffsetCommit:
		return APITxnOffsetCommit
	case EndTxn:
		return APIEndTxn
	case DescribeTransactions:
		return APIDescribeTransactions
	default:
		return noAPI
	}
}

// classes maps each error code that a request is known to return to its class. The codes were taken
// from the broker's source (TransactionCoordinator, ReplicaManager and GroupCoordinator of Apache
// Kafka 4.3.1) and reproduced on that broker. Any other code has class Stop, because retrying an
// unknown error may be unsafe.
func classes(r Request) map[sarama.KError]Class {
	switch r {
	case InitProducerID:
		return with(coordinator(), map[sarama.KError]Class{
			sarama.ErrProducerFenced: Fenced, sarama.ErrInvalidProducerEpoch: Fenced, sarama.ErrInvalidProducerIDMapping: Fenced,
		})
	case AddPartitionsToTxn, AddOffsetsToTxn:
		return with(coordinator(), map[sarama.KError]Class{
			sarama.ErrProducerFenced: Fenced, sarama.ErrInvalidProducerEpoch: Fenced, sarama.ErrInvalidProducerIDMapping: Fenced,
			sarama.ErrUnknownTopicOrPartition: Refresh,
		})
	case TxnOffsetCommit:
		return with(coordinator(), map[sarama.KError]Class{
			sarama.ErrProducerFenced: Fenced, sarama.ErrInvalidProducerEpoch: Fenced, sarama.ErrInvalidProducerIDMapping: Fenced,
		})
	case EndTxn:
		// These codes do not tell whether an earlier try has committed the transaction. The class
		// Witness tells the caller to look that up in the ledger.
		return with(coordinator(), map[sarama.KError]Class{
			sarama.ErrProducerFenced: Witness, sarama.ErrInvalidProducerEpoch: Witness,
			sarama.ErrInvalidProducerIDMapping: Witness,
			sarama.ErrInvalidTxnState:          Witness,
		})
	case ProduceBatch:
		return produceClasses()
	case ListOffsets, FetchBatch:
		return with(partitionMoved(), map[sarama.KError]Class{
			sarama.ErrOffsetNotAvailable: Retry,
			sarama.ErrUnknown:            Retry, // for example, a failed read from tiered storage
		})
	default:
		return coordinator()
	}
}

// coordinator has the codes of a coordinator that moves, loads, or is still writing the markers of
// the last transaction.
func coordinator() map[sarama.KError]Class {
	return map[sarama.KError]Class{
		sarama.ErrNoError:                         OK,
		sarama.ErrConcurrentTransactions:          Retry,
		sarama.ErrRequestTimedOut:                 Retry,
		sarama.ErrOffsetsLoadInProgress:           Refresh,
		sarama.ErrConsumerCoordinatorNotAvailable: Refresh,
		sarama.ErrNotCoordinatorForConsumer:       Refresh,
		sarama.ErrTransactionCoordinatorFenced:    Refresh,
		sarama.ErrNetworkException:                Refresh,
	}
}

// partitionMoved has the codes of a partition whose leader moves or is not ready.
func partitionMoved() map[sarama.KError]Class {
	return map[sarama.KError]Class{
		sarama.ErrNoError:                 OK,
		sarama.ErrUnknownTopicOrPartition: Refresh,
		sarama.ErrLeaderNotAvailable:      Refresh,
		sarama.ErrNotLeaderForPartition:   Refresh,
		sarama.ErrReplicaNotAvailable:     Refresh,
		sarama.ErrRequestTimedOut:         Retry,
		sarama.ErrNetworkException:        Refresh,
		sarama.ErrKafkaStorageError:       Refresh,
		sarama.ErrFencedLeaderEpoch:       Refresh,
		sarama.ErrUnknownLeaderEpoch:      Retry,
	}
}

// produceClasses has the codes of Produce. NOT_ENOUGH_REPLICAS (19) is transient: either replicas
// are missing, or several writers share one producer ID and epoch, and the broker verifies their
// first writes one at a time. OUT_OF_ORDER_SEQUENCE_NUMBER (45) has the class Stop, but the writer
// in package txsink still retries it if an earlier batch has failed and will be sent again.
func produceClasses() map[sarama.KError]Class {
	return with(partitionMoved(), map[sarama.KError]Class{
		sarama.ErrNotEnoughReplicas:            Retry,
		sarama.ErrPolicyViolation:              Retry, // Azure Event Hubs, if a throttle outlasts the request's timeout
		sarama.ErrNotEnoughReplicasAfterAppend: Retry,
		sarama.ErrConcurrentTransactions:       Retry,
		sarama.ErrOutOfOrderSequenceNumber:     Stop,
		sarama.ErrInvalidProducerEpoch:         Fenced,
		sarama.ErrProducerFenced:               Fenced,
		sarama.ErrInvalidTxnState:              Stop,
	})
}

func with(m, more map[sarama.KError]Class) map[sarama.KError]Class {
	for k, v := range more {
		m[k] = v
	}
	return m
}

// Classify returns the class of a request's outcome. err is nil, a Kafka error code (possibly in an
// *Error), or a connection error.
func Classify(r Request, err error) Class {
	if err == nil {
		return OK
	}
	var code sarama.KError
	if errors.As(err, &code) {
		if c, known := classes(r)[code]; known {
			return c
		}
		return Stop
	}
	if errors.Is(err, ErrNoLeader) {
		return Refresh
	}
	return connectionClass(err)
}
