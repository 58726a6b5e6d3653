package jobstatus

import (
	"fmt"
	"strings"
)

// tolerantSize is the size of the smallest cluster that survives the loss of an instance.
const tolerantSize = 3

// missingMembers finds the instances that a cluster has lost. An ephemeral cluster forgets its
// absent members, so it is reported only once it has fewer than cluster.expect and too few to
// survive another loss.
func missingMembers(s *Status) *Diagnosis {
	d := &Diagnosis{Level: Degraded}
	switch {
	case len(s.AbsentMembers) > 0:
		d.Text = fmt.Sprintf("The coordinator has no connection to %s: %s.",
			counted(int64(len(s.AbsentMembers)), "instance"), strings.Join(s.AbsentMembers, ", "))
		d.Advice = "The job stops without a majority. Bring each instance back, " +
			"or run weir cluster remove for it at the leader."
	case len(s.Members) < min(s.ExpectedMembers, tolerantSize):
		d.Text = fmt.Sprintf("The cluster has %d of %d instances (cluster.expect).", len(s.Members), s.ExpectedMembers)
		d.Advice = "The next loss interrupts the job. Start another instance."
	default:
		return nil
	}
	return d
}

// impairedMembers finds the instances that are connected, but cannot do their work. There are two
// cases: the instance is excluded because it cannot run the job (Member.Unable), or it cannot reach
// a broker or a destination and has not been excluded. operationWarnings reports the instances that
// are excluded for other reasons.
func impairedMembers(s *Status) *Diagnosis {
	var texts []string
	for _, m := range s.Members {
		switch {
		case m.Unable:
			texts = append(texts, quoted(exclusionText(m)))
		case len(m.Unreachable) > 0 && m.LeftOut == "":
			texts = append(texts, fmt.Sprintf("Instance %s cannot reach %s.", m.Instance, strings.Join(m.Unreachable, ", ")))
		}
	}
	if len(texts) == 0 {
		return nil
	}

	d := &Diagnosis{Level: Degraded, Text: texts[0]}
	if len(texts) > 1 {
		d.Text += fmt.Sprintf(" The job has %s with a problem.", counted(int64(len(texts)-1), "more instance"))
	}
	return d
}

func exclusionText(m Member) string {
	return fmt.Sprintf("Instance %s is excluded: %s", m.Instance, m.LeftOut)
}

// WaitsForService reports whether the job waits because its calls to a service fail. An outage that
// only an instance without subtasks has does not count, because that instance processes no records.
func (s *Status) WaitsForService() bool { return unavailableService(s) != nil }
