package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// verdict is the outcome for one mutation. The package comment explains the values.
type verdict string

const (
	caught     verdict = "caught"
	caughtLate verdict = "caught late"
	survived   verdict = "survived"
	unreached  verdict = "unreached"
	undecided  verdict = "undecided"
)

type finding struct {
	verdict verdict
	reason  string
}

// judge finds the verdicts of mutations, test by test.
//
// Most tests catch none of the mutations that are left. So a test first runs with all of them
// switched on, and with each one alone only if that run fails. Two mutations of one file can cancel
// each other, as when one sets a timer early and the other late, so those never run together.
//
// Several goroutines may call try.
type judge struct {
	execute func(t *test, mutations []int) (usage, error)

	// mu guards the other fields. It is released only while a test runs.
	mu sync.Mutex
	// open has the mutations that further tests are to try.
	open []int
	// findings has the verdict so far of each mutation.
	findings map[int]finding
	// rounds has a number for each mutation, which no other mutation of its file has. Only
	// mutations with the same number run together.
	rounds map[int]int
}

func newJudge(mutations []mutation, run func(*test, []int) (usage, error)) *judge {
	j := &judge{execute: run, findings: map[int]finding{}, rounds: map[int]int{}}
	inFile := map[string]int{}
	for _, m := range mutations {
		j.rounds[m.id] = inFile[m.at.Filename]
		inFile[m.at.Filename]++
		j.open = append(j.open, m.id)
		j.findings[m.id] = finding{verdict: unreached}
	}
	return j
}

// try runs a test against the open mutations. It returns an error if the test fails without them.
func (j *judge) try(t *test) error {
	j.mu.Lock()
	defer j.mu.Unlock()

	groups := map[int][]int{}
	for _, id := range t.reaching(j.open) {
		groups[j.rounds[id]] = append(groups[j.rounds[id]], id)
	}

	for _, round := range slices.Sorted(maps.Keys(groups)) {
		if err := j.tryTogether(t, groups[round]); err != nil {
			return err
		}
	}
	return nil
}

// run runs a test with some mutations switched on. The caller holds j.mu, which is released
// meanwhile.
func (j *judge) run(t *test, mutations []int) (usage, error) {
	j.mu.Unlock()
	defer j.mu.Lock()
	return j.execute(t, mutations)
}

// tryTogether runs a test with all mutations of a group switched on. If it passes, those that it
// has reached have survived. Otherwise the test must pass without a mutation, which also shows
// which ones it reaches. Each of those is then tried alone.
func (j *judge) tryTogether(t *test, group []int) error {
	used, err := j.run(t, group)
	if err == nil {
		for _, id := range used.Reached {
			if slices.Contains(group, id) {
				j.noteSurvival(id)
			}
		}
		return nil
	}

	baseline, err := j.run(t, nil)
	if err != nil {
		return fmt.Errorf("%s fails without a mutation: %w", t, err)
	}
	t.Baseline = &baseline
	for _, id := range t.reaching(group) {
		j.tryAlone(t, id)
	}
	return nil
}

// reaching returns those of the mutations that the test may reach.
func (t *test) reaching(mutations []int) []int {
	return slices.DeleteFunc(slices.Clone(mutations), func(id int) bool {
		return t.Baseline != nil && !slices.Contains(t.Baseline.Reached, id)
	})
}

// tryAlone runs a test with one mutation. A failure counts only if it repeats.
func (j *judge) tryAlone(t *test, id int) {
	_, err := j.run(t, []int{id})
	switch {
	case err == nil:
		j.noteSurvival(id)
	case errors.Is(err, errTimeout):
		j.decide(id, undecided, t.String()+" timed out") // it would hold up each later test too
	case !j.failsAgain(t, id):
		j.note(id, undecided, t.String()+" fails only sometimes")
	case t.Slow:
		j.decide(id, caughtLate, fmt.Sprintf("%s (%v)", t, err))
	default:
		j.decide(id, caught, fmt.Sprintf("%s (%v)", t, err))
	}
}

func (j *judge) failsAgain(t *test, id int) bool {
	_, err := j.run(t, []int{id})
	return err != nil && !errors.Is(err, errTimeout)
}

// noteSurvival notes that a test has reached a mutation and passed. Any other verdict than
// unreached stays.
func (j *judge) noteSurvival(id int) {
	if j.findings[id].verdict == unreached {
		j.findings[id] = finding{verdict: survived}
	}
}

// note records a finding, unless another test has decided the mutation meanwhile.
func (j *judge) note(id int, v verdict, reason string) {
	if slices.Contains(j.open, id) {
		j.findings[id] = finding{v, reason}
	}
}

// decide records a final verdict, after which no further test tries the mutation.
func (j *judge) decide(id int, v verdict, reason string) {
	j.note(id, v, reason)
	j.open = slices.DeleteFunc(j.open, func(other int) bool { return other == id })
}
