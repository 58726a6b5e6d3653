package steps

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/recipe"
	"github.com/weirstream/weir/topology/verb"
)

// This file records how an operator computes each of its results. Suppose that an operator with the
// verb match has the results shop: last(A.shop) and total: sum(A.price), and a count downstream is
// keyed by shop. An edit of total must not count as a new key for that count.
//
// So a step stores a tree for each of its results, called its origin (unrelated to the origin of a
// record in the glossary), and package provenance follows those trees. If a verb states no origin,
// each result counts as dependent on all its arguments, except for the columns that Step.Columns
// defines.
//
// node(Call, NAME, ...) is often a mere label here: these trees are compared, and not evaluated.
// Kind Added marks the step of an added verb. Such a step is also Hidden if the verb writes its own
// description, which may leave out a credential.
//
// ../doc.go defines "added verb" (under "verb") and "meaning".

// Origins tells what the parts of a step's results are computed from. A zero Tree is unknown.
type Origins struct {
	// Fields has the fields that the verb sets or drops. If the verb builds a new row instead, it
	// has the columns that Step.Columns does not define, or all columns for an added verb.
	Fields []Origin `json:"fields,omitempty"`
	// Value is for a result that is no row.
	Value Tree `json:"value,omitzero"`
	// Key is for a key that a function of the user or an added verb makes.
	Key       Tree `json:"key,omitzero"`
	EventTime Tree `json:"event_time,omitzero"`
}

// Origin is the computation of one field.
type Origin struct {
	Path []string `json:"path"`
	Tree Tree     `json:"tree,omitzero"`
}

// dropped is the origin of a field that the step removes.
var dropped = node(Const, "dropped")

// Drops reports whether the step removes a field of the value.
func (o Origins) Drops(field string) bool {
	return slices.ContainsFunc(o.Fields, func(f Origin) bool {
		return slices.Equal(f.Path, []string{field}) && f.Tree.Equal(dropped)
	})
}

// origins returns the trees for the event time, the key and the fields that the operator makes.
func (b builder) origins() (o Origins) {
	// The verb takes a new event time from the expression From, and holds the watermark back by
	// Earlier.
	if move := b.node.Compiled.Retimes; move != nil {
		o.EventTime = node(Call, "wait "+move.Earlier.String(), b.operand(move.From, verb.RoleResults))
	}
	out := b.node.Compiled.Output
	if out == nil {
		return o
	}

	o.Key = b.keyOrigin()
	switch {
	// The verb sets or drops some fields of its input, as set does.
	case len(out.Edits) > 0:
		for _, e := range out.Edits {
			o.Fields = append(o.Fields, Origin{e.Path, b.editOrigin(e)})
		}
	// The result is a single value without columns.
	case out.Format != format.Row:
		o.Value = b.origin(dag.WholeValue, out.Origin)
	default:
		for _, c := range out.Columns {
			if b.step.Kind == Added || !b.step.Column(c.Name).Tree.Known() {
				o.Fields = append(o.Fields, Origin{[]string{c.Name}, b.origin(c.Name, c.Origin)})
			}
		}
	}
	return o
}

// origin returns the tree of the result that is called name, which is dag.WholeValue for a result
// without columns. declared is what the verb has stated about it. A built-in verb may give a
// Recipe, which states the computation as a tree. Otherwise Means describes the computation in
// words, such as "median of price", and From has the expressions in those words, here price. The
// zero Tree means that the origin is unknown, or must not be stored.
func (b builder) origin(name string, declared *verb.Origin) Tree {
	switch {
	case declared != nil && declared.Recipe != nil:
		return b.recipe(declared.Recipe)
	// The expressions may contain a credential, so the origin stays unknown.
	case !b.mayStore(dag.Meaning(&b.node.Out, name)):
	case declared == nil || declared.Means == "":
		// Without a declared origin, the result counts as dependent on the step's Options. Those of
		// a Hidden step may be incomplete, so the tree lists all arguments, the value and the key.
		if b.step.Hidden {
			return node(Call, name, b.allArguments(), node(Attribute, dag.WholeValue), node(Attribute, dag.RecordKey))
		}
	case len(declared.From) == 1 && declared.Means == b.meaning(declared.From[0]):
		// The result is a plain copy of one expression.
		return b.operand(declared.From[0], verb.RoleColumns)
	case b.step.Kind == Added:
		// "median of price" becomes the constant "median of " and the tree of price.
		return template(declared.Means, b.quotes(declared.From, b.meaning))
	}
	return Tree{}
}

