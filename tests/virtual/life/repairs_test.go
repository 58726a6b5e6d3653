package life

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/tests/virtual/process"
)

// repair is a rebuild or a rollback.
type repair struct {
	former, next script
	// from is the savepoint at which the replay starts, or the zero value.
	from savepoint
	// acceptsTiming is the only consent that a life gives.
	acceptsTiming bool
	rollsBack     bool
	since         time.Time
}

// decision is what a rebuild says that it does to an output.
type decision struct {
	Topic, Treatment string
	Horizon          time.Time
	KeepsUnmatched   bool `json:"keeps_keys_without_result"`
}

// rebuild takes back=N for --from with the Nth newest savepoint, and since=N for N seconds ago.
func (l *life) rebuild(o operation) {
	r := repair{next: l.edited(o), from: pick(l.savepoints, o)}
	args := []string{"rebuild", "--yes"}
	if r.from.name != "" {
		args = append(args, "--from", r.from.name)
	}
	if seconds := o.numbers["since"]; seconds > 0 {
		r.since = time.Now().UTC().Add(-time.Duration(seconds) * time.Second).Truncate(time.Second)
		args = append(args, "--since", r.since.Format(time.RFC3339))
	}
	if o.has("in-job") {
		args = append(args, "--in-job")
	}
	l.change(func() { l.repair(o, r, args...) })
}

// rollBack returns to a savepoint with the current topic, because the services do not move back.
func (l *life) rollBack(o operation) {
	from := pick(slices.DeleteFunc(slices.Clone(l.savepoints), func(s savepoint) bool {
		return s.script.ordersTopic != l.script.ordersTopic
	}), o)
	if from.name == "" {
		if o.has("succeeds") {
			l.t.Fatal("the job has no savepoint")
		}
		return
	}
	r := repair{next: from.script, from: from, rollsBack: true}
	l.change(func() { l.repair(o, r, "rollback", "--yes", "--savepoint", from.name) })
}

func pick(list []savepoint, o operation) savepoint {
	if back := min(o.numbers["back"], len(list)); back > 0 {
		return list[back-1]
	}
	return savepoint{}
}

// repair runs the command. With the word "timing", it gives that consent if the command asks for it.
func (l *life) repair(o operation, r repair, args ...string) {
	r.former = l.script
	command := l.follow(o, r.next, args...)
	_, hint, _ := strings.Cut(command.Stderr.String(), "to continue anyway")
	if o.has("timing") && strings.Contains(hint, "timing") {
		r.acceptsTiming = true
		command = l.follow(o, r.next, append(args, "--accept=timing")...)
	}
	switch succeeded := l.succeeded(o, command); {
	case !succeeded:
		l.takeAdvice(o, r, command)
	case o.has("advised"):
		l.t.Fatal("the command has not refused")
	default:
		l.counts[o.name+" corrected rows"] += min(l.checkRepair(r, command), 1)
	}
}

// checkRepair tells the references of a repair that has succeeded, and counts the rows that must change.
func (l *life) checkRepair(r repair, command *process.Process) (corrected int) {
	l.letters.mayRepeat, l.hasRolledBack = r.rollsBack, l.hasRolledBack || r.rollsBack
	var reply struct{ Decisions []decision }
	l.decode(command, &reply)
	decisions := map[string]decision{}
	for _, d := range reply.Decisions {
		decisions[d.Topic] = d
	}
	for name := range r.next.limits {
		corrected += l.expectRepair(r, name, decisions[name])
	}
	l.t.Logf("%d rows must change; consent %t; %v", corrected, r.acceptsTiming, reply.Decisions)
	return corrected
}

func (d decision) String() string {
	if d.Horizon.IsZero() {
		return d.Topic + ":" + d.Treatment
	}
	return d.Topic + ":" + d.Horizon.Format(time.TimeOnly)
}

// expectRepair adds the step of a repair to each key of an output, and counts the rows that must change.
func (l *life) expectRepair(r repair, name string, d decision) (corrected int) {
	o, end := l.outputs[name], l.settled
	if o.appends {
		if r.rollsBack {
			o.repeats = func(got result) bool { return got.row.a > r.from.changes && got.row.a <= end }
		}
		return 0
	}
	replay := func(from int, state reference) reference {
		p := l.periodFrom(from, r.next.limits[name])
		p.to = end
		o.expect(p, state)
		return state
	}

	fresh := replay(l.origins[name], reference{})
	replayed := fresh
	if saved := r.from.references[name]; saved != nil {
		replayed = replay(r.from.changes, maps.Clone(saved))
	}
	others := maps.Clone(fresh)
	maps.Copy(others, replayed)
	for _, k := range keysOf(o.reference, others) {
		rows := outcomes{before: o.reference.last(k), fresh: fresh.last(k), replayed: replayed.last(k)}
		allowed := r.allowed(name, k, d, rows)
		if !rows.before.within(allowed) {
			corrected++
		}
		o.reference.push(k, allowed...)
	}
	return corrected
}

// outcomes are the rows of one key: before a repair, in a new job with the whole history, and after
// a replay of the whole history since the savepoint.
type outcomes struct{ before, fresh, replayed step }

// allowed returns the rows that a key may have after the repair. A row from a part of the history is
// never among them.
func (r repair) allowed(name string, k key, d decision, rows outcomes) step {
	q := queries[name]
	repaired := rows.replayed.or(rows.fresh)
	unchanged := r.former.limits[name] == r.next.limits[name]
	undoesRebuild := r.rollsBack && maps.Equal(r.former.limits, r.next.limits)
	switch {
	case q.recomputed:
		return rows.fresh
	case d.Treatment == "kept" && (unchanged || q.timed):
		return rows.before
	case q.timed && !d.Horizon.IsZero() && k.at.Before(d.Horizon), q.window > 0 && k.at.Before(r.since):
		return rows.before

	// A right row of an unchanged query stays right.
	case unchanged && q.dependsOnTiming && !r.acceptsTiming:
		return rows.before
	case unchanged && rows.before.within(rows.fresh) && !undoesRebuild:
		return rows.fresh

	case unchanged && r.rollsBack, !q.timed && !d.Horizon.IsZero(), d.KeepsUnmatched && step{absent}.within(repaired):
		return repaired.or(rows.before)
	}
	return repaired
}
