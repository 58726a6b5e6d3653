package life

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/tests/virtual/process"
)

// lostStore removes the checkpoint store while the job is down, or with the word files only its
// manifests. Raft's log and the local disks survive, unless the word wipe removes the disks.
// With interrupt, the first rebuild is killed after its request.
var lostStore = incident{
	usage:   "[files] [wipe] [interrupt]" + rollOut,
	menu:    []string{"lose-store {files|} {wipe|} {interrupt||} instance={0..2} ROLL\nverify"},
	perform: (*life).loseStore,
}

func (l *life) loseStore(o operation) {
	l.change(func() {
		l.removeCheckpoints(o)
		l.forgetReloads()
		l.trade(o)
		l.requireRefusal()
		l.requireAdvice()

		r := repair{former: l.script, next: l.script, acceptsTiming: true}
		l.checkRepair(r, l.rebuildLostState(o))
	})
}

func (l *life) removeCheckpoints(o operation) {
	for _, i := range l.job.instances {
		l.job.kill(i)
		if o.has("wipe") {
			must(l.t, os.RemoveAll(l.job.stateDir(i)))
		}
	}
	pattern := filepath.Join(l.job.dir, "checkpoints")
	if o.has("files") {
		pattern = filepath.Join(pattern, jobName, "chk-*")
	}
	lost, err := filepath.Glob(pattern)
	must(l.t, err)
	for _, dir := range lost {
		must(l.t, os.RemoveAll(dir))
	}
}

// requireRefusal starts the instances, all of which must stop and name the rebuild.
func (l *life) requireRefusal() {
	l.job.start(l.script)
	for _, i := range l.job.instances {
		refused := i.running
		i.running = nil
		if refused.Wait() != statusRefused || !strings.Contains(refused.Stderr.String(), "--accept=lost-state") {
			l.t.Fatalf("%s has ended with status %d:\n%s", i.name, refused.Wait(), refused.Stderr.Tail())
		}
	}
}

// requireAdvice checks that weir verify calls no topic right or wrong, and prints the rebuild.
func (l *life) requireAdvice() {
	reply := l.checkVerdicts()
	for _, got := range reply.Outputs {
		if got.Verdict != "not_checked" {
			l.t.Fatalf("weir verify reports %+v without a checkpoint", got)
		}
	}
	if !strings.Contains(reply.RepairCommand, "--accept=lost-state") {
		l.t.Fatalf("weir verify advises %q", reply.RepairCommand)
	}
}

// timingAlone matches the end of a refusal that asks for no other consent.
var timingAlone = regexp.MustCompile(`to continue anyway: .* --accept=timing\n`)

// rebuildLostState returns the command, once it has asked for the instances and they are started.
func (l *life) rebuildLostState(o operation) *process.Process {
	args := []string{"rebuild", "--yes", "--accept=lost-state,later-repair"} // see forgetReloads
	if slices.ContainsFunc(l.services.history, func(c change) bool { return c.late }) {
		args = append(args, countLate) // the lost store has the earlier flag
	}
	for _, i := range l.job.instances {
		args = append(args, "--address", i.http)
	}

	command := l.request(args)
	if timingAlone.MatchString(command.Stderr.String()) {
		args = append(args, "--accept=timing")
		command = l.request(args)
	}
	if o.has("interrupt") {
		command.Kill()
		command = l.request(args)
	}

	l.job.start(l.script)
	if ms, kills := o.numbers["kill-after-ms"]; kills {
		time.Sleep(time.Duration(ms) * time.Millisecond)
		l.job.kill(l.instanceOf(o))
		l.job.start(l.script)
	}
	return command
}

// request runs a command until it ends, or asks for the start of the instances.
func (l *life) request(args []string) *process.Process {
	command := l.job.command(l.script, args...)
	l.job.await(func() error {
		if !command.Ended() && !strings.Contains(command.Stderr.String(), "Start the roll") {
			return errors.New("the command makes no progress:\n" + command.Stderr.Tail())
		}
		return nil
	})
	return command
}
