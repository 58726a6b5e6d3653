package main

import (
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestEveryMutationOfASmallPackage(t *testing.T) {
	t.Chdir("../../..")
	o := options{
		plan: "tests/cmd/mutate/testdata/plan.yaml", dir: t.TempDir(),
		n: 100, run: regexp.MustCompile(""), budget: time.Hour,
	}
	var out strings.Builder
	if err := run(o, &out); err != nil {
		t.Fatal(err)
	}

	got := strings.NewReplacer("tests/cmd/mutate/testdata/fee/", "", "\t", " ").Replace(out.String())
	for _, want := range []string{
		"8 of 8 possible mutations",
		"TestBroken fails without a mutation",
		"caught fee.go:9:5 never true: amount - 1 < limit && !member",
		"unreached fee.go:9:5 <= for <",
		"survived fee.go:9:5 last term dropped: amount - 1",
		"unreached fee.go:9:25 always true: !member",
		"caught fee.go:10:3 skipped: assignment to total",
		"caught fee.go:15 planted: no description",
		"6 caught, 1 survived, 2 unreached, 0 undecided",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing from:\n%s", want, got)
		}
	}
}

func TestOnlyARepeatableFailureIsACatch(t *testing.T) {
	failure := errors.New("exit status 1")
	for name, c := range map[string]struct {
		runs []error
		want verdict
	}{
		"repeatable":             {[]error{failure, nil, failure}, caught},
		"timeout":                {[]error{errTimeout}, undecided},
		"fails without mutation": {[]error{failure, failure}, undecided},
		"fails once":             {[]error{failure, nil, nil}, undecided},
		"passes":                 {[]error{nil}, survived},
	} {
		got, _ := judge(1, []*test{{Reached: []string{"1"}}}, time.Hour, func(*test, int) error {
			err := c.runs[0]
			c.runs = c.runs[1:]
			return err
		})
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
