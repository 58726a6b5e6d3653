package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/tests/cmd/mutate/mutant"
)

// memoryKB limits the memory of a test, since a mutation can allocate without end.
const memoryKB = 3 << 20

var errTimeout = errors.New("timed out")

// limits returns the CPU time and the wall time that a run of the test may take. Once the test has
// run without a mutation (Baseline), they are generous multiples of what that run took.
func (t *test) limits() (cpu, timeout time.Duration) {
	if t.Baseline == nil {
		return 5 * time.Minute, 10 * time.Minute
	}
	return 3*time.Second + 10*t.Baseline.CPU, 45*time.Second + 5*t.Baseline.Elapsed
}

// run runs the test in its own process, with the given mutations switched on. Exceeding the CPU
// time or the memory counts as a failure of the test, because neither depends on the load of the
// machine. The wall time does, so exceeding it returns errTimeout instead.
func (t *test) run(mutations []int) (used usage, err error) {
	reached, err := os.MkdirTemp("", "weir-reached-")
	if err != nil {
		return used, err
	}
	defer os.RemoveAll(reached)

	cpu, timeout := t.limits()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	limited := fmt.Sprintf(`ulimit -t %.0f && ulimit -d %d && exec "$@"`, cpu.Seconds(), memoryKB)
	cmd := exec.CommandContext(ctx, "sh", "-c", limited, "sh", t.Binary,
		"-test.failfast", "-test.run=^"+t.Name+"$", "-test.short="+strconv.FormatBool(!t.Slow))
	cmd.Dir = t.Dir
	cmd.Env = append(cmd.Environ(), mutant.ReachedVariable+"="+reached, mutant.ActiveVariable+"="+join(mutations))

	start := time.Now()
	err = cmd.Run()
	used.Elapsed = time.Since(start)
	switch {
	case ctx.Err() != nil:
		return used, errTimeout
	case err != nil:
		return used, err
	}

	used.CPU = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	used.Reached, err = readIDs(reached)
	return used, err
}

func join(ids []int) string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = strconv.Itoa(id)
	}
	return strings.Join(texts, ",")
}

// readIDs returns the IDs of the mutations that a test has reached. The test process creates a file
// in dir for each, with the ID as its name.
func readIDs(dir string) (ids []int, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}

	for _, entry := range entries {
		id, err := strconv.Atoi(entry.Name())
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}
