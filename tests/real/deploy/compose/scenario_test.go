//go:build deploy

package compose

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/programs"
)

var (
	members  = []string{"weir-0", "weir-1", "weir-2"}
	services = []string{"service-0", "service-1", "service-2"}
)

const pipeline = "/etc/weir/pipeline.yaml"

// stack is deploy/compose on some engine.
type stack struct {
	engine
	t *testing.T
	// published has the address of each member's HTTP port.
	published map[string]string
}

// TestExactlyOnce follows deploy/compose/README.md. The checker writes input during all steps.
func TestExactlyOnce(t *testing.T) {
	t.Parallel()
	s := &stack{engine: selectEngine(t), t: t, published: map[string]string{}}
	t.Cleanup(s.down)
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"start", s.start},
		{"kill the coordinator", func() { s.killMember(jobstatus.RoleCoordinator) }},
		{"kill a worker", func() { s.killMember(jobstatus.RoleWorker) }},
		{"kill a service", s.killService},
		{"end a service from inside", s.terminateService},
		{"upgrade from a savepoint", s.upgrade},
		{"verdict", s.verdict},
	} {
		began := time.Now()
		step.run()
		t.Logf("%s: %.1f s", step.name, time.Since(began).Seconds())
	}
}

func (s *stack) start() {
	for i, name := range members {
		s.published[name] = ports.Free(s.t)
		s.Set(fmt.Sprint("PORT_", i), strings.TrimPrefix(s.published[name], "127.0.0.1:"))
	}
	s.Set("RATE", "100")
	s.Set("PIPELINE", "")
	s.Set("SAVEPOINT", "")
	must(s.t, s.Up())
	must(s.t, s.Up("check"))
	s.awaitProgress(members)
	for _, name := range members {
		programs.Until(s.t, name, func() error { return expect(s, name, state{State: running, Health: healthy}) })
	}
}

func (s *stack) killMember(role jobstatus.Role) {
	var victim string
	programs.Until(s.t, "an instance as "+string(role), func() error {
		status, err := s.working(members)
		i := slices.IndexFunc(status.Members, func(m jobstatus.Member) bool { return m.Role == role })
		if err != nil || i < 0 {
			return cmp.Or(err, fmt.Errorf("the job has no %s", role))
		}
		victim = status.Members[i].Instance
		return nil
	})
	must(s.t, s.Kill(victim))
	s.awaitProgress(slices.DeleteFunc(slices.Clone(members), func(name string) bool { return name == victim }))
	must(s.t, expect(s, victim, state{State: exited, ExitCode: killed}))
	must(s.t, s.Up(victim))
	s.awaitProgress(members)
}

// killService keeps a service down until its member has given its subtasks to the others.
func (s *stack) killService() {
	must(s.t, s.Kill("service-1"))
	s.awaitProgress([]string{"weir-0", "weir-2"})
	must(s.t, s.Up("service-1"))
	s.awaitProgress(members)
}

// terminateService leaves the restart to the restart policy.
func (s *stack) terminateService() {
	must(s.t, s.Terminate("service-2"))
	programs.Until(s.t, "a second start", func() error { return logged(s, "service-2", "listening on", 2) })
	s.awaitProgress(members)
}

func (s *stack) upgrade() {
	must(s.t, s.Stop(members...))
	for _, name := range members {
		must(s.t, expect(s, name, state{State: exited})) // status 0: the last checkpoint is committed
	}
	s.run("savepoint", "create", pipeline, "before-v2")
	s.Set("PIPELINE", "pipeline-v2.yaml")
	s.Set("SAVEPOINT", "before-v2")
	plan := s.run("plan", pipeline, "--against", "savepoint:before-v2")
	if !strings.Contains(plan, "it was renamed from per_page") {
		s.t.Errorf("the plan does not name the renamed operator:\n%s", plan)
	}
	must(s.t, s.Up(members...))
	s.awaitProgress(members)
	if !slices.ContainsFunc(members, func(name string) bool {
		return logged(s, name, "restoring a savepoint", 1) == nil
	}) {
		s.t.Error("no member has restored the savepoint")
	}
}

