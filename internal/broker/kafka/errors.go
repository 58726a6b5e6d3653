package kafka

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
)

// This file has the error for a Kafka error code, with its name, meaning and remedy, and the
// classes into which codes.go sorts errors.

// ErrNoLeader says that the metadata names no leader for a partition at the moment.
var ErrNoLeader = errors.New("no leader is known")

// Error is a request that a broker answered with an error code.
type Error struct {
	// Op is what was being done, as a person would say it: "look up topic views".
	Op   string
	Code sarama.KError
}

// Error returns the operation, the error code by name and number, its meaning, and the remedy.
func (e *Error) Error() string {
	return fmt.Sprintf("%s: %s%s%s", e.Op, CodeName(e.Code), meaning(e.Code), remedy(e.Code))
}

// Unwrap gives the code to errors.Is.
func (e *Error) Unwrap() error { return e.Code }

// ErrTopicDenied is the brokers' answer where the user may not look at a topic.
const ErrTopicDenied = sarama.ErrTopicAuthorizationFailed

// ErrTopicMissing is the brokers' answer for a topic that does not exist.
const ErrTopicMissing = sarama.ErrUnknownTopicOrPartition

// CodeOf returns the Kafka error code of err as a metric label. It is "no_leader" for ErrNoLeader,
// and "connection" for other errors without a code.
func CodeOf(err error) string {
	var code sarama.KError
	switch {
	case errors.As(err, &code):
		return strconv.Itoa(int(code))
	case errors.Is(err, ErrNoLeader):
		return "no_leader"
	}
	return "connection"
}

// CodeName returns Kafka's name and number of an error code: "NOT_ENOUGH_REPLICAS (19)".
func CodeName(code sarama.KError) string {
	name := "UNRECOGNIZED_ERROR_CODE"
	switch known := lookUpCode(code); {
	case code == sarama.ErrNoError:
		name = "NONE"
	case code == sarama.ErrNotLeaderForPartition:
		name = "NOT_LEADER_OR_FOLLOWER" // kerr has the name that Kafka used before 2.6
	case known != nil:
		name = known.Message
	}
	return fmt.Sprintf("%s (%d)", name, int16(code))
}

// lookUpCode returns the entry of a code in kerr's table, or nil. sarama has no names for codes.
// kerr returns UNKNOWN_SERVER_ERROR for a code that it does not know, so the number is compared.
func lookUpCode(code sarama.KError) *kerr.Error {
	if known := kerr.TypedErrorForCode(int16(code)); known != nil && known.Code == int16(code) {
		return known
	}
	return nil
}

// meaning returns the description of a code with a leading separator, or "" for an unknown code.
func meaning(code sarama.KError) string {
	if known := lookUpCode(code); known != nil {
		return ": " + strings.TrimSuffix(known.Description, ".")
	}
	return ""
}

// remedy returns what an administrator can do about a code with a leading separator, or "".
func remedy(code sarama.KError) string {
	switch code {
	case sarama.ErrUnknownTopicOrPartition:
		return "; create the topic with weir topics create FILE, or correct its name"
	case sarama.ErrTopicAuthorizationFailed:
		return "; grant this user ACLs for Read on input topics, Write on output topics, " +
			"Read and Write on the ledger, and Describe and DescribeConfigs on all of them"
	case sarama.ErrGroupAuthorizationFailed:
		return "; grant this user the Read ACL on the consumer group"
	case sarama.ErrTransactionalIDAuthorizationFailed:
		return "; grant this user Describe and Write ACLs on the transactional IDs with the job's name as prefix"
	case sarama.ErrClusterAuthorizationFailed:
		return "; grant this user the ACL on the cluster: DescribeConfigs to read broker settings, " +
			"IdempotentWrite to write without transactions"
	case sarama.ErrInvalidTransactionTimeout:
		return "; lower kafka.transaction_timeout or raise the brokers' transaction.max.timeout.ms"
	}
	return ""
}

// Class is what a caller can do about an error.
type Class uint8

// The classes, from the harmless to the final. Callers compare them: a class below Fenced permits a
// retry.
const (
	// OK is no error.
	OK Class = iota
	// Retry: send the same request to the same broker a little later.
	Retry
	// Refresh: reload the metadata or look the coordinator up again, then repeat the request.
	Refresh
	// Fenced: a newer producer has taken the transactional ID. Stop, and find out what it has
	// committed.
	Fenced
	// Witness: the transaction is in doubt. Only its commit record, the witness, shows whether it
	// was committed; see package txsink.
	Witness
	// Stop: repeating cannot help.
	Stop
)

// String names the class, for tests and logs.
func (c Class) String() string {
	return [...]string{"ok", "retry", "refresh", "fenced", "witness", "stop"}[c]
}

// NameOfCode returns the name of a Kafka error code. It takes a plain number, so that the caller
// need not import the Kafka client.
func NameOfCode(code int16) string { return CodeName(sarama.KError(code)) }

// CodeError returns the *Error for a code in a response of package wire.
func CodeError(op string, code int16) error { return &Error{Op: op, Code: sarama.KError(code)} }

// HasCode reports whether err carries an error code.
func HasCode(err error, code int16) bool { return errors.Is(err, sarama.KError(code)) }