// editOrigin returns the tree of a field that the verb sets or drops. e.Through names a function
// that the value passes through, as in the verb apply.
func (b builder) editOrigin(e verb.Edit) Tree {
	switch {
	case e.Value == nil:
		return dropped
	case !b.mayStore(e.Through), !b.mayStore(b.meaning(e.Value)):
		return Tree{}
	case e.Through == "":
		return b.operand(e.Value, verb.RoleColumns)
	}
	function := fmt.Sprintf("function %q, list: %t", e.Through, b.step.Value(applyList).Text == "true")
	return node(Call, function, b.operand(e.Value, verb.RoleResults))
}

// keyOrigin returns the tree of a key that a user's function or an added verb makes, or the zero
// Tree.
func (b builder) keyOrigin() Tree {
	means, value := b.node.Compiled.KeyMeans, b.node.Compiled.Output.Origin
	switch {
	// No tree is needed if the verb makes no key, or if the compiler knows how it does. Only an
	// Extension runs code that the compiler cannot see into.
	case means == "", b.node.Op != dag.Extension:
	case value != nil && value.Recipe != nil: // one function makes the key and the value
		return node(Call, dag.RecordKey, b.recipe(value.Recipe))
	case b.step.Kind == Added && b.mayStore(means):
		// The description of the key may quote an expression of the verb, or the input key.
		former := Value{Text: b.node.In.Made[dag.RecordKey], Tree: node(Attribute, dag.RecordKey)}
		return template(means, append(b.quotes(b.expressions(), b.meaning), former))
	}
	return Tree{}
}

// mayStore reports whether the expressions in a meaning may be written to checkpoints. Those of a
// Hidden step may contain a credential. They are stored only if the plan shows them anyway, in the
// meaning of some key.
func (b builder) mayStore(meaning string) bool {
	quotes := func(o dag.OperatorNode) bool { return strings.Contains(o.KeyMeans, meaning) }
	return !b.step.Hidden || slices.ContainsFunc(b.graph.Operators, quotes)
}

// allArguments returns the tree of all arguments of a Hidden step, except for its secrets.
func (b builder) allArguments() Tree {
	// b is a copy, so this collects the arguments in a scratch step that is not Hidden.
	b.step = &Step{Kind: Added}
	b.addArguments()

	all := node(Call, b.node.Verb)
	for _, o := range append(b.step.Options, Option{Values: b.step.Columns}) {
		option := node(Call, o.Path)
		for _, v := range o.Values {
			option.Args = append(option.Args, node(Call, v.Name, v.Typed()))
		}
		all.Args = append(all.Args, option)
	}
	return all
}

// recipe converts a built-in verb's own account of how it computes a result. r is an expression
// over the input, an input field, a formula over named operands, or a function of such operands.
// Each operand is another recipe.
func (b builder) recipe(r *recipe.Recipe) Tree {
	switch {
	// The verb only compares the value of this expression, and never stores it as a result. The
	// type with which it would be stored therefore does not matter.
	case r.OnlyCompared:
		return b.operand(r.Expression, verb.RoleResults)
	case r.Expression != nil:
		return b.operand(r.Expression, verb.RoleColumns)
	case r.Field != "":
		return node(Field, r.Field)
	case r.Formula != nil:
		return valueOf(r.Formula).Typed().Replace(func(n Tree) (Tree, bool) {
			if operand := r.Operands[n.Name]; operand != nil && n.Op == Field {
				return node(Call, "operand "+n.Type, b.recipe(operand)), true
			}
			return n, false
		})
	}

	t := node(Call, r.Function)
	for _, name := range slices.Sorted(maps.Keys(r.Operands)) {
		t.Args = append(t.Args, node(Call, name, b.recipe(r.Operands[name])))
	}
	return t
}

// operand returns the tree of an expression with its stored type, or the zero Tree if e is not a
// compiled program. role is RoleColumns if the value may be stored as a result, so that even the
// type of a copied field can matter. It is RoleResults if the value only influences the results. In
// a join, left.id becomes one field.
func (b builder) operand(e verb.Expression, role verb.Role) Tree {
	p, _ := e.(*expression.Program)
	if p == nil {
		return Tree{}
	}
	t := b.expression(p, role).Typed()
	if b.node.Sides != nil {
		return t.OverSides()
	}
	return t
}

// meaning returns the text of e in terms of source fields.
func (b builder) meaning(e verb.Expression) string { return b.node.MeaningOf(dag.ProgramOf(e)) }

// expressions returns the compiled expressions in the arguments of the operator.
func (b builder) expressions() (list []verb.Expression) {
	for _, e := range b.node.Expressions {
		list = append(list, e.Program)
	}
	return list
}

// quotes returns the tree of each expression, with the text by which an added verb may quote it.
func (b builder) quotes(list []verb.Expression, text func(verb.Expression) string) (quotes []Value) {
	for _, e := range list {
		quotes = append(quotes, Value{Text: text(e), Tree: b.operand(e, verb.RoleColumns)})
	}
	return quotes
}
