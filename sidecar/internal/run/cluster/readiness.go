package cluster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/record"
)

// readiness tells whether this instance is fully part of the job. A rolling restart waits for that
// before it takes down the next instance.
//
// An instance with a new revision is ready once it is a voter and has checked that its revision
// could continue the job (see verdict). A revision that fails the check therefore halts the roll.
// Once the new revision has a majority, the instance is not ready until the job has switched to
// that revision and committed a checkpoint. If the switch fails, the job returns to the instances
// with the old revision, so the roll must not stop them earlier.
type readiness struct {
	id string
	// raft is the cluster as this instance has it in its log.
	raft raftcoord.Status
	// attempt is the last one in which this instance was a worker.
	attempt record.Attempt
	// joinAtOnce is true if a spare that joins gets subtasks immediately.
	joinAtOnce bool
	// A spare is ready without subtasks once the job has this many workers. A Kubernetes Deployment
	// then stops an old pod while the new one waits, so that one restart of the job serves both the
	// join and the leave.
	enough   int
	revision string
	// check tells whether the revision of this instance could continue the job.
	check verdict
	// store is nil if this instance is known to use the job's checkpoint store. Otherwise it says why
	// that is not known.
	store error
}

func (c *Node) readiness(attempt record.Attempt) readiness {
	return readiness{
		id: c.port.Instance(), raft: c.raft.Status(), attempt: attempt, joinAtOnce: c.settings.JoinAtOnce,
		enough: min(c.settings.Expect, c.opts.Settings.Subtasks), revision: c.revision, check: c.check.verdict(),
		store: c.store.result(),
	}
}

// lacks returns why the instance is not ready, or "". The job's status must show the instance as
// a worker of the current attempt, or as a spare that is not about to get subtasks. It must also
// show a checkpoint that was committed after the instance joined.
func (s readiness) lacks(job *jobstatus.Status) string {
	if lacks := s.lacksVote(); lacks != "" {
		return lacks
	}
	i := slices.IndexFunc(job.Members, func(m jobstatus.Member) bool { return m.Instance == s.id })
	if i < 0 {
		return "no coordinator lists it as a member"
	}
	switch own := job.Members[i]; {
	// LeftOut is the coordinator's reason for giving a spare no subtasks. It prevents readiness if
	// the instance is unable to work, or if the check of its revision has failed or is pending.
	case own.Unable:
		return own.LeftOut
	case own.LeftOut != "" && s.check.Result == jobstatus.CheckFailed:
		return unfitReason(s.revision, s.check.Error)
	case own.LeftOut != "" && s.check.Result == jobstatus.CheckPending:
		return strings.TrimSuffix("it checks whether its revision can take over the job: "+s.check.Error, ": ")
	case own.TakesOver && s.check.Result == jobstatus.CheckPassed:
		return "its revision is about to take over the job, and has not committed a checkpoint yet"
	// The job has too few workers, so this spare is about to get subtasks.
	case own.Role == jobstatus.RoleSpare && own.LeftOut == "" && s.joinAtOnce &&
		workers(job) < min(s.enough, subtasks(job)):
		return "it is connected and waits for a rebalance"
	case own.Role != jobstatus.RoleSpare && int64(s.attempt) != job.Attempt:
		return fmt.Sprintf("it is in attempt %d, and the job is in attempt %d", s.attempt, job.Attempt)
	case int64(s.raft.State.Attempt) < job.Attempt:
		return fmt.Sprintf("its Raft log is behind: it has attempt %d, and the job is in %d",
			s.raft.State.Attempt, job.Attempt)
	// A checkpoint that the attempt has only restored does not show that the job works.
	case job.Checkpoints.Committed == nil || job.Checkpoints.Committed.Restored ||
		job.Checkpoints.Committed.CurrentAt().Before(own.Since):
		return "no checkpoint has been committed since it joined"
	}
	return ""
}

// lacksState returns why a spare is not ready while it preloads the state of subtasks that are to
// move to it. The text gives the progress of the download. In any other case the result is "".
func (s readiness) lacksState(job *jobstatus.Status) string {
	p := job.Peers.Preload
	if p == nil || !p.Move || memberOf(s.id, job).Role != jobstatus.RoleSpare {
		return ""
	}
	return "it has preloaded " + p.String()
}

// lacksStore returns why a spare cannot rely on its checkpoint store, or "".
func (s readiness) lacksStore(job *jobstatus.Status) string {
	if s.store == nil || memberOf(s.id, job).Role != jobstatus.RoleSpare {
		return ""
	}
	return s.store.Error()
}

// workers counts the instances that run subtasks.
func workers(job *jobstatus.Status) (n int) {
	for _, m := range job.Members {
		if m.Role != jobstatus.RoleSpare {
			n++
		}
	}
	return n
}

// subtasks counts the subtasks of the job. Their number depends on the coordinator's settings
// cluster.expect and parallelism. During a roll that changes those settings, this instance's own
// settings would give another number.
func subtasks(job *jobstatus.Status) (n int) {
	for _, m := range job.Members {
		n += len(m.Subtasks)
	}
	return n
}

// lacksVote returns why the instance's Raft membership is incomplete, or "". A non-voter is
// complete if the cluster already has MaxVoters voters.
func (s readiness) lacksVote() string {
	voters, is, votes := 0, false, true
	for _, of := range s.raft.Servers {
		if of.Voter {
			voters++
		}
		// While an instance with a new disk replaces its former self, it has two entries. It counts as
		// a voter only if both are voters.
		if of.Instance == s.id {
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

// memberOf returns the entry of instance in a job status, or the zero value.
func memberOf(instance string, job *jobstatus.Status) jobstatus.Member {
	for _, m := range job.Members {
		if m.Instance == instance {
			return m
		}
	}
	return jobstatus.Member{}
}
