package main

import (
	"fmt"
	"os/exec"
	"strings"
)

// tier is a set of make targets that run together.
type tier struct {
	name string
	// long is true if the targets run with LONG=1, without which testrun.OnlyLong skips a test.
	long     bool
	commands []goTest
}

// runs returns how many commands of the tier run a test.
func (t tier) runs(candidate test) (count int) {
	if candidate.onlyLong && !t.long {
		return 0
	}
	for _, command := range t.commands {
		if command.runs(candidate) {
			count++
		}
	}
	return count
}

// loadTiers returns the tiers, from the one that runs for every change to those that run only on
// request. For each tier, a shell command lists its make targets, and a dry run of make prints
// their commands.
func loadTiers(root string) ([]tier, error) {
	const releaseParts = `tests/tools/release-check.sh list | awk 'NR > 1 { print $2 }'`
	const onRequest = `make -s bench B=list | awk '{ print "bench-" $1 } END { print "flink-search" }'`

	var tiers []tier
	for _, each := range []struct{ name, long, listTargets string }{
		{"gate", "", ".ci/run list"},
		{"release-check", "", releaseParts},
		{"release-check-long", "1", releaseParts},
		{"on-request", "1", onRequest},
		{"add-release", "", "echo add-release COMMIT=HEAD"},
	} {
		// An outer make must not pass its variables on.
		env := []string{"MAKEFLAGS=", "GO=go", "LONG=" + each.long}
		script, err := output(root, env, "bash", "-o", "pipefail", "-c", each.listTargets+" | xargs make --dry-run")
		if err != nil {
			return nil, err
		}

		commands, err := parseScript(script)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", each.name, err)
		}
		tiers = append(tiers, tier{name: each.name, long: each.long != "", commands: commands})
	}
	return tiers, nil
}

// output runs a program in dir, with env added to its environment.
func output(dir string, env []string, program string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = append(cmd.Environ(), env...)
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	return string(out), nil
}
