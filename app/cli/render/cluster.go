package render

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/formats/duration"
)

// Cluster writes the state of a cluster as human-readable text.
func Cluster(w io.Writer, sc Screen, c admin.Cluster) error {
	var b strings.Builder
	line := func(name, format string, args ...any) {
		fmt.Fprintf(&b, "%-13s %s\n", name, fmt.Sprintf(format, args...))
	}
	line("cluster", "%s of job %s, as %s sees it", cmp.Or(c.Cluster, "none yet"), c.Job, c.Instance)
	line("leader", "%s, term %d; %s is %s", leaderText(sc, c), c.Term, c.Instance, c.Role)
	voters, answering, known := votes(c)
	if known {
		line("voters", "%s", Quorum(voters, answering))
	} else {
		line("voters", "%d, of which %d must answer", voters, admin.Majority(voters))
	}
	line("log", "committed up to %d, applied up to %d", c.LogCommitted, c.LogApplied)
	line("attempt", "%s", clusterAttempt(c))
	line("checkpoint", "%s", clusterCheckpoints(c))
	rows := clusterRows(c)
	if len(rows) > 1 {
		b.WriteString("\n")
	}
	if err := Table(&b, rows); err != nil {
		return err
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func leaderText(sc Screen, c admin.Cluster) string {
	if c.Leader == "" {
		return sc.Paint(Red, "none known")
	}
	return c.Leader
}

// votes counts the voters, and those among them that respond. Only the leader knows which members
// respond. If c came from another instance, answering is incomplete, and known is false.
func votes(c admin.Cluster) (voters, answering int, known bool) {
	known = true
	for _, s := range c.Servers {
		if !s.Voter {
			continue
		}
		voters++
		switch {
		case s.LostSeconds == nil:
			known = false
		case *s.LostSeconds == 0:
			answering++
		}
	}
	return voters, answering, known
}

// Quorum describes how many voters there are, and how many more may fail.
func Quorum(voters, answering int) string {
	need := admin.Majority(voters)
	spare := answering - need
	switch {
	case spare < 0:
		return fmt.Sprintf("%d, of which %d must answer, and only %d do", voters, need, answering)
	case spare == 0:
		return fmt.Sprintf("%d, of which %d must answer, and %d do: none may be lost", voters, need, answering)
	}
	return fmt.Sprintf("%d, of which %d must answer, and %d do: %d may be lost", voters, need, answering, spare)
}

func clusterAttempt(c admin.Cluster) string {
	if c.Attempt == 0 {
		return "none yet"
	}
	text := fmt.Sprintf("%d, begun by %s", c.Attempt, c.Coordinator)
	if len(c.Participants) > 0 {
		text += ", of " + strings.Join(c.Participants, ", ")
	}
	return text
}

func clusterCheckpoints(c admin.Cluster) string {
	text := "none committed yet"
	if c.Committed > 0 {
		text = fmt.Sprintf("%d committed", c.Committed)
	}
	if len(c.Prepared) > 0 {
		text += fmt.Sprintf(", prepared: %s", strings.Trim(fmt.Sprint(c.Prepared), "[]"))
	}
	return text
}

// clusterRows lists the members. The column DISK has the incarnation, which changes when an
// instance returns without its Raft log.
func clusterRows(c admin.Cluster) [][]string {
	rows := [][]string{{"INSTANCE", "ADDRESS", "VOTE", "ANSWERS", "DISK"}}
	for _, s := range c.Servers {
		vote := "spare"
		if s.Voter {
			vote = "voter"
		}
		rows = append(rows, []string{s.Instance, s.Address, vote, answersText(c, s), s.Incarnation})
	}
	return rows
}

// answersText returns the cell that tells whether the member s responds to the leader. "asked"
// marks the instance that has supplied c, if it is not the leader: it is evidently alive.
func answersText(c admin.Cluster, s admin.ClusterServer) string {
	switch {
	case s.Instance == c.Leader:
		return "leads"
	case s.LostSeconds == nil && s.Instance == c.Instance:
		return "asked"
	case s.LostSeconds == nil:
		return "?" // only the leader knows
	case *s.LostSeconds == 0:
		return "yes"
	}
	lost := time.Duration(*s.LostSeconds * float64(time.Second))
	return "not for " + duration.Format(lost.Round(100*time.Millisecond))
}
