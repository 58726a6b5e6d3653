// Package steps is the typed form of the operators in a stored plan: the kind of each, its options, its
// columns and its expression trees. It has no secrets.
//
// After an edit, Weir compares the new pipeline with the stored plan, which is the description of
// the old one in a checkpoint. Comparing their texts would take each respelling for a change. A
// [Step] holds trees, so filter: price>100 and filter: (price > 100) are the same. [Of] builds a
// step, and package migrate compares steps with the methods in this file.
//
// A verb is what an operator does, such as filter or join. An added verb comes from a Go program
// that embeds Weir. A stage is a step with state that the compiler adds around a verb, such as one
// that sorts the input. A branch is a further, named output of a verb such as route.
//
// A formula is a text that may call aggregate functions, such as sum(a) / sum(b). The verb compiles
// only its parts, here a and b. A guard is a condition under which SQL ignores an error. The
// meaning of a field is a text that tells how it is computed from source fields. The role of an
// argument (verb.Role) tells what the argument affects. ../doc.go defines the other terms.
package steps

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// Kind is the built-in verb of a step. It is empty for a stage.
type Kind string

// The kinds that the comparison of two plans knows more about. It assumes nothing about any other.
const (
	Filter      Kind = "filter"
	Route       Kind = "route"
	Deduplicate Kind = "deduplicate"
	Map         Kind = "map"
	Set         Kind = "set"
	FlatMap     Kind = "flat_map"
	Aggregate   Kind = "aggregate"
	Over        Kind = "over"
	Match       Kind = "match"
	Join        Kind = "join"
	// Added stands for each verb that a program has added.
	Added Kind = "added"
)

// The paths of the options that the comparison of two plans looks up by name.
const (
	JoinOn    = "join.on"
	JoinBest  = "join.best"
	JoinType  = "join.type"
	Within    = "deduplicate.within"
	applyList = "apply.list"
)

// Step describes an operator or a stage.
type Step struct {
	Kind Kind `json:"kind,omitempty"`
	// Keys has the new key of each input. It is zero where the key stays.
	Keys [2]Value `json:"keys,omitzero"`
	// Options are sorted by their paths.
	Options []Option `json:"options,omitempty"`
	// Hidden is true if Options may lack an argument that affects the results. Equal Options
	// then do not prove that two steps compute the same, and the step may read any input field.
	Hidden bool `json:"hidden,omitempty"`
	// Columns has the fields that the step computes. A field that it drops has only a name.
	Columns []Value `json:"columns,omitempty"`
	// Parts has the expressions inside of formulas, such as a and b for sum(a) / sum(b).
	Parts []Value `json:"parts,omitempty"`
	// Inputs describes the format and the columns of each input whose values the step may store.
	Inputs []keyed.Values `json:"inputs,omitempty"`

	// Passes is true if the results keep the fields of the input, except for those that the verb
	// sets or drops. Origins lists those, and tells what they are computed from; see origins.go.
	Passes  bool    `json:"passes,omitempty"`
	Origins Origins `json:"origins,omitzero"`
	// ReadsAll is true if the results may depend on fields that no tree names. The whole input then
	// counts as read.
	ReadsAll  bool      `json:"reads_all,omitempty"`
	ResultKey ResultKey `json:"result_key,omitempty"`

	// Arrival is true if a step with state takes records as they arrive, without waiting for the
	// watermark. Immediate is true if none of its results waits either. A restore then knows that
	// the stored state has no waiting records, which an edit would have to account for.
	Arrival   bool `json:"arrival,omitempty"`
	Immediate bool `json:"immediate,omitempty"`

	// Partial is true for a step that was parsed from the prose of a plan of version 0. A zero element
	// of Keys is then unknown.
	Partial bool `json:"-"`
}

// ResultKey tells which key the results of a step have. The zero value means that they keep the key
// by which the step processes its input, which is the one from Step.Keys if that is set.
type ResultKey string

// The other keys of results.
const (
	// LeftKey is the key that a record of the left input had before the step.
	LeftKey ResultKey = "left"
	// OwnKey is a key that the verb makes.
	OwnKey ResultKey = "own"
)

// Option is an argument of a verb. Role tells what it affects. RoleTiming, for example, decides
// only when a result is emitted or expires, as ttl does.
type Option struct {
	// Path is below the operator, as in window.size.
	Path   string    `json:"path"`
	Role   verb.Role `json:"role,omitempty"`
	Values []Value   `json:"values,omitempty"`
}

// Same reports whether two options have one path and the same values.
func (o Option) Same(p Option) bool {
	return o.Path == p.Path && slices.EqualFunc(o.Values, p.Values, Value.Same)
}

// Option returns the option at path, or the zero value.
func (s *Step) Option(path string) Option {
	if i := slices.IndexFunc(s.Options, func(o Option) bool { return o.Path == path }); i >= 0 {
		return s.Options[i]
	}
	return Option{}
}

// Value returns the scalar at path, or the zero value.
func (s *Step) Value(path string) Value {
	if values := s.Option(path).Values; len(values) > 0 {
		return values[0]
	}
	return Value{}
}

