// Package rankings lets a job keep its state if its stored plan, of version 0, has other steps for
// its SQL than today's. That concerns rankings: a top-N, the last row of each key, and a new key of
// a table. Today each is one operator with the verb top and the option output: rows.
//
// The package rewrites the plan in the checkpoint as if the job had always run that operator. It
// also converts the stored entries and the in-flight records to fit that plan. It does the same for
// the JSON objects of an UNNEST, which have become typed rows too.
//
// A converted row keeps its key, because its old position in the list becomes its slot, the number
// that today's top appends to the key. The state downstream and the keys in topics therefore stay
// valid. The package recognizes the old steps by their texts in the stored plan, and keeps its own
// copy of these texts.
//
// For a top-1, the conversion is:
//
//	stored:     top, which emits a list -> map top[0], which emits a JSON object -> readers
//	converted:  top with output: rows, which emits typed rows -> readers
//
// find.go recognizes the old steps, steps.go and last_row.go replace them, and readers.go converts
// the rows that are stored downstream.
//
// The package uses these terms; ../../../doc.go has more:
//   - A top is the verb that keeps the first N rows of each key. Those rows are the list of the
//     key.
//   - The stage Order sorts the input of an operator by time, and the stage Rows stores its results
//     as a table.
//   - A reader of a stream is an operator or a sink that takes its records.
//   - An entry is one key and value in the stored state of a step.
//   - In a plan, Does describes an operator in prose, StateSpec describes its state in JSON, and
//     StateArgs has the options on which that state depends. KeyMeans is the meaning of its key,
//     which is the formula in terms of source fields.
//   - A packed.FormerRows has the old (From) and the new (To) columns of some rows. Its Form tells
//     how the old steps have wrapped a row, as in a JSON object. Its Carrier tells what else a
//     record has around the row, as a change of a table does.
//   - A sorted copy is a second run of a step, under the name of the step with a suffix.
package rankings

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
)

// Stored returns the entries of a step in a checkpoint.
type Stored func(step string) keyed.Entries

// source tells where a step of the converted plan gets its entries from.
type source struct {
	// steps are the stored steps. The first has most of the entries.
	steps []string
	// convert gets the entries of each, and the number of key groups. It is nil if only the name changes.
	convert func(stored []keyed.Entries, groups int) keyed.Entries
}

// entries returns the entries of the converted step, given those of s.steps.
func (s source) entries(stored []keyed.Entries, groups int) keyed.Entries {
	if s.convert == nil {
		return stored[0]
	}
	return s.convert(stored, groups)
}

// Conversion is a stored plan with converted rankings. stored is the original, plan is the
// converted copy, and now is the new pipeline. The exported methods accept a nil value, and then
// change nothing.
type Conversion struct {
	stored, plan, now *blueprint.Blueprint
	// sources tells, by step of plan, where its entries come from. Unchanged steps have an element
	// too.
	sources map[string]source
	// receivers has, by stored step, the step of plan that gets its in-flight records.
	receivers map[string]string
	// inputs describes, by step of plan, the in-flight records that need a conversion.
	inputs map[string]packed.FormerRows
	// calls has, by step of the stored plan, the renamed result fields of function calls, as pairs
	// of an old and a new name; see renameCall.
	calls map[string][]string
}

// Convert returns stored with today's steps in place of its old rankings, UNNESTs and kept tables,
// which are tables whose rows only a top has stored (kept.go). If there are none, it returns stored
// itself and a nil Conversion.
func Convert(stored, now *blueprint.Blueprint) (*blueprint.Blueprint, *Conversion) {
	found, unnests := replaced(stored, now), retypedUnnests(stored, now)
	if found == nil && unnests == nil && !slices.ContainsFunc(stored.Operators, isKept) {
		return stored, nil
	}

	c := newConversion(stored, now)
	for _, r := range found {
		c.convert(r)
	}
	for _, name := range unnests {
		c.convertUnnest(c.plan.Operator(name))
	}
	c.unpackKeptTables()
	// adoptKeys compares the converted steps with the new pipeline by their names and results. So it
	// must run last, after renameLastRows has given the rankings today's names.
	c.adoptKeys(append(c.renameLastRows(found), unnests...))
	return c.plan, c
}

