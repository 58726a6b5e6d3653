package dag

import (
	"cmp"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/verb"
)

// A view in this file is the public part of a node, and has nothing to do with SQL. SourceNode.View
// hands out a copy with a hidden pointer to its node. SourceOf is the way back: it combines the
// compiler's fields of that node with the public fields as the program has left them.
//
// Package topology exports the views of nodes, so every release must keep their exported fields and
// methods. A program may copy a view, change its fields or write one as a literal.

// KeyView is the public form of a KeyChange. It shows only the text of the key expression.
type KeyView struct{ change *KeyChange }

// String returns the expression.
func (k *KeyView) String() string { return k.change.String() }

// view returns the public form of k, or nil for nil.
func (k *KeyChange) view() *KeyView {
	if k == nil {
		return nil
	}
	return &KeyView{k}
}

// node returns the key change behind k, or nil for nil.
func (k *KeyView) node() *KeyChange {
	if k == nil {
		return nil
	}
	return k.change
}

// View returns the public part of s.
func (s *SourceNode) View() SourceView {
	v := s.SourceView
	v.node = s
	return v
}

// View returns the public part of o.
func (o *OperatorNode) View() OperatorView {
	v := o.OperatorView
	v.node, v.Key = o, o.Key.view()
	return v
}

// View returns the public part of s.
func (s *SinkNode) View() SinkView {
	v := s.SinkView
	v.node, v.Inputs = s, nil
	for i, in := range s.Inputs {
		in.InputView.Key, in.node = in.Key.view(), &s.Inputs[i]
		v.Inputs = append(v.Inputs, in.InputView)
	}
	return v
}

// SourceOf returns the node behind v, with the current fields of v.
func SourceOf(v *SourceView) SourceNode {
	node := *cmp.Or(v.node, &SourceNode{})
	node.SourceView = *v
	return node
}

// OperatorOf returns the node behind v, with the current fields of v.
func OperatorOf(v *OperatorView) OperatorNode {
	node := *cmp.Or(v.node, &OperatorNode{})
	node.OperatorView, node.Key = *v, v.Key.node()
	if v.node == nil { // a literal has no expressions
		node.Scope = new(expression.Scope)
	}
	return node
}

// SinkOf returns the node behind v, with the current fields of v.
func SinkOf(v *SinkView) SinkNode {
	node := *cmp.Or(v.node, &SinkNode{})
	node.SinkView, node.Inputs = *v, nil
	for _, in := range v.Inputs {
		input := *cmp.Or(in.node, &SinkInput{})
		input.InputView, input.Key = in, in.Key.node()
		node.Inputs = append(node.Inputs, input)
	}
	return node
}

// Inputs returns the streams that the operator reads: From, and then the right side of a join.
func (v *OperatorView) Inputs() []string { return new(OperatorOf(v)).Inputs() }

// Traits returns what the verb has declared about the operator.
func (v *OperatorView) Traits() verb.Traits { return OperatorOf(v).Compiled.Traits }

// IsBranch reports whether v is a branch of the operator From[0], and not an operator of the
// pipeline file.
func (v *OperatorView) IsBranch() bool { return OperatorOf(v).Branch }
