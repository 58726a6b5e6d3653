package prose

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/eval/edit"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/verb"
)

// An old plan says that an aggregate is keyed by shop, with a meaning such as "lower(store)". It
// does not say whether the aggregate sets that key or inherits it. This file assumes the first,
// prints the meaning that would follow, and accepts the assumption if that equals the stored
// meaning.

// ownKey returns the key of o as an expression over its input, or the zero value if that is not certain.
//
// The prose does not show which operator has set a key. If an operator upstream has set it, a step
// in between may have redefined the columns that the key names. ownKey detects that, because the
// meaning that it computes from the input of o then differs from the stored one.
func ownKey(b *blueprint.Blueprint, o *blueprint.OperatorBlueprint) steps.Value {
	// OrElse separates the different keys that the inputs of a union have, so o has not set them.
	if o.Key == "" || strings.Contains(o.Key, dag.OrElse) {
		return steps.Value{}
	}
	p := printer{plan: b}
	if withoutRemarks(b, o.KeyMeans) != p.meaning(o.From, o.Key) || p.lost {
		return steps.Value{}
	}

	// A key may state a type, as "shop as int" does. The type is added to the expression tree as a
	// call, so that a comparison of two trees notices a changed type.
	text, typeName := dag.CutKeyType(o.Key)
	key := steps.Parse(text)
	key.Text, key.Decimal = o.Key, strings.Contains(o.KeyMeans, dag.AsDecimal)
	if typeName != "" {
		key.Tree = steps.Tree{Op: steps.Call, Name: "as " + typeName, Args: []steps.Tree{key.Tree}}
	}
	return key
}

// withoutRemarks removes the parts of a stored meaning that printer does not print: the notes on
// decimals, on the left value of a join, and on the time formats that sources declare.
func withoutRemarks(b *blueprint.Blueprint, means string) string {
	remarks := []string{dag.AsDecimal, " where left = left.value"}
	for field, form := range b.Times {
		_, name, _ := strings.Cut(field, ".")
		remarks = append(remarks, edit.Describe(edit.NoteConversion(nil, edit.Path{name}, form), []string{name}))
	}

	for _, remark := range remarks {
		means = strings.ReplaceAll(means, remark, "")
	}
	return means
}

// maxFields limits the work for one meaning, whose size can double with each operator.
const maxFields = 1024

// printer prints the meaning of an expression as dag.MeaningOf does, but from the steps of a stored
// plan.
type printer struct {
	plan *blueprint.Blueprint
	// fields counts the calls of field so far, up to maxFields.
	fields int
	// lost is true if a field comes from a step that the printer cannot follow.
	lost bool
}

// meaning rewrites text, an expression that reads the fields of streams, in terms of source fields.
// If the stream comes from map: {n: a + b}, then n > 1 gives "n > 1 where n = a + b".
func (p *printer) meaning(streams []string, text string) string {
	if dag.IsName(text) {
		return p.field(streams, text)
	}
	var made []string
	for _, name := range fieldsIn(text) {
		if m := p.field(streams, name); m != name {
			made = append(made, name+" = "+m)
		}
	}
	return dag.Where(text, made)
}

// field returns the meaning of a field of the streams. For a union, it lists the alternatives.
func (p *printer) field(streams []string, name string) string {
	p.fields++
	last := len(streams) - 1
	if last < 0 || p.fields > maxFields {
		p.lost = true
		return ""
	}
	if last > 0 {
		both := []string{p.field(streams[:last], name), p.field(streams[last:], name)}
		slices.Sort(both)
		return strings.Join(slices.Compact(both), dag.OrElse)
	}
	if o := p.plan.Operator(streams[0]); o != nil {
		return p.result(o, name)
	}
	return name
}

// result returns the meaning of a field in the results of o. It follows steps that only drop
// records, maps, and the left fields that a join copies. Anything else sets p.lost.
func (p *printer) result(o *blueprint.OperatorBlueprint, name string) string {
	c := o.Step.Column(name)
	// For a column that only copies left.id, side is verb.Left and left is "id".
	side, left := expression.SideOf(c.Tree.Copied())
	switch {
	case o.Step.OnlySelects():
		return p.field(o.From, name)
	case o.Step.Kind == steps.Map && c.Given():
		return p.meaning(o.From, c.Text)
	case o.Step.Kind != steps.Join || side != verb.Left || len(o.From) == 0:
		p.lost = true
		return ""
	}
	// The last input of a join is its right side, so the others form the left side.
	if m := p.field(o.From[:len(o.From)-1], left); m != left {
		return dag.Where(c.Text, []string{"left." + left + " = left." + m})
	}
	return c.Text
}

// fieldsIn returns the fields that a stored expression or key reads.
func fieldsIn(text string) []string {
	text, _ = dag.CutKeyType(text)
	names, isSQL := expression.SQLNames(text)
	root := expression.Parse(text)
	if isSQL || root == nil {
		return names
	}
	for _, c := range (scalar.Expr{Root: root}).Columns() {
		names = append(names, c.Name())
	}
	return names
}

// Unabridged reports whether the meaning of a key is a long text in the stored operator (was), and
// is shortened with a digest in its successor (is). A plan of version 0 has the full text, so the
// two can differ without an edit.
func Unabridged(was, is *blueprint.OperatorBlueprint) bool {
	return len(was.KeyMeans) > dag.MaxTextBytes && !strings.Contains(was.KeyMeans, dag.DigestPrefix) &&
		strings.Contains(is.KeyMeans, dag.DigestPrefix)
}

var word = regexp.MustCompile(`\w+`)

// SameWords reports whether the meanings of two keys have the same set of words. former maps the
// new name of each renamed field to its stored name. Package repeats uses this loose test to
// recognize a key whose meaning differs only because a call has been split into two operators.
func SameWords(was, is *blueprint.OperatorBlueprint, former map[string]string) bool {
	wordsOf := func(means string) map[string]bool {
		words := map[string]bool{}
		for _, w := range word.FindAllString(means, -1) {
			words[cmp.Or(former[w], w)] = true
		}
		return words
	}
	return maps.Equal(wordsOf(was.KeyMeans), wordsOf(is.KeyMeans))
}
