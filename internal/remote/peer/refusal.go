package peer

import "fmt"

// Reason classes why a connection was refused. The values are labels of a metric and travel to the
// caller: they never change.
type Reason string

// The reasons. The last three arise after the handshake, and are passed to Conn.Refuse.
const (
	// ReasonHandshakes and ReasonConnections mean that the accepting side has reached a limit.
	// ReasonTimeout means that the handshake timed out.
	ReasonHandshakes  Reason = "handshakes"
	ReasonConnections Reason = "connections"
	ReasonTimeout     Reason = "timeout"
	// ReasonTLS is everything about certificates, the role included.
	ReasonTLS Reason = "tls"
	// ReasonHello means that the first message is not a Weir hello.
	ReasonHello Reason = "hello"
	// ReasonVersion is another version of the protocol, ReasonJob another job.
	ReasonVersion Reason = "version"
	ReasonJob     Reason = "job"
	// ReasonDuplicate means that the caller has the same instance ID as the accepting side.
	// ReasonInUse means that the caller's ID is already connected from another address. That older
	// connection may be dead without anyone having noticed yet. ReasonSelf means that an instance
	// has called itself.
	ReasonDuplicate Reason = "duplicate"
	ReasonInUse     Reason = "in_use"
	ReasonSelf      Reason = "self"
	// ReasonKind means that the accepting side currently has no handler for this kind of
	// connection.
	ReasonKind Reason = "kind"
	// ReasonFrame is a connection that broke the protocol of its kind after the handshake, as by a
	// frame that is too large.
	ReasonFrame Reason = "frame"
	// ReasonMember is an instance that is not in the cluster, or not any more.
	ReasonMember Reason = "member"
	// ReasonAttempt is a connection for an attempt that this instance has no part in, or none any more.
	ReasonAttempt Reason = "attempt"
)

// RefusedError is the reason why one side rejected a connection. From Dial, it may be the rejection
// of either side.
type RefusedError struct {
	Reason Reason `json:"reason"`
	// Detail is a line for people.
	Detail string `json:"detail"`
}

// Error returns Detail.
func (r *RefusedError) Error() string { return r.Detail }

func refuse(reason Reason, format string, args ...any) *RefusedError {
	return &RefusedError{Reason: reason, Detail: fmt.Sprintf(format, args...)}
}
