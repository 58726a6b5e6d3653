package blueprint

import "slices"

// A plan of an earlier version may have another name for a step, such as latest-last for
// latest-top. Package released then renames the step in the stored blueprint. A name occurs in many
// fields, so a new field that refers to a step may need a line here.
//
// ../doc.go defines "backfill".

// RenameSteps replaces the name of each step of b by the result of renamed, also where other steps,
// sinks or a backfill refer to it. It works in place, so b must not share its operators, sinks or
// backfill with another blueprint.
//
// Some fields keep the old names: OperatorBlueprint.Previously and KeptBy, and Blueprint.views,
// conversions and repeatable.
func (b *Blueprint) RenameSteps(renamed func(step string) string) {
	all := func(steps []string) (names []string) {
		for _, step := range steps {
			names = append(names, renamed(step))
		}
		return names
	}

	for i := range b.Operators {
		o := &b.Operators[i]
		o.Name, o.SameAs = renamed(o.Name), renamed(o.SameAs)
		o.From, o.Mirrors = all(o.From), all(o.Mirrors)
	}
	for i := range b.Sinks {
		b.Sinks[i].From = all(b.Sinks[i].From)
	}
	b.Backlogs = WithKeys(b.Backlogs, renamed)
	b.Cutoffs = WithKeys(b.Cutoffs, renamed)
	b.lacking = WithKeys(b.lacking, renamed)

	// An unfinished backfill names the tables that it scans, and the steps that get their rows.
	if w := b.Backfill; w != nil {
		w.Tables, w.Readers, w.Changed = all(w.Tables), slices.Compact(all(w.Readers)), all(w.Changed)
		for i, s := range w.Sinks {
			w.Sinks[i].From, w.Sinks[i].Within = renamed(s.From), renamed(s.Within)
		}
	}
}

// WithKeys copies a map whose keys are names of steps, and applies renamed to each key.
func WithKeys[M ~map[string]V, V any](byStep M, renamed func(step string) string) M {
	if byStep == nil {
		return nil
	}
	copied := M{}
	for step, value := range byStep {
		copied[renamed(step)] = value
	}
	return copied
}
