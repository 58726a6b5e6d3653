package admin

import (
	"context"
	"fmt"
	"time"
)

// ClusterSchemaVersion is the version of the Cluster document. It is raised only for a change that
// would mislead a client written for the previous version.
const ClusterSchemaVersion = 1

// Group is the server's access to the cluster of a job with several instances. Any goroutine may
// call its methods.
type Group interface {
	// Cluster returns the cluster as this instance sees it. It returns false until the instance has
	// opened its Raft log. It does not block.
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
	// Instance names the instance that responds. Cluster names its cluster, and is empty until the
	// instance has joined one.
	Instance string `json:"instance"`
	Cluster  string `json:"cluster"`
	// Role is leader, follower, candidate or shutdown. The leader coordinates the job.
	Role string `json:"role"`
	// Leader names the Raft leader. It is empty if this instance knows none.
	Leader string `json:"leader"`
	Term   uint64 `json:"term"`
	// LogCommitted and LogApplied are the commit index and the applied index of the Raft log.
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
	// Incarnation tells the disks of one instance apart: an instance that has lost its Raft log
	// returns under the same name with another incarnation.
	Incarnation string `json:"incarnation"`
	// Address is where the other instances reach it.
	Address string `json:"address"`
	// Voter is true if the member counts towards the Raft majority. The table of members that the
	// CLI prints shows a non-voter as "spare". That is unrelated to the spares of a roll, which are
	// instances with another revision.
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

// Reason says why the server refused a request, such as a change of the cluster.
type Reason string

// The reasons.
const (
	// NotCoordinator: this instance is not the coordinator. Ask the coordinator, if there is one.
	NotCoordinator Reason = "not_coordinator"
	// NotMember: the cluster has no such instance.
	NotMember Reason = "not_member"
	// NoQuorum: after the change, too few voters would respond to form a majority.
	NoQuorum Reason = "no_quorum"
	// NotReady: this instance takes part in no cluster yet, or another change is under way.
	NotReady Reason = "not_ready"
	// NotAllowed: the caller may not change anything.
	NotAllowed Reason = "not_allowed"
	// Unauthorized: the server has a token, and the request has no token or a wrong one.
	Unauthorized Reason = "unauthorized"
	// OneInstance: the job has no cluster.
	OneInstance Reason = "one_instance"
)

// ChangeError is a refused request. Despite its name it is not only for changes of the cluster: a
// denied access, a refused stop and a failed handover use it too.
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
