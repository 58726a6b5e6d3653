package accumulate

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Edit compares the stored fields of an aggregate with those of a new pipeline.
type Edit struct {
	// Where is the phrase with which warnings refer to the stored groups, such as "in the open
	// windows".
	Where string
	// Fate tells whether the new field "is" can continue the accumulator of the stored field "was".
	// It returns verb.Kept, verb.Incompatible, or verb.Migrated if the restore must check the values.
	Fate func(was, is Field) verb.Fate
}

// Compare takes the stored fields and the new ones. sources has, for each new field, the index of
// the stored field that it continues, or -1 if it has no match or is incompatible with it. changes
// describes the fields that are new, changed or dropped, for the output of weir plan.
func (e Edit) Compare(before, now Fields) (sources []int, changes []verb.FieldChange) {
	matches := now.Match(before)
	sources = slices.Clone(matches)
	for at, is := range now {
		if matches[at] < 0 {
			changes = append(changes, verb.FieldChange{
				Field: is.Name, Fate: verb.New, Reason: is.String() + " starts with empty state", Warning: is.Incomplete(e.Where),
			})
			continue
		}

		change := e.compareField(before[matches[at]], is)
		if change.Reason != "" {
			changes = append(changes, change)
		}
		if change.Fate == verb.Incompatible {
			sources[at] = -1
		}
	}

	for i, was := range before {
		if !slices.Contains(matches, i) {
			changes = append(changes, verb.FieldChange{Field: was.Name, Fate: verb.Dropped, Reason: was.Dropped()})
		}
	}
	return sources, append(changes, now.FormulaChanges(before, sources)...)
}

// compareField describes the change from a stored field to the new field that matches it. The
// Reason is empty if there is nothing to report.
func (e Edit) compareField(was, is Field) verb.FieldChange {
	c := verb.FieldChange{Field: is.Name, Fate: e.Fate(was, is)}
	switch {
	case c.Fate == verb.Incompatible:
		c.Reason = fmt.Sprintf("it was %s and is now %s", was.withType(), is.withType())
		return c
	case c.Fate == verb.Migrated && is.Type == row.Decimal.String():
		c.Reason = "its values become decimals; a float keeps its rounding error, and the restore " +
			"fails if a value is not a number"
	case c.Fate == verb.Migrated:
		c.Reason = fmt.Sprintf("its values must be of type %s; the restore fails if one is not", is.Type)
	case was.Argument != is.Argument:
		c.Reason = fmt.Sprintf("earlier records were aggregated as %s, new records are aggregated as %s", was, is)
	case was.Parameter != is.Parameter:
		c.Reason = fmt.Sprintf("it was %s and is now %s, also for the earlier records", was, is)
	}

	if was.Argument != is.Argument {
		c.Warning = is.Mixed(was, e.Where)
	}
	return c
}

func (f Field) withType() string {
	if f.Type == "" {
		return f.String()
	}
	return f.String() + " of type " + f.Type
}
