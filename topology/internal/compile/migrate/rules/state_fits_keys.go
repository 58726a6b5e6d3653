package rules

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/steps"
)

// This file builds the message that refuses a changed key, and decides nothing. The simple case is
// "its state is keyed by shop, but the key is now city". If the key has the same text and a map
// upstream has changed, that sentence would name shop twice. The message then shows the changed
// formula.

// changedKey describes the difference between the stored key and the new one. If both have the same
// text, it names the changed columns where it can. Failing that, and for a key that is a bare name,
// KeyPhrase adds the meaning, as in "shop (lower(store))". For a stage of a top, it describes the
// changed key of the top itself, which is the one that the user wrote.
func changedKey(p diff.Pair) string {
	if owners := p.Owners(); p.Is != owners.Is && inspect.TopOf(owners.Was) != nil && inspect.TopOf(owners.Is) != nil &&
		owners.Was.KeyMeans != owners.Is.KeyMeans {
		return changedKey(owners) // the keys of ranked rows begin with that of their list
	}

	stored, current := keyWithFormulas(p.Before, p.Was), keyWithFormulas(p.Now, p.Is)
	// The key has the same text in both plans. For a SQL job, keyInScript returns the key's columns
	// under their names in the script, which the message then uses.
	if key := keyInScript(p); stored == current && key != "" {
		if columns := changedKeyColumns(p); columns != "" {
			return fmt.Sprintf("its state is keyed by %s, but %s", key, columns)
		}
		was, is := p.Before.DecodedKey(stepname.Owner(p.Was.Name)), p.Now.DecodedKey(stepname.Owner(p.Is.Name))
		if was != is && was != "" && is != "" {
			return fmt.Sprintf("its state is keyed by %s, which the source had as a %s, and now has as a %s", key, was, is)
		}
		return fmt.Sprintf("its key is now %s, and its stored keys were computed in another way", key)
	}
	// The key is the same formula in both plans, and more than a bare name.
	if stored == current && !dag.IsName(stored) {
		if columns := changedKeyColumns(p); columns != "" {
			return fmt.Sprintf("its state is keyed by %s, but %s", stored, columns)
		}
	}
	// The texts alone may not show the difference, so each gets its meaning.
	if stored == current || dag.IsName(stored) || dag.IsName(current) {
		stored, current = dag.KeyPhrase(stored, p.Was.KeyMeans), dag.KeyPhrase(current, p.Is.KeyMeans)
	}
	return fmt.Sprintf("its state is keyed by %s, but the key is now %s", stored, current)
}

// keyWithFormulas returns the key of o for a message. SQL generates a name for a column without an
// alias, and the result has the column's formula in place of that name.
func keyWithFormulas(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) string {
	return steps.NewWording(inspect.StepsUpTo(b, o.Name)).Unnamed(o.Key)
}

// keyInScript returns the columns of the current key as a script names them, or "".
func keyInScript(p diff.Pair) string {
	g := p.Now.Graph()
	if g == nil {
		return ""
	}

	var names []string
	for _, c := range g.Names.Key(p.Is.Name) {
		names = append(names, c.Name)
	}
	return strings.Join(names, ", ")
}

// changedKeyColumns returns a text such as "shop was lower(name) and is now upper(name)", or "". It
// visits all operators upstream, and lists each changed column whose old and new formulas appear in
// the meanings of the two keys.
func changedKeyColumns(p diff.Pair) string {
	var changes []string
	p.Now.Skipping(p.Is.From, func(is *blueprint.OperatorBlueprint) bool {
		was := cmp.Or(p.Before.Predecessor(is.Name, is.Previously), is)
		for _, c := range is.Step.Columns {
			former := was.Step.Column(c.Name)
			quoted := strings.Contains(p.Is.KeyMeans, c.Text) && strings.Contains(p.Was.KeyMeans, former.Text)
			// Every text contains "", so a column without a formula in one plan must be ruled out.
			if quoted && former.Text != "" && c.Text != "" && !former.Same(c) {
				column := diff.NamesOf(p.Before, p.Now).Terms(is.Name).Column(c.Name)
				changes = dag.AppendNew(changes, fmt.Sprintf("%s was %s and is now %s", column, former.Text, c.Text))
			}
		}
		return true
	})
	return strings.Join(changes, ", ")
}
