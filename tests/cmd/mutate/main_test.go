package main

import (
	"errors"
	"regexp"
	"strings"
	"testing"
)

func TestEveryMutationOfASmallPackage(t *testing.T) {
	t.Chdir("../../..")
	o := options{
		plan: "tests/cmd/mutate/testdata/plan.yaml", dir: t.TempDir(),
		n: 100, run: regexp.MustCompile(""),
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
		"caught late fee.go:9:5 last term dropped: amount - 1",
		"unreached fee.go:9:25 always true: !member",
		"caught fee.go:10:3 skipped: assignment to total",
		"caught fee.go:15 planted: no description",
		"6 caught, 1 caught late, 0 survived, 2 unreached, 0 undecided",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing from:\n%s", want, got)
		}
	}
}

// No tier runs the plan, so an edit of the product would otherwise break it unnoticed.
func TestThePlanFitsTheCode(t *testing.T) {
	t.Chdir("../../..")
	p, err := readPlan("tests/cmd/mutate/plan.yaml")
	if err != nil {
		t.Fatal(err)
	}

	for _, bug := range p.Planted {
		if _, err := bug.mutation(); err != nil {
			t.Error(err)
		}
	}
	if _, err := findTests(p.Tests); err != nil {
		t.Error(err)
	}
}

func TestOnlyARepeatableFailureIsACatch(t *testing.T) {
	failure := errors.New("exit status 1")
	for name, c := range map[string]struct {
		runs []error
		want verdict
	}{
		"repeatable":             {[]error{failure, nil, failure, failure}, caught},
		"timeout":                {[]error{errTimeout, nil, errTimeout}, undecided},
		"fails without mutation": {[]error{failure, failure}, unreached},
		"fails only sometimes":   {[]error{failure, nil, failure, nil}, undecided},
		"fails only with others": {[]error{failure, nil, nil}, survived},
		"passes":                 {[]error{nil}, survived},
	} {
		j := newJudge([]mutation{{id: 1}}, func(*test, []int) (usage, error) {
			err := c.runs[0]
			c.runs = c.runs[1:]
			return usage{Reached: []int{1}}, err
		})
		err := j.try(&test{})
		if got := j.findings[1].verdict; got != c.want || len(c.runs) > 0 || (err != nil) != (c.want == unreached) {
			t.Errorf("%s: %s with error %v and %d runs left, want %s", name, got, err, len(c.runs), c.want)
		}
	}
}

func TestMutationsOfOneFileCannotHideEachOther(t *testing.T) {
	early, late := mutation{id: 1}, mutation{id: 2}
	early.at.Line, late.at.Line = 10, 20
	j := newJudge([]mutation{early, late}, func(_ *test, on []int) (usage, error) {
		if len(on) == 1 {
			return usage{}, errors.New("the timer is off")
		}
		return usage{Reached: []int{1, 2}}, nil
	})
	if err := j.try(&test{}); err != nil || j.findings[1].verdict != caught || j.findings[2].verdict != caught {
		t.Errorf("found %v, %v", j.findings, err)
	}
}