func (s *stack) verdict() {
	must(s.t, s.Stop("check"))
	must(s.t, expect(s, "check", state{State: exited}))
	log, err := s.Logs("check")
	must(s.t, err)
	_, verdict, found := strings.Cut(log, "exactly once: ")
	if !found {
		s.t.Fatal("the checker has printed no verdict")
	}
	s.t.Log("exactly once:", verdict)
	if totals := s.run("state", "dump", pipeline, "--operator", "pages"); !strings.Contains(totals, `"views":`) {
		s.t.Errorf("the renamed operator has no totals:\n%.500s", totals)
	}
}

// run runs a command of weir in a new container.
func (s *stack) run(command ...string) string {
	s.t.Helper()
	out, err := s.Run("weir-0", command...)
	must(s.t, err)
	return out
}

func (s *stack) status(member string) (status jobstatus.Status, err error) {
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://" + s.published[member] + "/api/v1/job")
	if err != nil {
		return status, err
	}
	defer response.Body.Close()
	err = json.NewDecoder(response.Body).Decode(&status)
	return status, err
}

// working returns the job's status. It fails unless exactly the given members run subtasks, all
// their services answer, and the current attempt has committed.
func (s *stack) working(want []string) (jobstatus.Status, error) {
	status, err := s.status(want[0])
	if err != nil {
		return status, err
	}
	var have []string
	for _, m := range status.Members {
		if len(m.Subtasks) > 0 {
			have = append(have, m.Instance)
		}
	}
	slices.Sort(have)
	last := status.Checkpoints.Committed
	// An excluded member reports its outage too.
	ofWanted := func(o jobstatus.Outage) bool { return slices.Contains(want, o.Instance) }
	if status.State != jobstatus.Running || !slices.Equal(have, want) || last == nil || last.Restored ||
		len(status.Services) != 1 || slices.ContainsFunc(status.Services[0].Outages, ofWanted) {
		return status, fmt.Errorf("the job is %s (%s) on %v with the checkpoint %+v, expected new commits on %v",
			status.State, status.Reason, have, last, want)
	}
	return status, nil
}

// awaitProgress waits until the given members have called their services, and have committed a
// checkpoint that began after those calls.
func (s *stack) awaitProgress(want []string) {
	s.t.Helper()
	var attempt, events, target int64
	programs.Until(s.t, "progress", func() error {
		now, err := s.working(want)
		if err != nil {
			return err
		}
		committed := now.Checkpoints.Committed.ID
		switch {
		case now.Attempt != attempt:
			attempt, events, target = now.Attempt, now.Services[0].Events, 0
		case target == 0 && now.Services[0].Events > events:
			target = committed + int64(len(now.Checkpoints.InProgress)) + 1
		case target > 0 && committed >= target:
			return nil
		}
		return fmt.Errorf("attempt %d makes no progress after checkpoint %d", attempt, committed)
	})
}

// down prints the ends of the logs after a failure, and removes everything.
func (s *stack) down() {
	if s.t.Failed() {
		for _, name := range slices.Concat([]string{"kafka", "topics", "check"}, members, services) {
			log, _ := s.Logs(name) // the service may not have started
			s.t.Logf("log of %s:\n%s", name, log[max(0, len(log)-6000):])
		}
	}
	if err := s.Down(); err != nil {
		s.t.Error(err)
	}
}

// expect fails unless a container is in a state. Docker keeps the health of a stopped container.
func expect(e engine, service string, want state) error {
	got, err := e.State(service)
	if got.State == exited {
		got.Health = ""
	}
	if err == nil && got != want {
		err = fmt.Errorf("%s is %+v, expected %+v", service, got, want)
	}
	return err
}

// logged fails unless the log of a container has a text at least n times.
func logged(e engine, service, text string, n int) error {
	log, err := e.Logs(service)
	if got := strings.Count(log, text); err == nil && got < n {
		err = fmt.Errorf("%s has logged %q %d times, expected %d", service, text, got, n)
	}
	return err
}
