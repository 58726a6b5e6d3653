package life

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/tests/consenttest"
	"github.com/weirstream/weir/tests/virtual/process"
)

// statusRefused is the exit status with which a command leaves a decision to the administrator.
const statusRefused = 3

// savepoint is the settled job before a change.
type savepoint struct {
	name       string
	script     script
	changes    int
	references map[string]reference
}

// edited returns the script with the limits of an operation. It creates the topics of new queries.
// A query that a rollback has removed stays removed, because its topic has rows without state.
func (l *life) edited(o operation) script {
	next := l.script
	next.limits = maps.Clone(next.limits)
	for name, limit := range o.numbers {
		q := queries[name]
		if q == nil {
			continue
		}
		if l.outputs[name] == nil {
			l.broker.createOutput(name, q.appends)
			l.outputs[name] = &output{query: q, reference: reference{}, rows: map[key]row{}}
		}
		if next.limits[name] > 0 || l.outputs[name].checked == 0 {
			next.limits[name] = limit
		}
	}
	return next
}

// change calls do between two settled states, and notes the savepoints that the job has then.
func (l *life) change(do func()) {
	l.settle()
	before := savepoint{script: l.script, changes: l.settled, references: map[string]reference{}}
	for name := range l.script.limits {
		before.references[name] = maps.Clone(l.outputs[name].reference)
	}
	do()
	l.disturbed = true
	l.settle()

	var listed []struct{ Name string }
	l.decode(l.job.command(l.script, "savepoint", "list"), &listed)
	known := l.savepoints
	l.savepoints = nil
	for _, each := range listed {
		saved := before
		if i := slices.IndexFunc(known, func(s savepoint) bool { return s.name == each.Name }); i >= 0 {
			saved = known[i]
		}
		saved.name = each.Name
		l.savepoints = append(l.savepoints, saved)
	}
}

// deploy rolls a script out.
func (l *life) deploy(o operation, next script, flags ...string) {
	for name, limit := range next.limits {
		if l.script.limits[name] == 0 && l.outputs[name].checked == 0 {
			l.origins[name] = l.movedAt
		}
		if queries[name].recomputed && limit != l.script.limits[name] {
			l.outputs[name].recomputing = true
		}
	}
	l.script, l.disturbed = next, true
	l.job.roll(next, func() { l.trade(o) }, flags...)
	if ms, kills := o.numbers["kill-after-ms"]; kills {
		time.Sleep(time.Duration(ms) * time.Millisecond)
		l.job.kill(l.instanceOf(o))
		l.job.start(next, flags...)
	}
}

func (l *life) edit(o operation, next script) { l.change(func() { l.deploy(o, next) }) }

// move sends the orders to a new topic, and lets the job follow.
func (l *life) move(o operation) {
	l.change(func() {
		l.movedAt = len(l.services.history)
		next := l.script
		next.ordersTopic = fmt.Sprint("orders-", l.movedAt)
		l.broker.CreateExactTopic(next.ordersTopic, partitions)
		l.services.ordersTopic = next.ordersTopic
		l.services.orderInEachPartition()
		plan := l.job.command(next, "plan", "--against=checkpoint")
		plan.Wait()
		l.deploy(o, next, consenttest.Flag(l.t, plan.Stderr.String(), "--accept-loss=orders"))
	})
}

func (l *life) upgrade(o operation) {
	l.change(func() { l.decode(l.follow(o, l.edited(o), "upgrade"), new(any)) })
}

// follow runs a command to its end, and rolls the script out if the command asks for that.
func (l *life) follow(o operation, next script, args ...string) *process.Process {
	for _, i := range l.job.instances {
		args = append(args, "--address", i.http)
	}
	return l.attend(o, next, l.job.command(next, args...))
}

// attend is follow for a command that has been started.
func (l *life) attend(o operation, next script, command *process.Process) *process.Process {
	asks := func() bool { return strings.Contains(command.Stderr.String(), "Start the roll") }
	if ms, kills := o.numbers["kill-after-ms"]; kills && o.name == "verify" { // its rebuild needs no roll
		time.Sleep(time.Duration(ms) * time.Millisecond)
		l.counts["kills in a repair"]++
		l.job.kill(l.instanceOf(o))
		l.job.start(next)
	}
	l.job.await(func() error {
		if !command.Ended() && !asks() {
			return errors.New("the command makes no progress:\n" + command.Stderr.Tail())
		}
		return nil
	})
	if asks() {
		l.deploy(o, next)
		l.decode(command, new(any)) // it is too late for a refusal
	}
	return command
}

// succeeded counts the outcome of a command that may refuse, unless the operation says "succeeds".
func (l *life) succeeded(o operation, command *process.Process) bool {
	if command.Wait() == statusRefused && !o.has("succeeds") {
		_, reason, _ := strings.Cut(command.Stderr.String(), "weir: ")
		l.t.Log("refused:", strings.SplitN(reason, "\n", 2)[0])
		l.counts[o.name+" refused"]++
		return false
	}
	l.decode(command, new(any))
	l.counts[o.name+" done"]++
	return true
}

// decode reads the reply of a command that must succeed.
func (l *life) decode(command *process.Process, reply any) {
	if status := command.Wait(); status != 0 {
		l.t.Fatalf("the command has ended with status %d:\n%s", status, command.Stderr.Tail())
	}
	must(l.t, json.Unmarshal([]byte(command.Stdout.String()), reply))
}
