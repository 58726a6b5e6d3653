//go:build integration

package compat

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/sidecar/upgrade"
)

func failAt(point failpoint.Point) string { return "WEIR_FAILPOINT=" + string(point) }

// killAt starts the current binary once for each point, at which it must kill itself.
func (j *job) killAt(current *tree, points ...failpoint.Point) {
	j.t.Helper()
	for _, point := range points {
		j.awaitKill(j.start(current, j.listen, []string{failAt(point)}))
	}
}

// awaitKill returns the first of the processes that reaches its failpoint.
func (j *job) awaitKill(processes ...*process) (killed *process) {
	j.t.Helper()
	j.kafka.Until("a kill at the failpoint", func(context.Context) error {
		for _, p := range processes {
			select {
			case err := <-p.Exited():
				ended := p.Ended(err)
				if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.Exited() {
					j.t.Fatal(ended)
				}
				killed = p
				return nil
			default:
			}
		}
		return errors.New("all processes run")
	})
	return killed
}

// wayBack returns the savepoint of the job's upgrade.
func (j *job) wayBack(current *tree) string {
	out := current.run(j.t, "rollback", j.file, "--dry-run", "--output=json")
	return decode[upgrade.Rollback](j.t, out).Savepoint.Name
}

// rollbackFlags returns the flags of weir run that restore the savepoint of the upgrade without a request.
func (j *job) rollbackFlags(current *tree) []string {
	plan := decode[upgrade.Rollback](j.t, current.run(j.t, "rollback", j.file, "--dry-run", "--output=json"))
	return []string{"--from-savepoint=" + plan.Savepoint.Name, fmt.Sprint("--replay=", plan.Until)}
}

// prepareReturn runs weir rollback for a stopped job, and returns the flags that it prints for the old binary.
func (j *job) prepareReturn(current *tree) []string {
	steps, err := output("", current.weir, "rollback", j.file, "--yes")
	_, rest, found := strings.Cut(string(steps), "weir run "+j.file)
	if !found {
		j.t.Fatalf("weir rollback prints no command line: %v\n%s", err, steps)
	}
	flags, _, _ := strings.Cut(rest, "\n")
	return strings.Fields(flags)
}

// removeUncommitted removes the manifests that weir rollback lists from a store in a directory.
func (j *job) removeUncommitted(current *tree, store string) {
	out := current.run(j.t, "rollback", j.file, "--dry-run", "--output=json")
	for _, manifest := range decode[upgrade.Rollback](j.t, out).Uncommitted {
		must(j.t, os.Remove(filepath.Join(store, manifest)))
	}
}

// requireRefusal checks that a release stops at the last checkpoint, and names the remedy.
func (j *job) requireRefusal(released *tree) {
	j.t.Helper()
	const needsIntervention = 3
	_, err := output("", released.weir, "run", j.file)
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok || exit.ExitCode() != needsIntervention || !strings.Contains(err.Error(), "version of Weir") {
		j.t.Errorf("the release does not refuse the checkpoint of the current binary: %v", err)
	}
}
