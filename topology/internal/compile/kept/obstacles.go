package kept

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/setup"
)

// A kept query skips the replay, and continues from its former state. That fails if the edit has
// changed its key, for example, or if it shares a table with a query that is computed again. This
// file finds such cases, and words the reason for the user.
//
// ../doc.go defines "key form".

// Obstacle returns a kept topic whose query cannot continue from its stored state, and the reason.
// Both are empty if all can. before is the stored plan, now is the new one, and list compares the
// stored plan with the result of Continued.
func (d Division) Obstacle(before, now *blueprint.Blueprint, list decision.List) (topic, reason string) {
	for _, topic := range d.Topics {
		q := query{Division: d, before: before, now: now, was: feeding(before, topic), is: feeding(now, topic)}
		reason := cmp.Or(q.otherInput(), q.lostState(list), q.sharedTable(), q.replayedView(), q.sharedKeyForm(list))
		if reason != "" {
			return topic, reason
		}
	}
	return "", ""
}

// query is the part of a pipeline that feeds one kept topic. Its checks return an obstacle, or "".
type query struct {
	Division
	before, now *blueprint.Blueprint
	// was and is have the sources and the operators of the query in before and in now.
	was, is map[string]bool
}

// subject returns the name of a step for messages to the user.
func (q *query) subject(step string) string { return q.now.Graph().Names.Subject(step) }

// otherInput finds a source whose records in the new pipeline differ from those that the former
// state has seen.
func (q *query) otherInput() string {
	// If the former job cut timestamps to milliseconds (before.InMillis), and the new script keeps more
	// digits, the former state does not match the new records. g.InMillis or g.DigitsMatter is set if
	// the script has columns with more digits; see ../check/millis.go.
	if g := q.now.Graph(); q.before.InMillis && (g.InMillis != nil || g.DigitsMatter) {
		return "its stored timestamps have only three digits of a second"
	}
	for _, is := range q.now.Sources {
		was := q.before.Source(is.Name)
		// Only the sources of this query count, and a file has no topics to compare.
		if q.is[is.Name] && is.File == "" && (was == nil || was.Topic != is.Topic || was.TopicPattern != is.TopicPattern) {
			return "source " + is.Name + " is new or has other topics"
		}
	}
	return ""
}

// lostState finds a step whose former state does not simply continue in the new pipeline.
func (q *query) lostState(list decision.List) string {
	for i := range list {
		t := &list[i]
		// From is the stored step and To the new one. Losses discard state, and Nulls are columns
		// that the new pipeline reads but stored rows lack.
		removed := t.To == "" && q.was[stepname.Owner(t.From)]
		if !removed && !q.is[stepname.Owner(t.To)] {
			continue
		}

		// A loss matters only for a removed or a kept step. A step that is shared with another
		// query gets its state from the replay.
		if lost := append(t.Losses(), t.Nulls()...); len(lost) > 0 && (removed || q.Keeps(t.To)) {
			return fmt.Sprintf("the edit would lose the state of %s: %s", q.subject(t.Name()), lost[0].Reason)
		}
		// The rule StoredRowsWereNotRejected asks for a check of a table's rows. It would not run if
		// the replay computes that table, and would come too late otherwise.
		if t.ChecksValues() && q.before.RejectedNonFinite() {
			return fmt.Sprintf("the former release may have left out rows of %s with NaN or an infinity; "+
				"upgrade Weir in a deployment of its own", q.subject(t.Name()))
		}
		// The restore would have to process stored data again: it would send on the records that wait
		// in the step's state (Forwards), or scan a table for the step (BackfillOf).
		if t.Actions.Forwards() || list[i:i+1].Backfill() != nil {
			return fmt.Sprintf("the stored records of %s would have to be processed again", q.subject(t.Name()))
		}
	}
	return ""
}

// sharedTable finds a replayed reader of a kept table. If the kept table has 100 rows and the
// replay gives a count only 60 of them, deleting one of the other 40 would make that count wrong.
func (q *query) sharedTable() string {
	for _, o := range q.now.Operators {
		i := slices.IndexFunc(o.Mirrors, func(table string) bool { return q.Keeps(table) && q.is[stepname.Owner(table)] })
		if i >= 0 && !q.Keeps(o.Name) {
			return fmt.Sprintf("it needs all rows of %s, while %s would be computed from only some of them",
				q.subject(o.Mirrors[i]), q.subject(o.Name))
		}
	}
	return ""
}

// replayedView finds the opposite case: a kept reader of a table that the replay computes. If the
// replay corrects a total from 10 to 12, a kept sum that has added 10 would later subtract 12. The
// table of a source is exempt, because its rows stay the same.
func (q *query) replayedView() string {
	isReplayed := func(table string) bool { return !q.Keeps(table) && q.now.Source(stepname.Owner(table)) == nil }
	for _, o := range q.now.Operators {
		// o reads a replayed table, although it is kept and belongs to this query.
		if i := slices.IndexFunc(o.Mirrors, isReplayed); i >= 0 && q.Keeps(o.Name) && q.is[stepname.Owner(o.Name)] {
			return fmt.Sprintf("its results depend on %s, which would be computed again for another query",
				q.subject(o.Mirrors[i]))
		}
	}
	return ""
}

// sharedKeyForm finds a replayed operator whose key form would change when the kept state is
// restored. The key form is the encoding of keys: 0 is the old one, and 1 (Canonical) the current.
//
// The replay starts without state, so its operators use form 1. The former state of a kept operator
// may have form 0. Operators that share a key expression must use the same form, so restoring that
// state would switch them to form 0 too. They could then not find the keys that the replay stored.
func (q *query) sharedKeyForm(list decision.List) string {
	own, _ := q.Split(list)
	own = slices.DeleteFunc(own, func(t decision.Transition) bool { return !q.is[stepname.Owner(t.To)] })
	// during has the key forms of the replay, in which no step continues. after has the forms once
	// the kept steps of this query are restored.
	during, after := dag.KeyRules{Graph: q.now.Graph()}, dag.KeyRules{Graph: q.now.Graph()}
	setup.KeepKeyForms(&during, nil)
	setup.KeepKeyForms(&after, own)

	for _, name := range during.Canonical {
		if !q.Keeps(name) && !slices.Contains(after.Canonical, name) {
			return "an earlier release has stored its keys in an older encoding, which " + q.subject(name) +
				" would have to share"
		}
	}
	return ""
}
