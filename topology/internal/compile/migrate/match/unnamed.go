package match

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
)

// A rollback replays from a savepoint with a corrected query, and a corrected sum should continue
// from its saved value. If the sum has no alias, the two versions share no name for it. It can then
// be recognized only by how its result is used, such as the output column that it fills.
//
// For SELECT SUM(amount) / 100 AS euros, the use is roughly "euros = this sum / 100". It is the
// same for SUM(amount - discount) / 100 AS euros, so the second sum continues the first.

// matchByColumns sets the Successor of stored accumulators: the name of the new one that continues
// each. SQL names an aggregate without an alias after its call, so SUM(amount - discount) has
// neither the name nor the call of SUM(amount). Two such fields match if no other unmatched field
// has the same function and is read in the same way. At least one of the two names must be
// generated. Two different names that the user has chosen are not matched here.
func matchByColumns(p diff.Pair, stored accumulate.Fields) {
	current := p.Is.Accumulators()
	// sources has, for each new field, the index of the stored field that it already continues, or -1.
	sources := current.Match(stored)
	removed, added := map[string][]*accumulate.Field{}, map[string][]string{}
	for i, was := range stored {
		if !slices.Contains(sources, i) {
			use := useOf(p.Before, p.Was, was)
			removed[use] = append(removed[use], &stored[i])
		}
	}
	for i, is := range current {
		if sources[i] < 0 {
			use := useOf(p.Now, p.Is, is)
			added[use] = append(added[use], is.Name)
		}
	}

	// A field that no filter or map downstream reads has the use "", which identifies nothing.
	for use, were := range removed {
		names := added[use]
		if use != "" && len(were) == 1 && len(names) == 1 && (isGenerated(were[0].Name) || isGenerated(names[0])) {
			were[0].Successor = names[0]
		}
	}
}

// isGenerated reports whether SQL has made up a name, such as sum$9dac62ce8162.
func isGenerated(name string) bool { return strings.Contains(name, "$") }

// useOf returns a text with the function of a field and the expressions that depend on it, or "" if
// there are none. The text does not depend on the names of the aggregate's fields. Each name is
// replaced by its function, and that of f by a text such as "this sum".
func useOf(b *blueprint.Blueprint, aggregate *blueprint.OperatorBlueprint, f accumulate.Field) string {
	functions := map[string]string{}
	for _, other := range aggregate.Accumulators() {
		functions[other.Name] = other.Function
	}
	functions[f.Name] = "this " + f.Function

	readers := readersOf(b, aggregate.Name, []string{functions[f.Name]}, functions)
	slices.Sort(readers)
	return strings.Join(readers, "\n")
}

// readersOf describes the conditions and columns that depend on some fields of a stream, as far as
// only filters and maps follow. It first renames the stream's fields by names, and fields has the
// names after that. Behind a map, it follows the columns that the map derives from those fields.
//
// In the example, names maps the generated name to "this sum", and fields is ["this sum"]. The
// result has one text, with the column euros and its formula.
func readersOf(b *blueprint.Blueprint, stream string, fields []string, names map[string]string) (readers []string) {
	for i := range b.Operators {
		o := &b.Operators[i]
		if !slices.Equal(o.From, []string{stream}) || stepname.Owner(o.Name) != o.Name {
			continue
		}
		switch step := o.Step.Renamed(names); step.Kind {
		case steps.Filter:
			if condition := step.Own().Tree; readsAny(condition, fields) {
				readers = append(readers, fmt.Sprintf("%q", condition))
			}
			readers = append(readers, readersOf(b, o.Name, fields, names)...)
		case steps.Map:
			var derived []string
			for _, c := range step.Columns {
				if readsAny(c.Tree, fields) {
					derived = append(derived, c.Name)
					readers = append(readers, fmt.Sprintf("%q %q", c.Name, c.Tree))
				}
			}
			readers = append(readers, readersOf(b, o.Name, derived, nil)...)
		}
	}
	return readers
}

// readsAny reports whether the expression t reads one of fields.
func readsAny(t steps.Tree, fields []string) bool {
	return t.Op == steps.Field && slices.Contains(fields, t.Name) ||
		slices.ContainsFunc(t.Args, func(arg steps.Tree) bool { return readsAny(arg, fields) })
}
