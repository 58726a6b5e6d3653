package sidecar

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/barrier"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/failure"
)

// TestWhoIsLeftOut follows an instance that fails again and again: one failure is none, and it comes back at ever longer intervals.
func TestWhoIsLeftOut(t *testing.T) {
	var u unfit
	cause, others, all := errors.New("the disk hangs"), []control.Member{{ID: "a"}}, []control.Member{{ID: "a"}, {ID: "b"}}
	for i, want := range []time.Duration{0, leftOutFor, 3 * leftOutFor, 9 * leftOutFor, leftOutMost, leftOutMost} {
		if got := u.add("b", "", cause); got != want {
			t.Errorf("failure %d: left out for %v, want %v", i+1, got, want)
		}
		if out := u.reason("b") != ""; out != (want > 0) || u.reason("a") != "" {
			t.Errorf("failure %d: left out: %q", i+1, u.reason("b"))
		}
		if want > 0 {
			u.worked(others)
		}
	}
	u.connected("b", "1")
	u.add("b", "", cause)
	u.add("b", "", cause)
	u.connected("b", "1")
	if u.reason("b") == "" {
		t.Error("a new connection brings it back before its time")
	}
	u.connected("b", "2")
	if u.reason("b") != "" {
		t.Error("it was started anew, and is left out")
	}
	u.worked(all)
	if u.reason("b") != "" || u.add("b", "", cause) != 0 {
		t.Error("it has worked, and is left out")
	}
}

// TestTwoThatNameEachOther: the second failure leaves one of them out, whichever is named then.
func TestTwoThatNameEachOther(t *testing.T) {
	var u unfit
	if first, second := u.add("b", "c", errLinkLate), u.add("c", "b", errLinkLate); first != 0 || second != leftOutFor {
		t.Errorf("left out for %v, then %v", first, second)
	}
}

func TestCulprit(t *testing.T) {
	remote := func(f control.Fault) error { return fmt.Errorf("deploy: %w", &RemoteError{Fault: f}) }
	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"nobody":                        {errors.New("the store is gone"), ""},
		"no error":                      {nil, ""},
		"a disk of another":             {remote(control.Fault{Instance: "b", Cause: string(admin.CauseState)}), "b"},
		"another savepoint":             {remote(control.Fault{Instance: "b", Cause: string(admin.CauseOther)}), ""},
		"a fault of the data":           {remote(control.Fault{Instance: "b", Decides: true}), ""},
		"a rival":                       {remote(control.Fault{Instance: "b", Fenced: true}), ""},
		"no connection to the other":    {&LinkError{Instance: "b", Cause: errLinkLate}, "b"},
		"no connection between others":  {remote(control.Fault{Instance: "b", Unlinked: "c"}), "c"},
		"no connection to this one":     {remote(control.Fault{Instance: "b", Unlinked: "a"}), "b"},
		"one that is lost":              {&LostMemberError{Instance: "b", Cause: errReplaced}, "b"},
		"a connection that broke":       {remote(failure.ToFault("b", &LinkError{Instance: "c", Cause: errReplaced})), "c"},
		"a checkpoint without one":      {&SlowMemberError{Instance: "b", Cause: barrier.ErrExpiring}, "b"},
		"a checkpoint without this one": {&SlowMemberError{Instance: "a", Cause: barrier.ErrExpiring}, ""},
	} {
		if got, _ := culprit("a", c.err); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// TestACoordinatorThatGetsNowhereGivesWay, unless somebody else is to blame or something was committed in between.
func TestACoordinatorThatGetsNowhereGivesWay(t *testing.T) {
	port, _ := listening(t, "a")
	logger := slog.New(slog.DiscardHandler)
	c := &cluster{job: &Job{settings: &Settings{Logger: logger}}, port: port, roster: newRoster(0, nil, logger)}
	own, lost := errors.New("no broker answers"), &LostMemberError{Instance: "b", Cause: errReplaced}
	for i, step := range []struct {
		err  error
		want bool
	}{{own, false}, {lost, false}, {own, false}, {&LinkError{Instance: "b", Cause: errLinkLate}, false}, {own, false}, {own, true}, {own, false}, {own, true}} {
		if got := c.judge(&attempt{}, step.err); errors.Is(got, errGivesWay) != step.want || step.want && !errors.Is(got, own) {
			t.Errorf("attempt %d: %v", i+1, got)
		}
	}
}
