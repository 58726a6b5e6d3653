package cluster

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
)

// A connected instance may be unable to work: it cannot reach a peer or Kafka, or its disk hangs.
// Every attempt with it fails then. An instance that causes two consecutive attempts to fail before
// their first commit is therefore excluded for a while. One failure proves little, because a killed
// instance makes others fail too.

// The first exclusion lasts minExclusion. If the instance fails again after the others have made
// progress without it, the period triples, up to maxExclusion. It grows because each new try
// restarts the attempt, which interrupts the working instances.
const minExclusion, maxExclusion = time.Minute, 10 * time.Minute

// blocklist holds the instances that are excluded for a while. Any goroutine may use it.
type blocklist struct {
	mu sync.Mutex
	// of holds the recorded failures by the ID of the instance.
	of map[string]*exclusion
	// processes holds the ID of the last connected process of each instance.
	processes map[string]string
}

// exclusion is a period in which an instance gets no subtasks. The first failure is only recorded:
// its period is zero.
type exclusion struct {
	until   time.Time
	lasts   time.Duration
	because error
	// missed is true if the others have committed a checkpoint without the instance.
	missed bool
}

// add records a failure that is attributed to instance and returns how long the instance is
// excluded. If another instance, namedBy, reported the failure, either end of the link may be
// broken, so the failure counts against both.
func (u *blocklist) add(instance, namedBy string, because error) time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.of == nil {
		u.of = map[string]*exclusion{}
	}
	if namedBy != "" && u.of[namedBy] == nil {
		u.of[namedBy] = &exclusion{}
	}
	s := u.of[instance]
	switch {
	case s == nil:
		s = &exclusion{}
		u.of[instance] = s
	case s.lasts == 0:
		s.lasts = minExclusion
	case s.missed:
		s.lasts = min(3*s.lasts, maxExclusion)
	}
	s.until, s.because, s.missed = time.Now().Add(s.lasts), because, false
	return s.lasts
}

// worked records that an attempt of the given members has committed a checkpoint. It clears their
// failures, and notes for all other instances that the job has made progress without them.
func (u *blocklist) worked(members []control.Member) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for id, s := range u.of {
		if slices.ContainsFunc(members, func(m control.Member) bool { return m.ID == id }) {
			delete(u.of, id)
		} else {
			s.missed = true
		}
	}
}

// connected clears the failures of an instance if it connects with a new process.
func (u *blocklist) connected(instance, process string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.processes == nil {
		u.processes = map[string]string{}
	}
	if u.processes[instance] != process {
		delete(u.of, instance)
	}
	u.processes[instance] = process
}

// reason returns why an instance is currently excluded, or "".
func (u *blocklist) reason(instance string) string {
	u.mu.Lock()
	defer u.mu.Unlock()
	s := u.of[instance]
	if s == nil || time.Now().After(s.until) {
		return ""
	}
	return fmt.Sprintf("the last attempts with this instance failed; it is excluded until %s: %s",
		s.until.Format(time.TimeOnly),
		redact.Error(s.because))
}

// stepDownAfter is the number of consecutive local failures after which another instance should
// coordinate. The cause may be limited to this machine, as when only it cannot reach Kafka.
const stepDownAfter = 2

var errStepDown = errors.New("two consecutive attempts failed on this coordinator; transferring leadership")

// AttemptEnded updates the blocklist after an attempt of the given members. committed is true if
// the attempt committed a checkpoint. AttemptEnded returns an error if this instance should step
// down. That happens after stepDownAfter failures in a row for which no other instance is to blame.
func (c *Node) AttemptEnded(members []control.Member, committed bool, err error) error {
	// An instance that wants to leave may have been held back because the attempt needed its vote;
	// see departure.go. announce wakes the goroutine that can now let it go.
	c.needsMajority.Store(false)
	c.registry.announce()
	id, namedBy := suspect(c.port.Instance(), err)
	lost, remote := (*failure.LostMemberError)(nil), (*failure.RemoteError)(nil)
	switch {
	case committed:
		c.registry.blocklist.worked(members)
	case id != "":
		if lasts := c.registry.blocklist.add(id, namedBy, err); lasts > 0 {
			c.log().Warn("an instance is temporarily excluded because attempts with it fail", "instance", id,
				"for", lasts, "error", err)
			time.AfterFunc(lasts, c.registry.announce)
		}
	// The error arose on this coordinator, and points to no other instance.
	case err != nil && !errors.As(err, &lost) && !errors.As(err, &remote):
		c.failed++
		if c.failed < stepDownAfter {
			return nil
		}
		c.failed = 0
		return fmt.Errorf("%w: %w", errStepDown, err)
	}
	c.failed = 0
	return nil
}

// suspect returns the instance that caused an attempt to fail, or "" if none stands out. If one
// worker cannot reach another, the suspect is the unreachable one, and namedBy is the one that has
// reported it. The coordinator is never the suspect: a worker that cannot reach it is blamed
// itself.
func suspect(coordinator string, err error) (instance, namedBy string) {
	var link *failure.LinkError
	var slow *failure.SlowMemberError
	var lost *failure.LostMemberError
	var remote *failure.RemoteError
	switch {
	case errors.As(err, &link):
		return link.Instance, ""
	case errors.As(err, &slow) && slow.Instance != coordinator:
		return slow.Instance, ""
	// A disconnected instance counts too. It may reconnect at once, and be lost again each time that
	// it gets work.
	case errors.As(err, &lost):
		return lost.Instance, ""
	// No worker is to blame for an error of the coordinator, for an error that needs an
	// administrator, or for transactions that another process has fenced.
	case !errors.As(err, &remote) || remote.Fault.Decides || remote.Fault.Fenced:
		return "", ""
	case remote.Fault.Unlinked != "" && remote.Fault.Unlinked != coordinator:
		return remote.Fault.Unlinked, remote.Fault.Instance
	case remote.Fault.Unlinked != "", slices.Contains(machineCauses, jobstatus.Cause(remote.Fault.Cause)):
		return remote.Fault.Instance, ""
	}
	return "", "" // the instance may be misconfigured, which needs an administrator
}

// machineCauses are the causes of failures that another machine may not have.
var machineCauses = []jobstatus.Cause{jobstatus.CauseKafka, jobstatus.CauseStore, jobstatus.CauseState}