// Own returns the value that is written directly after the verb, such as price > 100 in filter:
// price > 100.
func (s *Step) Own() Value { return s.Value(string(s.Kind)) }

// Column returns the column with the given name, or the zero value.
func (s *Step) Column(name string) Value {
	if i := slices.IndexFunc(s.Columns, func(c Value) bool { return c.Name == name }); i >= 0 {
		return s.Columns[i]
	}
	return Value{}
}

// Quoted returns the Value of the step that has the given text, such as the argument of a sum. The
// stored description of an operator's state has only the texts of its expressions, and Quoted finds
// the tree for such a text. If the step has none, Quoted parses the text.
func (s *Step) Quoted(text string) Value {
	hasText := func(v Value) bool { return strings.TrimSpace(v.Text) == strings.TrimSpace(text) }
	for _, list := range append([]Option{{Values: s.Parts}, {Values: s.Columns}}, s.Options...) {
		if i := slices.IndexFunc(list.Values, hasText); i >= 0 && list.Values[i].Tree.Known() {
			v := list.Values[i]
			v.Text = text
			return v
		}
	}
	return ParseFormula(text)
}

// OnlySelects reports whether s passes or drops records without changing them.
func (s *Step) OnlySelects() bool {
	return s.Kind == Filter || s.Kind == Route || s.Kind == Deduplicate
}

// PassesAll reports whether s is a filter that drops nothing.
func (s *Step) PassesAll() bool {
	return s.Kind == Filter && s.Own().Tree.Equal(node(Const, "bool:true"))
}

// OnlyEdits reports whether s passes each record on, and changes only the fields in s.Columns. It
// is false for a set that assigns to a nested path, because such a step has no Columns.
func (s *Step) OnlyEdits() bool { return s.Kind == Set && s.Columns != nil }

// ForgetsRepeats reports whether s is a deduplication whose keys expire.
func (s *Step) ForgetsRepeats() bool {
	return s.Kind == Deduplicate && s.Value(Within).Text != "forever"
}

// PassesOn reports whether s emits exactly one result for each record, and leaves the named column
// unchanged. If column is "", only the first condition is tested. Only the verbs set and over
// qualify. The verb set passes the columns that it does not name. The verb over must list the
// column as a plain copy of itself, which has no Type.
func (s *Step) PassesOn(column string) bool {
	c := s.Column(column)
	if s.Kind == Over {
		return column == "" || c.Tree.Copied() == column && c.Type == ""
	}
	return s.OnlyEdits() && !c.Given()
}

// Effective returns the options that affect the results, without those with an ignored role. An
// option with RoleSwitch affects them only by its presence, so its values are left out.
func (s *Step) Effective(ignored ...verb.Role) (options []Option) {
	for _, o := range s.Options {
		if o.Role == verb.RoleSwitch {
			o.Values = nil
		}
		if o.Role != verb.RoleTiming && !slices.Contains(ignored, o.Role) {
			options = append(options, o)
		}
	}
	return options
}

// SameOptions reports whether two steps have one kind and the same Effective options.
func (s *Step) SameOptions(t *Step, ignored ...verb.Role) bool {
	return s.Kind == t.Kind && slices.EqualFunc(s.Effective(ignored...), t.Effective(ignored...), Option.Same)
}

// SameColumns reports whether two steps compute the same columns, in any order.
func (s *Step) SameColumns(t *Step) bool {
	differs := func(c Value) bool { return !c.Same(t.Column(c.Name)) }
	return len(s.Columns) == len(t.Columns) && !slices.ContainsFunc(s.Columns, differs)
}

// SameResults reports whether two steps have the same kind, Effective options and columns, in the
// same order. It compares neither their timing nor the field Keys.
func (s *Step) SameResults(t *Step) bool {
	return s.SameOptions(t) && slices.EqualFunc(s.Columns, t.Columns, Value.Same)
}

// Same reports whether two steps compute the same results, with the same timing. It does not
// compare the field Keys.
func (s *Step) Same(t *Step) bool {
	return s.SameResults(t) && slices.EqualFunc(s.Options, t.Options, Option.Same) &&
		s.Arrival == t.Arrival && s.Immediate == t.Immediate
}

// Renamed returns a copy of s whose options and columns read other fields. names has the new names.
func (s *Step) Renamed(names map[string]string) *Step {
	renamed := *s
	renamed.Columns, renamed.Options = renameAll(s.Columns, names), slices.Clone(s.Options)
	for i, o := range s.Options {
		renamed.Options[i].Values = renameAll(o.Values, names)
	}
	return &renamed
}

// renameAll returns copies of values whose trees read the fields under their new names.
func renameAll(values []Value, names map[string]string) (renamed []Value) {
	for _, v := range values {
		tree := v.Tree.Replace(func(n Tree) (Tree, bool) {
			n.Name = names[n.Name]
			return n, n.Op == Field && n.Name != ""
		})
		if !tree.Equal(v.Tree) {
			// The text must change too, because Value.Means takes equal texts for equal values.
			v.Text, v.Tree = "renamed "+v.Text, tree
		}
		renamed = append(renamed, v)
	}
	return renamed
}
