package probe

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weirstream/weir/sidecar/control"
)

// Results are what the probes of one instance have found.
type Results []control.Probe

// fails reports whether p counts as a failure. Probes on demand begin only when the job has a
// problem, and often on a connection that has expired. Their first failures therefore prove little,
// and only steady ones count.
func fails(p control.Probe) bool { return p.Error != "" && (p.Steady || !p.Kind.OnDemand()) }

// doubtful reports whether the target fails or is on probation.
func doubtful(p control.Probe) bool        { return fails(p) || p.Probation }
func reaches(p control.Probe) bool         { return p.Error == "" && !p.Probation }
func reachesSteadily(p control.Probe) bool { return p.Error == "" && p.Steady }

// has reports whether the result for the same target as that of p passes test.
func (ps Results) has(p control.Probe, test func(control.Probe) bool) bool {
	return slices.ContainsFunc(ps, func(own control.Probe) bool {
		return own.Kind == p.Kind && own.Name == p.Name && test(own)
	})
}

func (ps Results) filter(keep func(control.Probe) bool) (kept Results) {
	for _, p := range ps {
		if keep(p) {
			kept = append(kept, p)
		}
	}
	return kept
}

// Brokers returns the results for brokers.
func (ps Results) Brokers() Results {
	return ps.filter(func(p control.Probe) bool { return p.Kind == control.TargetBroker })
}

// Sound reports whether no target fails or is on probation. Only then is it worth a restart to give
// the instance subtasks.
func (ps Results) Sound() bool { return !slices.ContainsFunc(ps, doubtful) }

// Unreachable returns the names of the brokers and destinations that the status lists as
// unreachable. works is true if the instance has subtasks. If it has none, the targets on probation
// are listed too.
func (ps Results) Unreachable(works bool) (names []string) {
	for _, p := range ps {
		if p.Kind.OnDemand() && (fails(p) || p.Probation && !works) {
			names = append(names, p.Name)
		}
	}
	return names
}

// Reason explains why the instance has no subtasks. It is "" if the results are Sound.
func (ps Results) Reason() string {
	problems := append(ps.filter(fails), ps.filter(doubtful)...)
	if len(problems) == 0 {
		return ""
	}

	p := problems[0]
	switch {
	case p.Error == "":
		return Describe(p) + " is usable again, and the instance gets subtasks if it stays so"
	case p.Kind == control.TargetDisk:
		return p.Error + ", so the instance runs no subtasks; free some space there"
	}
	return fmt.Sprintf("%s is unreachable, so it runs no subtasks until the %s answers: %s", Describe(p), p.Kind, p.Error)
}

// Describe names the target of p in a sentence.
func Describe(p control.Probe) string {
	if p.Kind.OnDemand() {
		return p.Name
	}
	return fmt.Sprintf("the %s of %s", p.Kind, p.Name)
}

// Instance is an instance that could run subtasks.
type Instance struct {
	Probes Results
	// Works is true if the instance has subtasks in the latest attempt.
	Works bool
}

// Cluster has the instances of one revision, by their IDs.
type Cluster map[string]Instance

// has reports whether any instance has a result for the target of p that passes test.
func (c Cluster) has(p control.Probe, test func(control.Probe) bool) bool {
	for _, in := range c {
		if in.Probes.has(p, test) {
			return true
		}
	}
	return false
}

// Lacks returns the targets that another instance reaches and the instance id does not. If the
// instance has subtasks, its probe must fail, and another instance must reach the target steadily.
// If it has none, less evidence is enough, because nothing has to move: a probation counts as a
// failure, and the success of the other instance need not be steady.
func (c Cluster) Lacks(id string) Results {
	in := c[id]
	return in.Probes.filter(func(p control.Probe) bool {
		return fails(p) && c.has(p, reachesSteadily) || !in.Works && doubtful(p) && c.has(p, reaches)
	})
}

// hasBetter reports whether some instance is better off than one that cannot reach the targets in
// lacks. It is if it lacks fewer brokers, or as many brokers and fewer targets in all.
func (c Cluster) hasBetter(lacks Results) bool {
	for id := range c {
		other := c.Lacks(id)
		if cmp.Or(len(other.Brokers())-len(lacks.Brokers()), len(other)-len(lacks)) < 0 {
			return true
		}
	}
	return false
}

// Excludes reports whether an instance should get no subtasks in a new attempt. That is the case if
// another instance lacks less.
func (c Cluster) Excludes(id string) bool { return c.hasBetter(c.Lacks(id)) }

// CutOff returns the targets because of which the work of an instance must move now, or nil. It
// applies the three conditions of the package comment. stalled is true if the job is stalled. The
// result is also nil if no other instance lacks less.
func (c Cluster) CutOff(id string, stalled bool) Results {
	lost := c.Lacks(id).filter(func(p control.Probe) bool {
		return fails(p) && p.Steady && c.has(p, reachesSteadily) && (stalled || p.Kind == control.TargetDisk)
	})
	if len(lost) == 0 || !c.hasBetter(lost) {
		return nil
	}
	return lost
}

// Replaces reports whether an instance is a better coordinator than one that has lost the given
// brokers. It must reach at least one of them steadily, and lack fewer brokers than were lost.
func (c Cluster) Replaces(id string, lost Results) bool {
	reached := func(p control.Probe) bool { return c[id].Probes.has(p, reachesSteadily) }
	return slices.ContainsFunc(lost, reached) && len(c.Lacks(id).Brokers()) < len(lost)
}

// SharesOutages reports whether each target that fails in ps is also down for all of c. An instance
// of another revision with those results is then no worse than the present ones. The instances of c
// may not be probing a broker or a destination at all. The failure of such a target therefore
// counts as shared unless one of them reaches it.
func (c Cluster) SharesOutages(ps Results) bool {
	down := func(p control.Probe) bool { return p.Error != "" }
	up := func(p control.Probe) bool { return p.Error == "" }
	return !slices.ContainsFunc(ps.filter(fails), func(p control.Probe) bool {
		return c.has(p, up) || !c.has(p, down) && !p.Kind.OnDemand()
	})
}
