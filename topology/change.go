package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
)

// Fate is what becomes of an operator, or of a part of its state, when a changed pipeline goes on from a checkpoint or savepoint.
type Fate string

// The fates. Dropped and Incompatible lose state, which somebody has to agree to.
const (
	Kept         Fate = "kept"
	Migrated     Fate = "migrated"
	New          Fate = "new"
	Dropped      Fate = "dropped"
	Incompatible Fate = "incompatible"
)

// Change says what becomes of an operator, or of one field of its state.
type Change struct {
	Operator string `json:"operator"`
	Field    string `json:"field,omitempty"`
	Fate     Fate   `json:"fate"`
	Reason   string `json:"reason"`
	// Loses says that state is given up by it.
	Loses bool `json:"loses_state"`
}

// String is the change for messages.
func (c Change) String() string {
	name := c.Operator
	if c.Field != "" {
		name += "." + c.Field
	}
	return fmt.Sprintf("%s: %s, %s", name, c.Fate, c.Reason)
}

// Transition is what becomes of one operator.
type Transition struct {
	// From is the operator's name in the checkpoint, "" where it is new; To that in the pipeline, "" where it is gone.
	From, To string
	// Changes are one for the operator, and one for each field that does not simply go on.
	Changes []Change
	// Migration makes the operator's state of what was kept; nil where that stays as it is. Empty says that nothing of it can go on.
	Migration func() *aggregate.Migration
	Empty     bool

	// continues is true if the operator takes over stored state, and keyForm is the form of its keys.
	continues bool
	keyForm   int
}

// Name is what the operator is called now, or was.
func (t *Transition) Name() string {
	if t.To != "" {
		return t.To
	}
	return t.From
}

// Losses are the changes that give state up.
func (t *Transition) Losses() []Change {
	return slices.DeleteFunc(slices.Clone(t.Changes), func(c Change) bool { return !c.Loses })
}

func (t *Transition) add(field string, fate Fate, loses bool, reason string, args ...any) {
	t.Changes = append(t.Changes, Change{t.Name(), field, fate, fmt.Sprintf(reason, args...), loses})
}

// Compare says for each operator what becomes of it, those of the pipeline first and then those that are gone. sameKeys tells of which
// operators somebody has said that a new key expression yields the same keys.
func Compare(before, now *Blueprint, sameKeys func(operator string) bool) []Transition {
	var list []Transition
	taken, replaced := map[string]bool{}, map[string]string{}
	for i := range now.Operators {
		o := &now.Operators[i]
		was := before.operator(o.Name)
		// Once the state has gone on under its new name, there is none under the old one.
		if old := before.operator(o.Previously); old != nil && (was == nil || old.State != nil) {
			if was != nil { // another operator had the name
				taken[was.Name], replaced[was.Name] = taken[was.Name] || was.State == nil, old.Name
			}
			was = old
		}
		if was != nil {
			taken[was.Name] = true
		}
		list = append(list, compareOperator(was, o, sameKeys(o.Name), reformatted(before, now, o)))
	}
	for i := range before.Operators {
		o := &before.Operators[i]
		if taken[o.Name] {
			continue
		}
		t := Transition{From: o.Name, Empty: true}
		switch {
		case o.State == nil:
			t.add("", Dropped, false, "the pipeline does not have it, and it had no state")
		case replaced[o.Name] != "":
			t.add("", Dropped, true, "the state of %s takes its name over", replaced[o.Name])
		default:
			t.add("", Dropped, true, "the pipeline does not have it; where it was renamed, previously: %s beside its new name takes the "+
				"state over", o.Name)
		}
		list = append(list, t)
	}
	return list
}

// reformatted says which source of an operator that is keyed by whole values has another format now, "" for none: the same bytes are another value then.
func reformatted(before, now *Blueprint, o *OperatorBlueprint) string {
	if !allOfValue.MatchString(cmp.Or(o.KeyMeans, o.Key)) {
		return ""
	}
	bytes := func(f string) bool { return f == format.Raw.String() || f == format.String.String() }
	for _, was := range before.Sources {
		for _, is := range now.Sources {
			same := was.Format == is.Format || bytes(was.Format) && bytes(is.Format)
			if was.Name == is.Name && !same && now.reaches(is.Name, o.From) {
				return fmt.Sprintf("the format of %s was %s and is %s", is.Name, was.Format, is.Format)
			}
		}
	}
	return ""
}