// newConversion returns a conversion in which each step still has its own entries and in-flight
// records. It copies the parts of stored that will be edited.
func newConversion(stored, now *blueprint.Blueprint) *Conversion {
	plan := *stored
	plan.Operators, plan.Sinks = copyOf(stored.Operators), copyOf(stored.Sinks)
	plan.Backfill, plan.Backlogs = copyOf(stored.Backfill), maps.Clone(stored.Backlogs)

	c := &Conversion{
		stored: stored, plan: &plan, now: now, calls: map[string][]string{},
		sources: map[string]source{}, receivers: map[string]string{}, inputs: map[string]packed.FormerRows{},
	}
	for _, o := range stored.Operators {
		c.sources[o.Name], c.receivers[o.Name] = source{steps: []string{o.Name}}, o.Name
	}
	return c
}

// copyOf returns a deep copy of a part of a plan. The copy goes through JSON, and so lacks the
// expression trees (OperatorBlueprint.Step). They are parsed from the description in Does when they
// are needed.
func copyOf[T any](part T) (copied T) {
	_ = json.Unmarshal(jsonOf(part), &copied) // the type has written this text
	return copied
}

func jsonOf(part any) []byte {
	text, _ := json.Marshal(part) // the parts of a plan always marshal
	return text
}

// sourceOf tells where a step gets its entries from. A sorted copy is converted as its original is.
func (c *Conversion) sourceOf(step string) source {
	original := strings.TrimSuffix(step, stepname.Sorted)
	if c == nil || c.sources[original].steps == nil {
		return source{steps: []string{step}}
	}

	s := source{convert: c.sources[original].convert}
	for _, name := range c.sources[original].steps {
		s.steps = append(s.steps, name+step[len(original):])
	}
	return s
}

// rewrite makes the entries of a step pass through convert.
func (c *Conversion) rewrite(step string, convert func(stored keyed.Entries) keyed.Entries) {
	earlier := c.sources[step]
	c.sources[step] = source{earlier.steps, func(stored []keyed.Entries, groups int) keyed.Entries {
		return convert(earlier.entries(stored, groups))
	}}
}

// Holders returns the stored steps from whose entries those of a step are made, the main one first.
func (c *Conversion) Holders(step string) []string { return c.sourceOf(step).steps }

// Rewrites reports whether the entries of a step differ from the stored ones.
func (c *Conversion) Rewrites(step string) bool { return c.sourceOf(step).convert != nil }

// Entries returns the entries of a step, in a checkpoint with the given number of key groups.
func (c *Conversion) Entries(step string, stored Stored, groups int) keyed.Entries {
	s := c.sourceOf(step)
	var all []keyed.Entries
	for _, name := range s.steps {
		all = append(all, stored(name))
	}
	return s.entries(all, groups)
}

// Destination returns the name that a stored destination of in-flight records has in the converted
// plan. It replaces the step, the key and the columns in that name; see physical/destination.go.
func (c *Conversion) Destination(stored string) string {
	// The name for partial results has a prefix before the plain name, and only the latter changes.
	if at := strings.Index(stored, physical.StepPrefix); at > 0 && strings.HasPrefix(stored, physical.PartialsPrefix) {
		return stored[:at] + c.Destination(stored[at:])
	}

	step := physical.StepOf(stored)
	original := strings.TrimSuffix(step, stepname.Sorted)
	if c == nil || c.plan.Operator(c.receivers[original]) == nil {
		return stored
	}

	was, is := c.stored.Operator(original), c.plan.Operator(c.receivers[original])
	// takes is the rest of the name, such as " by shop (price int)".
	takes := strings.TrimPrefix(stored, physical.StepPrefix+step)
	if rest, keyed := strings.CutPrefix(takes, " by "+dag.KeyPhrase(was.Key, was.KeyMeans)); keyed {
		takes = " by " + dag.KeyPhrase(is.Key, is.KeyMeans) + rest
	}
	name := physical.StepPrefix + is.Name + step[len(original):] + strings.NewReplacer(c.calls[original]...).Replace(takes)

	rows, converts := c.inputs[is.Name]
	if !converts {
		return name
	}
	// UnreadMark follows a pruned column. That column is null before and after the conversion, and
	// with the mark the list of columns would not match below.
	name = strings.ReplaceAll(name, physical.UnreadMark, "")
	name = strings.Replace(name, taken(rows.From, rows.Carrier), taken(rows.To, rows.Carrier), 1)
	return physical.WithFormerRows(name, rows)
}

// taken returns the part of a destination's name that describes the values v, such as " (id int)".
// The right side of a join has another wording.
func taken(v keyed.Values, in packed.Carrier) string {
	if in == packed.InRightSide {
		return ", right: " + v.String()
	}
	return " (" + strings.TrimPrefix(v.String(), "the fields ") + ")"
}
