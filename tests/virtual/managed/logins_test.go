package managed

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/internal/provider"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/process"
)

const invalidCredentials = "Authentication failed: Invalid username or password"

func TestAWrongPasswordEndsAFirstStart(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const refusal = invalidCredentials + "\x1b[2J"
		s := newService(t, provider.Rules{Refusal: refusal})
		for name, start := range map[string]func() *process.Process{
			"job":     s.run,
			"command": func() *process.Process { return process.Start(t, io.Discard, "tail", s.file(), "events") },
		} {
			began := time.Now()
			p := start()
			if status, took := p.Wait(), time.Since(began); status != 1 || took < 2*time.Second || took > 7*time.Second {
				t.Errorf("the %s has ended with status %d after %v, want 1 after a few seconds", name, status, took)
			}
			output := p.Stderr.String()
			leaks := strings.Contains(output, password) || strings.Contains(output, "\x1b")
			if leaks || !strings.Contains(output, invalidCredentials) {
				t.Errorf("the %s has printed %q", name, output)
			}
		}
		if tries := len(s.Refusals(refusal)); tries == 0 || tries > 2*40 {
			t.Errorf("the job and the command have tried %d logins, want about 30 each", tries)
		}
	})
}

func TestAFirstStartOutlastsAShortRefusal(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newService(t, provider.Rules{Refusal: provider.TooManyConnects})
		s.send(4, 1)
		job := s.run()
		time.Sleep(2 * time.Second)
		s.Refuse("")
		s.awaitCopies(job, 10*time.Second)
	})
}

// A broker that limits the rate of logins accepts one only now and then, while other clients compete.
func TestAFirstStartUsesAShortChanceToLogIn(t *testing.T) {
	for chance := 2 * time.Second; chance < 2800*time.Millisecond; chance += 200 * time.Millisecond {
		virtual.Test(t, func(t *testing.T) {
			s := newService(t, provider.Rules{Refusal: provider.TooManyConnects})
			s.send(4, 1)
			job := s.run()
			time.Sleep(chance)
			s.Refuse("")
			time.Sleep(200 * time.Millisecond)

			s.Refuse(provider.TooManyConnects)
			time.Sleep(2 * time.Second)
			s.Refuse("")
			s.awaitCopies(job, 20*time.Second)
		})
	}
}

// The refusals last longer than a transaction may, so the job also has to recover meanwhile.
func TestAJobOutlastsRefusedLogins(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newService(t, provider.Rules{})
		s.set("kafka.transaction_timeout", "30s")
		job := s.run()
		s.send(4, 1)
		s.awaitCopies(job, 10*time.Second)

		s.Refuse(invalidCredentials)
		s.send(4, 1)
		for range 8 {
			time.Sleep(15 * time.Second)
			v := s.verdict()
			if v.Kind != jobstatus.VerdictLoginRefused || !strings.Contains(v.Findings[0].Text, invalidCredentials) {
				t.Fatalf("the verdict is %+v\n%s", v, job.Stderr.Tail())
			}
		}
		if log := job.Stderr.String(); !strings.Contains(log, invalidCredentials) || strings.Contains(log, password) {
			t.Errorf("the log is:\n%s", log)
		}
		checkDelays(t, s.Refusals(invalidCredentials))

		s.Refuse("")
		s.awaitCopies(job, 20*time.Second)
		if v := s.verdict(); v.Kind == jobstatus.VerdictLoginRefused {
			t.Errorf("the verdict is still %+v", v)
		}
	})
}

// checkDelays requires that the logins become rare, and that the connections do not retry together.
func checkDelays(t *testing.T, refusals []time.Time) {
	late := map[time.Time]int{}
	for _, at := range refusals {
		if at.Sub(refusals[0]) > time.Minute {
			late[at]++
		}
	}

	const mostPerSecond = 8
	if len(late) < 20 || len(late) > 60*mostPerSecond {
		t.Errorf("the second minute has logins at %d moments", len(late))
	}
	for at, count := range late {
		if count > 1 {
			t.Errorf("%d logins are at %v", count, at)
		}
	}
}

func TestAChangedPrincipalCostsOnlyAConnection(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const session = 6 * time.Second
		s := newService(t, provider.Rules{Session: session})
		job := s.run()
		s.send(4, 1)
		s.awaitCopies(job, 10*time.Second)

		for range 10 {
			s.Change(func(r *provider.Rules) { r.Principal++ })
			for range session / time.Second {
				s.send(1, 1)
				time.Sleep(time.Second)
			}
			s.awaitCopies(job, 2*time.Second)
		}
		if refused := len(s.Refusals(provider.ChangedPrincipal)); refused < 30 {
			t.Errorf("only %d renewals were refused", refused)
		}
		if log := job.Stderr.String(); strings.Contains(log, "principals") {
			t.Errorf("the log warns of the renewals:\n%s", log)
		}
		if v := s.verdict(); v.Level != jobstatus.Healthy {
			t.Errorf("the verdict is %+v", v)
		}
	})
}

// Commands use two client libraries, and each opens several connections.
func TestCommandsOutlastALimitOnLogins(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newService(t, provider.Rules{LoginGap: time.Second})
		input := s.write("events.jsonl", event(0, 1)+"\n")
		for _, args := range [][]string{
			{"produce", s.file(), "events", "--input", input},
			{"topics", "create", s.file()},
			{"tail", s.file(), "events"},
		} {
			before := len(s.Refusals(provider.TooManyConnects))
			p := process.Start(t, io.Discard, args...)
			if status := p.Wait(); status != 0 || len(s.Refusals(provider.TooManyConnects)) == before {
				t.Fatalf("weir %s has ended with status %d, or was never refused:\n%s", args[0], status, p.Stderr.Tail())
			}
			if args[0] == "tail" && strings.Count(p.Stdout.String(), `"id"`) != 1 {
				t.Errorf("weir tail has printed %q", p.Stdout.String())
			}
		}
	})
}

func TestAFollowingCommandOutlastsRenewalsAndRefusals(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newService(t, provider.Rules{Session: 4 * time.Second})
		tail := process.Start(t, io.Discard, "tail", s.file(), "events", "--follow", "--count=4")
		for i := range 4 {
			time.Sleep(5 * time.Second)
			s.Change(func(r *provider.Rules) { r.Principal++ })
			s.send(1, 1)
			if i == 1 {
				s.Refuse(provider.TooManyConnects)
				time.Sleep(5 * time.Second)
				s.Refuse("")
			}
		}

		status := tail.Wait()
		for id := range 4 {
			if status != 0 || strings.Count(tail.Stdout.String(), fmt.Sprintf(`"id":%d`, id)) != 1 {
				t.Fatalf("weir tail has ended with status %d:\n%s%s", status, &tail.Stdout, &tail.Stderr)
			}
		}
	})
}
