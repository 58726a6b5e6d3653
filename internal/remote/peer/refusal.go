package peer

import "fmt"

// Reason says why a connection was refused. The values must never change, because they are labels
// of a metric, and are sent to the instance that has dialed.
type Reason string

// The reasons. The last three arise after the handshake, and are passed to Conn.Refuse.
const (
	// ReasonHandshakes and ReasonConnections mean that the accepting side has reached a limit.
	// ReasonTimeout means that the handshake timed out.
	ReasonHandshakes  Reason = "handshakes"
	ReasonConnections Reason = "connections"
	ReasonTimeout     Reason = "timeout"
	// ReasonTLS means that the TLS handshake has failed. That includes a certificate that lacks the
	// role, the DNS name that every instance's certificate must have.
	ReasonTLS Reason = "tls"
	// ReasonHello means that the first message is not a Weir hello.
	ReasonHello Reason = "hello"
	// ReasonVersion means that the peer speaks another version of the protocol, or too low a level of it.
	// ReasonJob means that it belongs to another job.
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
	// ReasonFrame means that the peer has violated the protocol of the connection's kind, for example
	// with a frame that is too large.
	ReasonFrame Reason = "frame"
	// ReasonMember means that the peer is not, or no longer, a member of the cluster.
	ReasonMember Reason = "member"
	// ReasonAttempt means that the connection is for an attempt in which this instance does not, or no
	// longer, take part.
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
