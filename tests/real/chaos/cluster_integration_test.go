//go:build integration

package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/internal/tool/instance"
	"github.com/weirstream/weir/tests/ports"
)

// member is one instance of the job.
type member struct {
	*instance.Instance
	id, http string
}

// several gives the job n instances.
func several(t *testing.T, n int) func(*pipeline) {
	return func(p *pipeline) {
		for range n {
			p.Peers = append(p.Peers, ports.Free(t))
		}
	}
}

// status asks an instance for its picture of the job.
func (m *member) status(ctx context.Context) (s jobstatus.Status, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+m.http+"/api/v1/job", nil)
	if err != nil {
		return s, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return s, err
	}
	defer resp.Body.Close()
	return s, json.NewDecoder(resp.Body).Decode(&s)
}

// with waits until the instances have all taken their places, with a vote and a share of the work,
// and returns one that has a role.
func (b *bed) with(role jobstatus.Role) *member {
	b.t.Helper()
	return b.find(role, func(s jobstatus.Status) bool { return s.Peers == nil || s.Peers.Lacks == "" })
}

// early is with for a fault that may come as soon as all see each other.
func (b *bed) early(role jobstatus.Role) *member {
	b.t.Helper()
	return b.find(role, func(jobstatus.Status) bool { return true })
}

func (b *bed) find(role jobstatus.Role, ready func(jobstatus.Status) bool) (found *member) {
	b.t.Helper()
	b.kafka.Until("all instances at work, one as "+string(role), func(ctx context.Context) error {
		var of []*member
		for _, m := range b.members {
			s, err := m.status(ctx)
			if err != nil {
				return err
			}
			if s.State != jobstatus.Running || len(s.Members) != len(b.members) || !ready(s) {
				return fmt.Errorf("%s is %s (%s) and sees %d instances: %+v", m.id, s.State, s.Reason, len(s.Members), s.Peers)
			}
			for _, seen := range s.Members {
				if seen.Instance == m.id && seen.Role == role {
					of = append(of, m)
				}
			}
		}
		if len(of) == 0 {
			return errors.New("none has the role")
		}
		found = of[b.random.IntN(len(of))]
		return nil
	})
	return found
}

func (b *bed) anyMember() *member { return b.members[b.random.IntN(len(b.members))] }

func (b *bed) restart(m *member) {
	b.t.Helper()
	b.faults.jobs++
	b.must(m.Kill())
	b.must(m.Start())
}

// killSoon restarts any instance, before or after the job has noticed the last fault.
func (b *bed) killSoon() {
	b.t.Helper()
	b.wait(b.between(0, 2*time.Second))
	b.restart(b.anyMember())
}

// killAll ends all instances with SIGKILL.
func (b *bed) killAll() {
	b.t.Helper()
	for _, m := range b.members {
		b.must(m.Kill())
	}
	b.faults.jobs += len(b.members)
}

func (b *bed) startAll(env ...string) {
	b.t.Helper()
	for _, m := range b.members {
		b.must(m.Start(env...))
	}
}

func (b *bed) pause(m *member, d time.Duration) {
	b.t.Helper()
	b.must(m.Signal(syscall.SIGSTOP))
	b.wait(d)
	b.must(m.Signal(syscall.SIGCONT))
}

// memberFaults are those of a job of several instances. The long form adds all faults of Kafka. The
// short form adds two, and leaves the others to TestAtRandom.
func memberFaults() []fault {
	all := []fault{
		{"coordinator killed", 4, func(b *bed) { b.restart(b.early(jobstatus.RoleCoordinator)) }},
		{"worker killed", 4, func(b *bed) { b.restart(b.early(jobstatus.RoleWorker)) }},
		{"instance killed, another while that is noticed", 2, func(b *bed) {
			m := b.anyMember()
			b.must(m.Kill())
			b.wait(b.between(0, time.Second))
			b.restart(b.anyMember())
			if m.Exited() == nil {
				b.must(m.Start())
			}
		}},
		{"all instances killed", 1, func(b *bed) {
			b.killAll()
			b.startAll()
		}},
		{
			"coordinator paused", 2, func(b *bed) {
				b.pause(b.early(jobstatus.RoleCoordinator), b.between(100*time.Millisecond, 6*time.Second))
			},
		},
		{
			"worker paused", 2, func(b *bed) {
				b.pause(b.early(jobstatus.RoleWorker), b.between(100*time.Millisecond, 6*time.Second))
			},
		},
		{"instance restarted in order", 3, func(b *bed) {
			m := b.with([]jobstatus.Role{jobstatus.RoleCoordinator, jobstatus.RoleWorker}[b.random.IntN(2)])
			b.must(m.Stop(recovery))
			b.must(m.Start())
		}},
	}
	for _, f := range kafkaFaults() {
		if testrun.Long() || f.name == "broker killed" || f.name == "cut off from Kafka" {
			all = append(all, f)
		}
	}
	return all
}

// TestClusterAtRandom draws faults of a job of three instances.
func TestClusterAtRandom(t *testing.T) {
	runAtRandom(t, memberFaults(), several(t, 3))
}
