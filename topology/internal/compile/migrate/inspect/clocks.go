package inspect

import (
	"slices"
	"time"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/verb"
)

// An edit can change where the times of a source come from, for example from a field to the Kafka
// timestamp. The times then jump forward or back, and the harm depends on the step. A plain count
// is not affected. A TTL could expire all keys at once, unless the restore restarts it by marking
// each stored key as just used. A window could get records for a time that it has already closed.
// These functions tell which of those cases applies to a step.
//
// ../../doc.go defines "top".

// HasTTL reports whether the state of o describes a TTL. o may be nil, and may be a step of the
// stored or of the new plan. The new plan (now) only supplies the verbs that decode that
// description, as it does for CanRestartTTL, ComparesTimes and ClosesTime.
func HasTTL(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	if o == nil {
		return false
	}

	state, _ := blueprint.StateOf(now.Verbs(), o) // Compare reports the error
	expiring, ok := state.(interface{ HasTTL() bool })
	return ok && expiring.HasTTL()
}

// KeysExpire reports whether o has a TTL and is one of two kinds of operator: an aggregate over a
// stream, or a top with the option "output: rows". o.State is set only for the first kind, and
// o.State.Life is then its TTL.
//
// Use HasTTL for a TTL of any verb. KeysExpire is for the edits that add or remove the stage Rows
// of one of these two operators, for which the comparison has special rules.
func KeysExpire(o *blueprint.OperatorBlueprint) bool {
	ranking := TopOf(o)
	return o.State != nil && o.State.Life != nil || ranking != nil && ranking.HasTTL()
}

// TTLRestarter is a verb.State that can restart the TTL of all its stored keys. When an edit changes
// the clock of a source, the comparison uses it so that the keys do not expire by the jump in time.
// It is optional; CanRestartTTL reports false for a state without it.
type TTLRestarter interface {
	// RestartTTL returns a migration after which each key counts as used at the given time or later.
	// It returns a migration without a Value function if no restart is possible: there is no TTL, or
	// the stored times also affect the results in some other way than by expiry.
	RestartTTL(at time.Time) verb.Migration
}

// CanRestartTTL reports whether the TTL of the stored keys of o can start again. The time for which
// a deduplication remembers a key counts as a TTL here.
func CanRestartTTL(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	state, _ := blueprint.StateOf(now.Verbs(), o) // Compare reports the error
	r, ok := state.(TTLRestarter)
	return ok && r.RestartTTL(time.Time{}).Value != nil && (HasTTL(now, o) || ComparesTimes(now, o))
}

// ComparesTimes reports whether the results of o go wrong if the clock of its input jumps back. An
// example is a deduplication whose keys expire.
func ComparesTimes(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	state, _ := blueprint.StateOf(now.Verbs(), o) // Compare reports the error
	measuring, ok := state.(interface{ MeasuresTime() bool })
	return o.Step.ForgetsRepeats() || ok && measuring.MeasuresTime()
}

// ContinuesFromKafkaTime reports whether a source that gains event time can continue its clock from
// the Kafka timestamps that it has reached. Records with earlier event times are then behind that
// clock, so the source must feed no step for which they can be late, such as a window. It must also
// have time.invalid: keep, which passes on a record without a valid time. These two conditions
// mark a source whose event time serves only TTLs.
func ContinuesFromKafkaTime(now *blueprint.Blueprint, source string) bool {
	g := now.Graph()
	if g == nil {
		return false
	}

	s := g.Source(source)
	return s != nil && s.Time != nil && s.Time.KeepsInvalid && g.LateFor(source) == nil
}

// CarriesEventTimes reports whether the records of the named streams have event times as their
// timestamps. Out.Timed, the compiler's flag for results with event time, is not enough to tell.
// The results of a join on arrival lack the flag because they are in no order of time, but they keep
// the event times of their input. So the search goes upstream past each operator without the flag,
// and reports false only if it reaches a source without event time.
func CarriesEventTimes(now *blueprint.Blueprint, streams []string) bool {
	g := now.Graph()
	if g == nil {
		return false
	}

	untimed := func(o *blueprint.OperatorBlueprint) bool { return !g.Operator(o.Name).Out.Timed }
	return !slices.ContainsFunc(now.Skipping(streams, untimed), func(name string) bool {
		source := g.Source(name)
		return source != nil && !source.Time.IsEventTime()
	})
}

// closer is a verb.State of an operator that may treat a span of time as complete, such as a
// window.
type closer interface {
	// Closes reports whether a record that is due before the operator's watermark gives wrong results.
	Closes() bool
}

// ClosesTime reports whether o treats the time before its watermark as complete, as a window does.
func ClosesTime(now *blueprint.Blueprint, o *blueprint.OperatorBlueprint) bool {
	state, _ := blueprint.StateOf(now.Verbs(), o) // Compare reports the error
	c, ok := state.(closer)
	return ok && c.Closes()
}
