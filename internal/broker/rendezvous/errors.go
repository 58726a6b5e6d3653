package rendezvous

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/weirstream/weir/internal/formats/duration"
)

// RefusedError means that the brokers do not let this process into the group, and that a retry
// cannot change that.
type RefusedError struct {
	Group string
	// Reason names the cause and the fix.
	Reason string
}

// Error names the group, the cause and the fix.
func (e *RefusedError) Error() string {
	return fmt.Sprintf("cluster.group: cannot join the consumer group %s, in which the instances find each other: %s",
		e.Group, e.Reason)
}

// OperatorDecides marks the error as one that an administrator must fix. A restart cannot help.
// The sidecar's failure.NeedsIntervention tests for this method.
func (e *RefusedError) OperatorDecides() bool { return true }

// errForeign means that the group belongs to another application or job.
var errForeign = errors.New("the group belongs to another application or job")

// refusal returns a *RefusedError if err needs an administrator, and nil otherwise.
func (g *Group) refusal(err error) error {
	var reason string
	switch {
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		reason = "GROUP_AUTHORIZATION_FAILED (30); grant this user the Read ACL on the group, " +
			"or set cluster.group to a group that it may read"
	// A join gets INCONSISTENT_GROUP_PROTOCOL if the members use another protocol, and
	// GROUP_ID_NOT_FOUND if the group is of a type that a classic member cannot join.
	case errors.Is(err, errForeign), errors.Is(err, kerr.InconsistentGroupProtocol), errors.Is(err, kerr.GroupIDNotFound):
		reason = "another application or another job uses the group; set cluster.group to an unused name"
	case errors.Is(err, kerr.InvalidSessionTimeout):
		reason = fmt.Sprintf(
			"INVALID_SESSION_TIMEOUT (26); cluster.group_timeout is %v, expected a value between the brokers' "+
				"group.min.session.timeout.ms and group.max.session.timeout.ms", duration.Format(g.opts.Session))
	default:
		return nil
	}
	return &RefusedError{Group: g.opts.Name, Reason: reason}
}

// needsRejoin reports whether err is a response by which the broker asks the member to join again.
func needsRejoin(err error) bool {
	return errors.Is(err, kerr.RebalanceInProgress) || errors.Is(err, kerr.IllegalGeneration) ||
		errors.Is(err, kerr.UnknownMemberID) ||
		errors.Is(err, kerr.MemberIDRequired)
}
