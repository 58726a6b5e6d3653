package upgrade

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// clusterOf returns the status of a running job. A member is NAME/REVISION/VERSION.
func clusterOf(attempt int64, specs ...string) jobstatus.Status {
	s := jobstatus.Status{State: jobstatus.Running, Attempt: attempt, Peers: &jobstatus.Peers{}}
	s.Checkpoints.Committed = &jobstatus.Committed{ID: 10 * attempt}
	for _, spec := range specs {
		parts := strings.Split(spec, "/")
		s.Members = append(s.Members, jobstatus.Member{Instance: parts[0], Revision: parts[1], Version: parts[2]})
		s.Revision = s.Members[0].Revision
	}
	return s
}

func TestWhatARollStillLacks(t *testing.T) {
	restored := clusterOf(1, "a/new/v2", "b/new/v2")
	restored.Checkpoints.Committed.Restored = true
	recovering := clusterOf(1, "a/new/v2", "b/new/v2")
	recovering.State, recovering.Instance = jobstatus.Recovering, "a"
	unable := clusterOf(1, "a/old/v1", "b/new/v2")
	unable.Members[1].Unable, unable.Members[1].LeftOut = true, "a topic is missing"
	g := goal{checkpoint.Release{Revision: "new"}, 2}
	for want, s := range map[string]jobstatus.Status{
		"1 of 2 instances have revision new; the job runs revision old; waiting for a": clusterOf(1, "a/old/v1", "b/new/v1"),
		"2 of 3 instances have revision new; waiting for c": clusterOf(1, "a/new/v1",
			"b/new/v2", "c/old/v1"),
		"1 of 2 instances have revision new; waiting for the others to connect":   clusterOf(1, "a/new/v2"),
		"2 of 2 instances have revision new; waiting for a checkpoint":            restored,
		"2 of 2 instances have revision new; instance a is recovering":            recovering,
		"1 of 2 instances have revision new; b cannot run it: a topic is missing": unable,
		"": clusterOf(1, "a/new/v1", "b/new/v2"),
	} {
		if got := g.missing(&s); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// replies answers with each status in turn, and then fails.
func replies(list ...jobstatus.Status) func(context.Context) (jobstatus.Status, error) {
	return func(context.Context) (s jobstatus.Status, err error) {
		if len(list) == 0 {
			return s, errors.New("connection refused")
		}
		s, list = list[0], list[1:]
		return s, nil
	}
}

func TestAWatchOutlivesItsInstances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// The first instance has a stale picture in which the roll seems complete, and then goes away.
		stale, mixed, done := clusterOf(1, "a/new/v1", "b/new/v1"), clusterOf(2, "b/new/v1", "c/old/v1"),
			clusterOf(3, "b/new/v1", "d/new/v1")
		j := &Job{}
		j.Addresses = append(j.Addresses, replies(stale), replies(mixed, clusterOf(0), done))
		u := &Upgrade{To: checkpoint.Release{Revision: "new"}, Instances: 2, job: j}
		if err := u.Await(t.Context(), func(string) {}); err != nil || u.Committed != 30 {
			t.Errorf("complete at checkpoint %d (%v), want 30", u.Committed, err)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var lines []string
		err := u.Await(ctx, func(line string) { lines = append(lines, line) })
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "connection refused") ||
			len(lines) != 1 {
			t.Errorf("without an answer: %v, after %q", err, lines)
		}
	})
}

func TestAnUpgradeThatNeverBeganIsNotResumedForever(t *testing.T) {
	r := &checkpoint.Upgrade{From: checkpoint.Release{Revision: "old"}, To: checkpoint.Release{Revision: "new"}}
	for name, c := range map[string]struct {
		age     time.Duration
		members []string
		want    bool
	}{
		"just recorded":    {time.Minute, []string{"a/old/v1"}, true},
		"abandoned":        {2 * time.Hour, []string{"a/old/v1"}, false},
		"a slow roll":      {2 * time.Hour, []string{"a/old/v1", "b/new/v1"}, true},
		"a stopped job":    {2 * time.Hour, nil, true},
		"a third pipeline": {time.Minute, []string{"a/other/v1"}, false},
	} {
		r.Created = time.Now().Add(-c.age)
		if got := underWay(r, &checkpoint.Manifest{}, clusterOf(1, c.members...).Members); got != c.want {
			t.Errorf("%s: resumed is %v", name, got)
		}
	}
}

func TestAnUpgradeWaitsForViewsAndOnlyWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		with := func(state jobstatus.ViewState, loaded float64) jobstatus.Status {
			s := clusterOf(1, "a/new/v1")
			s.Views = []jobstatus.View{{Instance: "a", Name: "v", Declared: true, State: state, Loaded: loaded}}
			return s
		}
		for end, want := range map[jobstatus.ViewState]string{
			"ready": "instance a has loaded 50% of view v", "loading": "warning: the wait", "failed": "warning: a view",
		} {
			j, absent := &Job{}, with("absent", 0)
			j.Addresses = append(j.Addresses, replies(absent, absent, clusterOf(0), with("loading", 0.5), with(end, 1)))
			u := &Upgrade{To: checkpoint.Release{Revision: "new"}, Instances: 1, job: j}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			var last string
			if err := u.Await(ctx, func(line string) { last = line }); err != nil || !strings.HasPrefix(last, want) {
				t.Errorf("with a view that ends as %s: %v after %q", end, err, last)
			}
			cancel()
		}
	})
}
