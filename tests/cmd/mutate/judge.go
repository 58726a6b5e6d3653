package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/tests/cmd/mutate/mutant"
)

type verdict string

const (
	caught    verdict = "caught"
	survived  verdict = "survived"
	unreached verdict = "unreached"
	undecided verdict = "undecided"
)

// memoryKB limits the memory of a test, since a mutation can allocate without end.
const memoryKB = 3 << 20

var errTimeout = errors.New("timed out")

type result struct {
	err          error
	cpu, elapsed time.Duration
}

// run runs the test in its own process, with one more environment variable. A process that exceeds
// its CPU time or memory fails, because those do not depend on the load of the machine.
func (t *test) run(variable string, cpu, timeout time.Duration) result {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	limited := fmt.Sprintf(`ulimit -t %.0f && ulimit -d %d && exec "$@"`, cpu.Seconds(), memoryKB)
	cmd := exec.CommandContext(ctx, "sh", "-c", limited, "sh", t.Binary, "-test.failfast", "-test.run=^"+t.Name+"$")
	cmd.Dir = t.Dir
	cmd.Env = append(cmd.Environ(), variable)

	start := time.Now()
	r := result{err: cmd.Run(), elapsed: time.Since(start)}
	if cmd.ProcessState != nil {
		r.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	if ctx.Err() != nil {
		r.err = errTimeout
	}
	return r
}

// runWith runs the test with a mutation, or with none if id is 0.
func (t *test) runWith(id int) error {
	variable := fmt.Sprintf("%s=%d", mutant.ActiveVariable, id)
	return t.run(variable, 3*time.Second+10*t.CPU, 45*time.Second+5*t.Elapsed).err
}

// judge runs the tests that reach a mutation, in their order, until one catches it. A failure counts
// only if the test then passes without the mutation and fails with it again.
func judge(id int, tests []*test, budget time.Duration, run func(*test, int) error) (v verdict, reason string) {
	tests = slices.DeleteFunc(slices.Clone(tests), func(t *test) bool {
		return !slices.Contains(t.Reached, strconv.Itoa(id))
	})
	if len(tests) == 0 {
		return unreached, "0 tests"
	}

	failed := func(err error) bool { return err != nil && !errors.Is(err, errTimeout) }
	v, reason = survived, fmt.Sprintf("%d tests", len(tests))
	for i, t := range tests {
		budget -= t.cost()
		if budget < 0 {
			return undecided, fmt.Sprintf("-budget ended after %d of %d tests", i, len(tests))
		}

		switch err := run(t, id); {
		case err == nil:
		case !failed(err):
			return undecided, t.String() + " timed out"
		case run(t, 0) == nil && failed(run(t, id)):
			return caught, fmt.Sprintf("%s (%v)", t, err)
		default:
			v, reason = undecided, t.String()+" fails only sometimes"
		}
	}
	return v, reason
}
