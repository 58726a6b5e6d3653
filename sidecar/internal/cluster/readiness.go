package cluster

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/record"
)

// readiness tells whether this instance is fully part of the job. A rolling restart waits for that
// before it takes down the next instance. An instance that is excluded because of its pipeline is
// ready once it votes: a pipeline change must be able to continue, and the last instance with the
// old pipeline hands the job to the others.
type readiness struct {
	id string
	// raft is the cluster as this instance has it in its log.
	raft raftcoord.Status
	// attempt is the last one in which this instance was a worker.
	attempt record.Attempt
	// joinAtOnce says that a spare is about to be taken in.
	joinAtOnce bool
}

func (c *Node) readiness(attempt record.Attempt) readiness {
	return readiness{c.port.Instance(), c.raft.Status(), attempt, c.settings.JoinAtOnce}
}

// lacks says what is missing until the instance has its place in the job, as that shows itself, and a checkpoint was committed since;
// "" where nothing is.
func (s readiness) lacks(job *admin.Status) string {
	if lacks := s.lacksVote(); lacks != "" {
		return lacks
	}
	i := slices.IndexFunc(job.Members, func(m admin.Member) bool { return m.Instance == s.id })
	if i < 0 {
		return "no coordinator lists it as a member"
	}
	switch own := job.Members[i]; {
	case own.Unable:
		return own.LeftOut
	case own.Role == admin.RoleSpare && own.LeftOut == "" && s.joinAtOnce:
		return "it is connected and waits for a rebalance"
	case own.Role != admin.RoleSpare && int64(s.attempt) != job.Attempt:
		return fmt.Sprintf("it is in attempt %d, and the job is in attempt %d", s.attempt, job.Attempt)
	case int64(s.raft.State.Attempt) < job.Attempt:
		return fmt.Sprintf("its Raft log is behind: it has attempt %d, and the job is in %d", s.raft.State.Attempt, job.Attempt)
	case job.Checkpoints.Committed == nil || job.Checkpoints.Committed.Restored || job.Checkpoints.Committed.CurrentAt().Before(own.Since):
		return "no checkpoint has been committed since it joined"
	}
	return ""
}

// lacksVote says whether the instance has to become a voter, or a member at all. Where as many vote as may, one without a vote is complete.
func (s readiness) lacksVote() string {
	voters, is, votes := 0, false, true
	for _, of := range s.raft.Servers {
		if of.Voter {
			voters++
		}
		if of.Instance == s.id { // twice while a new disk takes the place of an old one
			is, votes = true, votes && of.Voter
		}
	}
	switch {
	case !is:
		return "it is not a member of the cluster"
	case !votes && voters < s.raft.MaxVoters:
		return "it has no vote in the cluster"
	}
	return ""
}

// memberOf is an instance in a picture of the job, the zero value where that does not have it.
func memberOf(instance string, job *admin.Status) admin.Member {
	for _, m := range job.Members {
		if m.Instance == instance {
			return m
		}
	}
	return admin.Member{}
}
