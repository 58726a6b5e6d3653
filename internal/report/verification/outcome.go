package verification

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/digest"
)

// Outcome is what the status of a job shows of a Report. It holds no data of any row. It is also
// part of a stored format; see package verified.
type Outcome struct {
	Time       time.Time `json:"time"`
	TablesOnly bool      `json:"tables_only,omitempty"`
	Verdict    Verdict   `json:"verdict"`
	// Since is that of the Report. If a difference is from an earlier run, DifferingSince is that of the
	// earliest such run. Only a run that goes back as far shows that the difference is gone.
	Since          time.Time  `json:"since,omitzero"`
	DifferingSince *time.Time `json:"differing_since,omitempty"`
	// Differing names the outputs with the verdict Differs or InDoubt, as in "topic totals". An output
	// leaves it once it is repaired, or a later run finds no difference in it.
	Differing []string `json:"differing,omitempty"`
	// InDoubt and Unchecked name the outputs with these verdicts.
	InDoubt   []string `json:"in_doubt,omitempty"`
	Unchecked []string `json:"not_checked,omitempty"`
	// Partial names those of Differing in which some rows could not be compared.
	Partial []string `json:"partial,omitempty"`
	// IgnoresForeign is true if the run has not reported foreign rows.
	IgnoresForeign bool `json:"ignores_foreign,omitempty"`
	// Accepted names the outputs that have left Differing through weir acknowledge.
	Accepted []string `json:"accepted,omitempty"`
}

// idLength is the number of hexadecimal digits in an ID.
const idLength = 8

// ID identifies the run for weir acknowledge, which so accepts nothing that a later run finds.
func (o *Outcome) ID() string {
	return digest.Of([]byte("verify " + o.Time.UTC().Format(time.RFC3339Nano)))[:idLength]
}

// Accept returns a copy of outcomes in which those with the given IDs have no differences.
func Accept(outcomes []Outcome, ids []string) []Outcome {
	outcomes = slices.Clone(outcomes)
	for i := range outcomes {
		if o := &outcomes[i]; slices.Contains(ids, o.ID()) {
			o.Accepted, o.Differing = slices.Concat(o.Accepted, o.Differing), nil
		}
	}
	return outcomes
}

// Add returns the outcomes after the run r. They are at most two: that of the last complete run,
// and that of a later run on the tables alone. Frequent runs on the tables thus hide neither the
// age of the complete one, nor its differences.
//
// An output that has differed still counts as differing if r has compared less of it.
func Add(earlier []Outcome, r *Report) []Outcome {
	latest := Outcome{
		Time: r.Began, TablesOnly: r.TablesOnly, Verdict: r.Verdict, IgnoresForeign: r.IgnoresForeign,
		InDoubt: r.Labels(InDoubt), Unchecked: r.Labels(Unchecked), Since: r.Since,
	}
	latest.Differing = slices.Concat(r.Labels(Differs), latest.InDoubt)
	earlier = without(earlier, r.Outputs, func(was *Outcome, o *Output) bool {
		if r.Since.After(was.earliest()) && (o.Kind != Table || o.Appended) { // a table with a key is compared in full
			return false
		}
		return o.Verdict == Right || o.Verdict == Unchecked && o.Compared && slices.Contains(was.Partial, o.Label())
	})
	for i := range r.Outputs {
		switch o := &r.Outputs[i]; {
		case o.Verdict == Unchecked, o.Verdict == Right:
			latest.inherit(earlier, o.Label())
		case len(o.Unchecked) > 0:
			latest.Partial = append(latest.Partial, o.Label())
		}
	}
	if !r.TablesOnly {
		return []Outcome{latest}
	}
	return append(slices.DeleteFunc(earlier, func(o Outcome) bool { return o.TablesOnly }), latest)
}

// earliest returns the time from which the differences of o may be, or zero.
func (o *Outcome) earliest() time.Time { return *cmp.Or(o.DifferingSince, &o.Since) }

// inherit takes over the difference that an earlier run has found in an output, if there is one.
func (o *Outcome) inherit(earlier []Outcome, label string) {
	for _, was := range slices.Backward(earlier) {
		if !slices.Contains(was.Differing, label) {
			continue
		}
		o.Differing = append(o.Differing, label)
		if since := was.earliest(); since.Before(o.earliest()) {
			o.DifferingSince = &since
		}
		if slices.Contains(was.InDoubt, label) {
			o.InDoubt = append(o.InDoubt, label)
		}
		if slices.Contains(was.Partial, label) {
			o.Partial = append(o.Partial, label)
		}
		return
	}
}

// Repaired returns a copy of outcomes in which the given outputs no longer differ. Each must have no
// differing row left, except for foreign ones.
func Repaired(outcomes []Outcome, outputs []Output) []Outcome {
	return without(outcomes, outputs, func(was *Outcome, o *Output) bool {
		// A repair that could not compare all rows may have missed those that the run has found.
		hasChanged := o.Repair != nil && o.Repair.Written+o.Repair.Deleted > 0
		coversRun := len(o.Unchecked) == 0 || o.Compared && (hasChanged || slices.Contains(was.Partial, o.Label()))
		return coversRun && (o.Foreign == 0 || was.IgnoresForeign)
	})
}

// without returns a copy of outcomes in which the outputs for which isRight is true no longer differ.
func without(outcomes []Outcome, outputs []Output, isRight func(*Outcome, *Output) bool) []Outcome {
	outcomes = slices.Clone(outcomes)
	for i := range outcomes {
		was := &outcomes[i]
		was.Differing = slices.DeleteFunc(slices.Clone(was.Differing), func(label string) bool {
			return slices.ContainsFunc(outputs, func(o Output) bool { return o.Label() == label && isRight(was, &o) })
		})
	}
	return outcomes
}

// Findings describes the outputs that still differ, as in "wrong rows in topic totals", or returns "".
func Findings(outcomes ...Outcome) string {
	var wrong, doubted, parts []string
	for _, label := range StillDiffering(outcomes) {
		isWrong := func(o Outcome) bool {
			return slices.Contains(o.Differing, label) && !slices.Contains(o.InDoubt, label)
		}
		if slices.ContainsFunc(outcomes, isWrong) {
			wrong = append(wrong, label)
		} else {
			doubted = append(doubted, label)
		}
	}

	if len(wrong) > 0 {
		parts = append(parts, "wrong rows in "+strings.Join(wrong, " and "))
	}
	if len(doubted) > 0 {
		parts = append(parts, "rows that may be wrong in "+strings.Join(doubted, " and "))
	}
	return strings.Join(parts, ", and ")
}

// StillDiffering returns the sorted labels of the outputs that differ in any of the outcomes.
func StillDiffering(outcomes []Outcome) (labels []string) {
	for _, o := range outcomes {
		labels = append(labels, o.Differing...)
	}
	slices.Sort(labels)
	return slices.Compact(labels)
}