// compareOperator says what becomes of one operator. reformatted is why its keys are others although they are made in the same way, "" where they are not.
func compareOperator(was, is *OperatorBlueprint, sameKeys bool, reformatted string) Transition {
	t := Transition{To: is.Name}
	if was != nil {
		t.From = was.Name
	}
	switch {
	case was == nil && is.State == nil:
		t.add("", New, false, "it has no state")
	case was == nil:
		t.add("", New, false, "it begins without state")
	case was.State == nil && is.State == nil:
		t.add("", Kept, false, "it has no state")
	case was.State == nil:
		t.add("", New, false, "it had no state, and begins without")
	case is.State == nil:
		t.Empty = true
		t.add("", Dropped, true, "it kept state by %s, and keeps none any more", was.Key)
	case was.State.Form != is.State.Form:
		t.Empty = true
		t.add("", Incompatible, true, "another version of Weir wrote its state, in a form that this one does not know")
	case !was.keyedLike(is) && !sameKeys:
		t.Empty = true
		t.add("", Incompatible, true, "its state is by %s, and it is keyed by %s now", keyPhrase(was.Key, was.KeyMeans), keyPhrase(is.Key, is.KeyMeans))
	case reformatted != "" && !sameKeys:
		t.Empty = true
		t.add("", Incompatible, true, "its state is by %s, and %s, which makes other keys", keyPhrase(was.Key, was.KeyMeans), reformatted)
	default:
		t.compareState(was, is)
	}
	return t
}

// compareState looks at each field. The operator's own line comes first.
func (t *Transition) compareState(was, is *OperatorBlueprint) {
	t.continues, t.keyForm = true, was.KeyForm
	t.add("", Kept, false, "")
	for _, f := range is.State.Fields {
		i := slices.IndexFunc(was.State.Fields, func(w aggregate.Field) bool { return w.Name == f.Name })
		if i < 0 {
			t.add(f.Name, New, false, "%s begins with the records that come now", f)
			continue
		}
		t.compareField(was.State.Fields[i], f)
	}
	for _, f := range was.State.Fields {
		if !slices.ContainsFunc(is.State.Fields, func(n aggregate.Field) bool { return n.Name == f.Name }) {
			t.add(f.Name, Dropped, true, "the aggregate has no field of this name any more; it was %s", f)
		}
	}
	var reasons []string
	if was.Name != is.Name {
		reasons = append(reasons, "it was called "+was.Name)
	}
	if !was.keyedLike(is) {
		reasons = append(reasons, fmt.Sprintf("%s is said to give the same keys as %s", keyPhrase(is.Key, is.KeyMeans), keyPhrase(was.Key, was.KeyMeans)))
	}
	rewrite := func(c Change) bool { return c.Fate == Migrated || c.Loses }
	if was.State.Bytes() != is.State.Bytes() || slices.ContainsFunc(t.Changes, rewrite) {
		t.Changes[0].Fate = Migrated
		t.Migration = func() *aggregate.Migration { return aggregate.NewMigration(was.State, is.State) }
		reasons = append(reasons, "the state of each key is brought into its new form")
	}
	if r := lifetimeChange(was.State.Life, is.State.Life); r != "" {
		reasons = append(reasons, r)
	}
	if len(reasons) == 0 {
		reasons = []string{"its state goes on"}
	}
	t.Changes[0].Reason = strings.Join(reasons, "; ")
}

// lifetimeChange says what becomes of keys that are kept for another time than before.
func lifetimeChange(was, is *aggregate.Lifetime) string {
	switch {
	case was == nil && is == nil, was != nil && is != nil && *was == *is:
		return ""
	case was == nil:
		return fmt.Sprintf("keys have a ttl now, %s, which begins anew for all when the state was stored", is)
	case is == nil:
		return fmt.Sprintf("keys are kept for ever now; the ttl was %s", was)
	}
	return fmt.Sprintf("the ttl was %s and is %s, also for the keys that there are", was, is)
}

func (t *Transition) compareField(was, is aggregate.Field) {
	switch fit := was.Fits(is); {
	case fit == aggregate.Never:
		t.add(is.Name, Incompatible, true, "it was %s%s and is %s%s now", was, typed(was), is, typed(is))
	case fit == aggregate.Checked && is.Type == row.Decimal.String():
		t.add(is.Name, Migrated, false, "its values become decimals; a float keeps the rounding error that it has, and the start "+
			"ends where a value is no number")
	case fit == aggregate.Checked:
		t.add(is.Name, Migrated, false, "its values have to be of type %s; the start ends where one is not", is.Type)
	case was.Argument != is.Argument:
		t.add(is.Name, Kept, false, "what came before counts as %s, what comes now as %s", was, is)
	}
}

func typed(f aggregate.Field) string {
	if f.Type == "" {
		return ""
	}
	return " of type " + f.Type
}
