package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/raftcoord"
)

// TestStanding begins with an instance that has its place, and takes one thing away at a time.
func TestStanding(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		change func(*readiness, *jobstatus.Status)
		want   string
	}{
		"all is there": {func(*readiness, *jobstatus.Status) {}, ""},
		"no member":    {func(s *readiness, _ *jobstatus.Status) { s.raft.Servers = s.raft.Servers[:1] }, "not a member"},
		"no vote":      {func(s *readiness, _ *jobstatus.Status) { s.raft.Servers[1].Voter = false }, "no vote"},
		"enough vote": {func(s *readiness, _ *jobstatus.Status) {
			s.raft.Servers[1].Voter, s.raft.MaxVoters = false, 1
		}, ""},
		"a new disk": {func(s *readiness, _ *jobstatus.Status) {
			s.raft.Servers = append(s.raft.Servers, raftcoord.Server{Instance: "b", Incarnation: "2"})
		}, "no vote"},
		"no coordinator": {func(_ *readiness, j *jobstatus.Status) { j.Members = nil }, "no coordinator"},
		"an older share": {
			func(s *readiness, _ *jobstatus.Status) { s.attempt = 6 }, "in attempt 6, and the job is in attempt 7",
		},
		"an older picture": {
			func(s *readiness, j *jobstatus.Status) { s.attempt, j.Attempt = 8, 7 }, "in attempt 8, and the job is in attempt 7",
		},
		"log behind":        {func(s *readiness, _ *jobstatus.Status) { s.raft.State.Attempt = 6 }, "has attempt 6"},
		"nothing committed": {func(_ *readiness, j *jobstatus.Status) { j.Checkpoints.Committed = nil }, "no checkpoint"},
		"only restored": {
			func(_ *readiness, j *jobstatus.Status) { j.Checkpoints.Committed.Restored = true }, "no checkpoint",
		},
		"a spare": {
			func(s *readiness, j *jobstatus.Status) { s.attempt, j.Members[1].Role = 0, jobstatus.RoleSpare }, "",
		},
		"a spare, not long": {func(_ *readiness, j *jobstatus.Status) {
			j.Members[1].Role, j.Members[1].Since = jobstatus.RoleSpare, now
		}, "no checkpoint"},
		"left out": {func(s *readiness, j *jobstatus.Status) {
			s.joinAtOnce, s.attempt, j.Members[1].Role, j.Members[1].LeftOut = true, 0, jobstatus.RoleSpare, "another pipeline"
		}, ""},
		"a spare beyond the expected instances": {func(s *readiness, j *jobstatus.Status) {
			s.joinAtOnce, s.enough, j.Members[1].Role = true, 1, jobstatus.RoleSpare
		}, ""},
		"a spare that expects more instances than the job has subtasks": {func(s *readiness, j *jobstatus.Status) {
			s.joinAtOnce, j.Members[0].Subtasks, j.Members[1].Role = true, []int{0}, jobstatus.RoleSpare
		}, ""},
		"another revision, unchecked": {otherRevision(jobstatus.CheckPending), "it checks whether"},
		"another revision, unfit":     {otherRevision(jobstatus.CheckFailed), "cannot take over the job: the cause"},
		"another revision, fit":       {otherRevision(jobstatus.CheckPassed), ""},
		"the revision of before":      {otherRevision(jobstatus.CheckSuperseded), ""},
		"another revision with a majority": {func(s *readiness, j *jobstatus.Status) {
			otherRevision(jobstatus.CheckPassed)(s, j)
			j.Members[1].TakesOver = true
		}, "about to take over"},
		"unable": {func(s *readiness, j *jobstatus.Status) {
			s.attempt, j.Members[1].Role, j.Members[1].Unable, j.Members[1].LeftOut =
				0, jobstatus.RoleSpare, true, "its disk hangs"
		}, "its disk hangs"},
		"a spare, not wanted": {
			func(s *readiness, j *jobstatus.Status) { s.joinAtOnce, j.Members[1].Role = true, jobstatus.RoleSpare },
			"waits for a rebalance",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := readiness{
				id: "b", attempt: 7, enough: 2, raft: raftcoord.Status{
					MaxVoters: 5, Servers: []raftcoord.Server{{Instance: "a", Voter: true}, {Instance: "b", Voter: true}},
				},
			}
			s.raft.State.Attempt = 7
			job := jobstatus.Status{
				Attempt: 7, Checkpoints: jobstatus.Checkpoints{Committed: &jobstatus.Committed{Time: now.Add(-time.Second)}},
				Members: []jobstatus.Member{
					{Instance: "a", Role: jobstatus.RoleCoordinator, Subtasks: []int{0, 1}},
					{Instance: "b", Role: jobstatus.RoleWorker, Since: now.Add(-time.Minute)},
				},
			}
			c.change(&s, &job)
			if got := s.lacks(&job); (c.want == "") != (got == "") || !strings.Contains(got, c.want) {
				t.Errorf("%q, want %q", got, c.want)
			}
		})
	}
}

func otherRevision(result jobstatus.CheckResult) func(*readiness, *jobstatus.Status) {
	return func(s *readiness, j *jobstatus.Status) {
		s.check, j.Members[1].Role, j.Members[1].LeftOut =
			verdict{Result: result, Error: "the cause"}, jobstatus.RoleSpare, "another pipeline"
	}
}
