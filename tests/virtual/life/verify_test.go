package life

import (
	"encoding/json"
	"slices"
	"strings"
)

// The exit statuses of weir verify, besides 0.
const statusDiffers, statusUnchecked, statusInDoubt = 5, 6, 7

// verdicts is the reply of weir verify.
type verdicts struct {
	Outputs []struct {
		Kind, Name, Verdict       string
		Missing, Extra, Different int
		Unchecked                 []string       `json:"not_checked_because"`
		InDoubt                   map[string]int `json:"in_doubt"`
	}
	RepairCommand string `json:"repair_command"`
}

// verify checks the verdicts of weir verify against a new job with the whole history. An ordinary
// edit leaves rows that differ from those. The printed command must then remove all differences.
func (l *life) verify(o operation) {
	l.settle()
	if len(l.services.gone) > 0 { // without this flag, the differences after a snapshot are not counted
		l.checkVerdicts("--accept=snapshot")
	}
	first := l.checkVerdicts()
	l.requireReload(first.RepairCommand)
	if first.RepairCommand == "" {
		return
	}

	words := strings.Fields(first.RepairCommand)
	args := []string{"rebuild", "--yes"}
	for i, word := range words {
		if word == "--also" || word == "--count-late" || word == "--reload" {
			args = append(args, word, words[i+1])
		} else if strings.HasPrefix(word, "--accept=") {
			args = append(args, word)
		}
	}
	if l.hasOtherWriter {
		args = append(args, "--accept=other-writers")
	}
	o.words = append(o.words, "succeeds")
	r := repair{next: l.script, acceptsTiming: strings.Contains(first.RepairCommand, "timing")}
	reloads := slices.Contains(args, "--reload")
	l.change(func() {
		if reloads {
			l.expectReload()
		}
		l.repair(o, r, args...)
	})
	if reloads {
		l.checkReloaded()
	}
	if second := l.checkVerdicts(); second.RepairCommand != "" {
		l.t.Fatalf("rows still differ after %s: %+v", first.RepairCommand, second.Outputs)
	}
}

func (l *life) runVerify(flags ...string) (reply verdicts, status int) {
	args := append([]string{"verify"}, flags...)
	for _, i := range l.job.instances {
		args = append(args, "--address", i.http)
	}
	calls := l.callees.calls.Load()
	command := l.job.command(l.script, args...)
	status = command.Wait()
	if !slices.Contains([]int{0, statusDiffers, statusUnchecked, statusInDoubt}, status) {
		l.t.Fatalf("weir verify has ended with status %d:\n%s", status, command.Stderr.Tail())
	}
	if l.callees.calls.Load() != calls {
		l.t.Fatal("weir verify has called a service")
	}
	must(l.t, json.Unmarshal([]byte(command.Stdout.String()), &reply))
	return reply, status
}

func (l *life) checkVerdicts(flags ...string) verdicts {
	reply, _ := l.runVerify(flags...)
	for _, got := range reply.Outputs {
		l.t.Logf("%+v", got)
		l.counts["verified "+got.Verdict]++
		if o := l.outputs[got.Name]; got.Kind == "topic" && o != nil && o.appends {
			l.checkAppended(got.Name, got.Verdict)
			continue
		}
		// The skips of a life lose no record, so their damage hides no wrong row.
		isSkip := func(reason string) bool { return strings.HasPrefix(reason, "the job knows of damage: --seek") }
		unchecked := slices.DeleteFunc(slices.Clone(got.Unchecked), isSkip)
		if got.Kind != "topic" || l.outputs[got.Name] == nil || got.Verdict == "not_checked" && len(unchecked) > 0 {
			continue
		}
		least, most := l.wrongRows(got.Name)
		if len(unchecked) > 0 {
			least = 1
		}
		n := got.Missing + got.Extra + got.Different
		certain := n
		if l.outputs[got.Name].dependsOnTiming || l.damage.lostInput {
			certain -= got.InDoubt["missing"] + got.InDoubt["extra"] + got.InDoubt["different"]
		}
		if n < least || certain > most {
			l.t.Fatalf("weir verify reports %+v, but %d to %d rows are wrong", got, least, most)
		}
	}
	return reply
}

// acceptDoubts acknowledges the rows in doubt that weir verify has found, as the status advises.
func (l *life) acceptDoubts() {
	var listed struct{ Remaining []struct{ ID, Text string } }
	acknowledge := func(ids ...string) {
		args := slices.Concat([]string{"acknowledge", "--output=json"}, ids, []string{"--file"})
		l.decode(l.job.weir(l.job.instances[0], l.t.TempDir(), l.script, args...), &listed)
	}
	acknowledge()
	for _, e := range slices.Clone(listed.Remaining) {
		if strings.HasPrefix(e.Text, "weir verify has found rows that may be wrong") {
			acknowledge(e.ID)
		}
	}
}

// freshRows returns the reference of an output for a new job, and the period that it has read.
func (l *life) freshRows(name string) (reference, period) {
	fresh, p := reference{}, l.periodFrom(l.origins[name], l.script.limits[name])
	p.history = l.services.truth()
	p.to = len(p.history)
	l.outputs[name].expect(p, fresh)
	return fresh, p
}

// wrongRows returns the bounds for the number of rows in an output that differ from those of a new job.
func (l *life) wrongRows(name string) (least, most int) {
	o := l.outputs[name]
	fresh, p := l.freshRows(name)
	for _, k := range keysOf(fresh, o.rows) {
		got, allowed := o.rows[k], fresh.last(k)
		switch {
		case o.window > 0 && got == absent && !k.at.Add(o.window).Before(p.watermark()): // it may be open
		case !slices.Contains(allowed, got):
			least++
			most++
		case len(allowed) > 1 && !o.dependsOnTiming:
			most++
		}
	}
	return least, most
}
