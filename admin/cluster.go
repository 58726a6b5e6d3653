package admin

import (
	"context"
	"fmt"
	"time"
)

// ClusterSchemaVersion is the version of the Cluster document. It goes up when a reader of the old one would be misled.
const ClusterSchemaVersion = 1

// Group is the server's access to the cluster of a job with several instances. Any goroutine may
// call its methods.
type Group interface {
	// Cluster is the cluster as this instance sees it; false before it has opened its log. It does not block.
	Cluster() (Cluster, bool)
	// Remove removes an instance from the cluster permanently. A *ChangeError means that nothing
	// changed. After any other error the outcome is unknown.
	Remove(ctx context.Context, instance string) (Removal, error)
}

// Cluster is the document of /api/v1/cluster: the Raft membership of a job, as one instance sees
// it.
type Cluster struct {
	// SchemaVersion and Time are filled in by the server.
	SchemaVersion int `json:"schema_version"`
	// Time is when the document was created.
	Time time.Time `json:"time"`
	Job  string    `json:"job"`
	// Instance is the one that answers; Cluster names the cluster it belongs to, empty before it does.
	Instance string `json:"instance"`
	Cluster  string `json:"cluster"`
	// Role is leader, follower, candidate or shutdown. The leader coordinates the job.
	Role string `json:"role"`
	// Leader is the instance that leads, empty where this one knows none.
	Leader string `json:"leader"`
	Term   uint64 `json:"term"`
	// LogCommitted and LogApplied are indices of the log.
	LogCommitted uint64 `json:"log_committed"`
	LogApplied   uint64 `json:"log_applied"`
	// Servers are the members of the cluster.
	Servers []ClusterServer `json:"servers"`
	// Attempt is the newest attempt, 0 before the first; Coordinator began it, Participants run it.
	Attempt      int64    `json:"attempt"`
	Coordinator  string   `json:"coordinator"`
	Participants []string `json:"participants"`
	// Prepared are the checkpoints that wait for their commit, Committed is the last one known to
	// be committed, 0 before the first.
	Prepared  []int64 `json:"prepared"`
	Committed int64   `json:"committed"`
}

// ClusterServer is a member of the cluster: an instance together with its disk.
type ClusterServer struct {
	Instance string `json:"instance"`
	// Incarnation tells the disks of one instance apart.
	Incarnation string `json:"incarnation"`
	// Address is where the other instances reach it.
	Address string `json:"address"`
	// Voter says that it counts for the majority; others are spares.
	Voter bool `json:"voter"`
	// LostSeconds is how long the server has been unresponsive, or 0. Only the leader reports it.
	LostSeconds *float64 `json:"lost_seconds,omitempty"`
}

// Majority returns the quorum of the given number of voters. The job needs a quorum to have a
// coordinator.
func Majority(voters int) int { return voters/2 + 1 }

// Removal describes a cluster after the removal of an instance.
type Removal struct {
	// Instance was taken out.
	Instance string `json:"instance"`
	// Voters is the number of remaining voters, Quorum their majority, and Answering the number
	// that respond.
	Voters    int `json:"voters"`
	Quorum    int `json:"quorum"`
	Answering int `json:"answering"`
}

// Reason says why a cluster was not changed.
type Reason string

// The reasons.
const (
	// NotCoordinator: another instance coordinates, which is to be asked, or none.
	NotCoordinator Reason = "not_coordinator"
	// NotMember: the cluster has no such instance.
	NotMember Reason = "not_member"
	// NoQuorum: too few voters would be left that answer.
	NoQuorum Reason = "no_quorum"
	// NotReady: this instance takes part in no cluster yet, or another change is under way.
	NotReady Reason = "not_ready"
	// NotAllowed: the caller may not change anything.
	NotAllowed Reason = "not_allowed"
	// Unauthorized: the server has a token, and the request has none or another.
	Unauthorized Reason = "unauthorized"
	// OneInstance: the job has no cluster.
	OneInstance Reason = "one_instance"
)

// ChangeError means that a cluster was not changed, or cannot be shown.
type ChangeError struct {
	Reason Reason `json:"reason"`
	// Text is a line for people that says what to do.
	Text string `json:"error"`
}

// NewChangeError returns a ChangeError with a formatted text.
func NewChangeError(reason Reason, format string, args ...any) *ChangeError {
	return &ChangeError{reason, fmt.Sprintf(format, args...)}
}

// Error returns Text.
func (e *ChangeError) Error() string { return e.Text }

// OperatorDecides reports whether the error needs an administrator, because the change would break
// the quorum.
func (e *ChangeError) OperatorDecides() bool { return e.Reason == NoQuorum }
