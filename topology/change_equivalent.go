package topology

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/args"
	"github.com/weirstream/weir/topology/internal/scalar"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// checkedSpec returns o with all arguments in Args, where they have their paths.
func checkedSpec(o OperatorSpec, checked verb.Arg) *OperatorSpec {
	return &OperatorSpec{
		Name: o.Name, Previously: o.Previously, From: o.From, Key: o.Key, Table: o.Table,
		OnError: o.OnError, DeadLetter: o.DeadLetter, Args: checked.Items,
	}
}

// recompile compiles the operators of g with other spellings, and returns nil if that fails. The
// result has no sinks. It shares the compiled sources with g, so no schema is loaded again.
func (g *Graph) recompile(list []respelling) *Graph {
	texts := map[string]string{}
	for _, r := range list {
		texts[r.path] = r.text
	}
	c := compilation{
		spec:    Spec{Job: g.Job, SkipSecrets: true},
		graph:   &Graph{Job: g.Job, Sources: slices.Clone(g.Sources), verbs: g.verbs},
		streams: map[string]*format.Shape{}, reads: map[string][]string{},
	}
	for _, s := range g.Sources {
		c.spec.Sources = append(c.spec.Sources, SourceSpec{Name: s.Name})
		c.known, c.streams[s.Name] = append(c.known, s.Name), &s.Shape
	}
	for _, o := range g.Operators {
		if o.isBranch {
			continue
		}
		spec := *o.spec
		spec.Key, spec.Args = cmp.Or(texts[o.keyPath()], spec.Key), args.Replace(spec.Args, texts)
		if o.Key == nil && spec.Key != "" { // the key stays, but may lose the name that spec.Key calls it by
			spec.Key = recordKey
		}
		c.known, c.spec.Operators = append(c.known, o.Name), append(c.spec.Operators, spec)
	}
	if c.operators(); len(c.faults) > 0 {
		return nil
	}
	return c.graph
}

// equivalent reports whether a graph and a result of its recompile compute and store the same. Equal
// expressions are not enough: key: shop also names the key, which top then adds to its rows.
func equivalent(a, b *Graph) bool {
	return slices.EqualFunc(a.Operators, b.Operators, func(x, y OperatorNode) bool {
		return x.Name == y.Name && sameValues(&x.In, &y.In) && sameValues(&x.Out, &y.Out) &&
			slices.EqualFunc(x.programs(), y.programs(), sameMeaning) && sameModifiers(&x, &y) && sameState(&x, &y)
	})
}

func sameValues(a, b *format.Shape) bool {
	return a.Format == b.Format && a.Timed == b.Timed && a.Table == b.Table &&
		sameColumns(a.Fields, b.Fields) && maps.EqualFunc(a.Objects, b.Objects, sameColumns)
}

// sameColumns ignores row.Column.Unread, which recompile does not set.
func sameColumns(a, b row.Schema) bool {
	return slices.EqualFunc(a.Columns, b.Columns, func(x, y row.Column) bool { return x.Name == y.Name && x.Type == y.Type })
}

func sameMeaning(p, q *expression.Program) bool {
	return p == q || p != nil && q != nil && p.Scalar().Canonical() == q.Scalar().Canonical()
}

// sameModifiers reports whether two operators have the same text around each expression. As an
// expression, "total // desc" means total, but top takes the last word for a direction.
func sameModifiers(a, b *OperatorNode) bool {
	if a.isBranch {
		return true
	}
	aScalars, bScalars := args.Scalars(a.spec.Args), args.Scalars(b.spec.Args)
	return slices.EqualFunc(a.expressions, b.expressions, func(x, y verbExpression) bool {
		xPrefix, xSuffix, _ := args.Around(aScalars, x.arg)
		yPrefix, ySuffix, _ := args.Around(bScalars, y.arg)
		return xPrefix == yPrefix && xSuffix == ySuffix
	})
}

// sameState reports whether two operators whose expressions mean the same have the same state.
//
// The description of a state may quote expressions, so it may differ if one is respelled. The types
// must then be equal, because an accumulator depends on the type of its argument. Otherwise a built-in
// verb may read a column as total or as value.total, although the second has the type any.
func sameState(a, b *OperatorNode) bool {
	respelled, retyped := false, false
	for i, e := range a.expressions {
		p, q := e.program, b.expressions[i].program
		respelled = respelled || p.Source() != q.Source()
		if p.Scalar().Type == q.Scalar().Type {
			continue
		}
		if _, isColumn := p.Scalar().Root.(scalar.Column); !isColumn || (*Registry)(nil).find(a.Verb) == nil {
			return false
		}
		retyped = true
	}
	sameTables := slices.EqualFunc(a.tables, b.tables, func(x, y verb.TableSpec) bool { return x.Name == y.Name })
	return sameTables && (respelled && !retyped || reflect.DeepEqual(a.compiled.State, b.compiled.State))
}

// sameKeyForms reports whether two equivalent graphs run their expressions under the same rules when
// they continue as transitions say. The key form matters for value.shop even if shop is declared as a
// string, and operators that share such an expression must all have one form.
func sameKeyForms(a, b *Graph, transitions []Transition) bool {
	x, y := Plan{rules: &rules{graph: a}}, Plan{rules: &rules{graph: b}}
	x.KeepKeyForms(transitions)
	y.KeepKeyForms(transitions)
	sameRules := func(p, q *expression.Program) bool {
		return p == nil || p.SameAsLegacy() || q.SameAsLegacy() ||
			x.rules.program(p).Canonical() == y.rules.program(q).Canonical()
	}
	return slices.EqualFunc(a.Operators, b.Operators, func(x, y OperatorNode) bool {
		return slices.EqualFunc(x.programs(), y.programs(), sameRules)
	})
}

// programs returns the key of o and that of its right side, which may be nil, and then the expressions
// of its verb.
func (o *OperatorNode) programs() []*expression.Program {
	list := make([]*expression.Program, 0, 2+len(o.expressions))
	for _, key := range []*KeyChange{o.Key, o.rightKey()} {
		list = append(list, cmp.Or(key, &KeyChange{}).program)
	}
	for _, e := range o.expressions {
		list = append(list, e.program)
	}
	return list
}

// rightKey returns the key change of the second input of o, or nil.
func (o *OperatorNode) rightKey() *KeyChange {
	if o.sides == nil {
		return nil
	}
	return o.sides[verb.Right].key
}
