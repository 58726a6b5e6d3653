package expression

import (
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/row"
)

// AsKey returns p as the expression of a key.
//
// Elsewhere a missing header is "", which would give all records without it one key. In a key it is
// null, as a missing field is. It stays "" if a condition of the expression reads it.
//
// A header that is an element of a list or an object, as in [shop, headers["id"]], becomes null only
// with nullParts. That is for verbs that treat a null element specially, such as a join, where it
// matches nothing. For other verbs, null would give the records without the header one key just as
// "" does. But that key would have other bytes, so those records would lose their stored state.
func (s *Scope) AsKey(p *Program, nullParts bool) *Program {
	tree, err := parser.Parse(p.source)
	if err != nil {
		return p
	}
	names := untestedHeaders(tree.Node)
	if !nullParts {
		names = slices.DeleteFunc(names, func(name string) bool { return isPart(tree.Node, name) })
	}
	if len(names) == 0 {
		return p
	}

	ast.Walk(&tree.Node, names)
	nullable, err := s.Compile(tree.Node.String())
	// If the expression does not compile with a null in place of the header, the whole key is null.
	if err != nil {
		nullable = &Program{general: func(*Frame) (row.Value, error) { return row.Value{}, nil }}
	}

	key := names.choose(p, nullable)
	if p.legacy != nil {
		key.legacy = names.choose(p.legacy, nullable.Legacy())
	}
	return key
}

// headerNames lists the headers that a key needs.
type headerNames []string

// headersIn returns the names of the headers that an expression reads.
func headersIn(root ast.Node) (names headerNames) {
	ast.Find(root, func(n ast.Node) bool {
		if name, isHeader := headerName(n); isHeader {
			names = append(names, name)
		}
		return false
	})
	return names
}

// headerName returns the name in headers["name"], and reports whether n has that form.
func headerName(n ast.Node) (name string, isHeader bool) {
	member, isMember := n.(*ast.MemberNode)
	if !isMember {
		return "", false
	}

	base, isName := member.Node.(*ast.IdentifierNode)
	property, isLiteral := member.Property.(*ast.StringNode)
	if !isName || !isLiteral || base.Value != "headers" {
		return "", false
	}
	return property.Value, true
}

// isPart reports whether a header is an element of the list or the object n, at any depth.
func isPart(n ast.Node, header string) bool {
	holds := func(element ast.Node) bool {
		name, isHeader := headerName(element)
		return isHeader && name == header || isPart(element, header)
	}

	switch n := n.(type) {
	case *ast.ArrayNode:
		return slices.ContainsFunc(n.Nodes, holds)
	case *ast.MapNode:
		return slices.ContainsFunc(n.Pairs, holds)
	case *ast.PairNode:
		return holds(n.Value)
	}
	return false
}

// untestedHeaders returns the headers that an expression reads, except those whose absence it may
// handle itself. Such a header is read in the condition of a conditional, in the value of a let, or
// by a binary operator other than + and ??, as in headers["id"] == "".
func untestedHeaders(root ast.Node) headerNames {
	var tested headerNames
	ast.Find(root, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ConditionalNode:
			tested = append(tested, headersIn(n.Cond)...)
		case *ast.VariableDeclaratorNode:
			tested = append(tested, headersIn(n.Value)...)
		case *ast.BinaryNode:
			if n.Operator != "+" && n.Operator != "??" {
				tested = append(tested, headersIn(n)...)
			}
		}
		return false
	})
	return slices.DeleteFunc(headersIn(root), func(name string) bool { return slices.Contains(tested, name) })
}

// Visit implements ast.Visitor. It makes each of the headers null if it is empty.
func (names headerNames) Visit(node *ast.Node) {
	if name, isHeader := headerName(*node); isHeader && slices.Contains(names, name) {
		read := (*node).String()
		// AsKey prints the tree and compiles that text, so an identifier can carry any source text.
		*node = &ast.IdentifierNode{Value: "(" + read + ` == "" ? nil : ` + read + ")"}
	}
}

// choose returns a copy of p that runs nullable for a record that lacks one of the headers, and p
// for any other. The copy keeps the source text and the tree of p, so the compiler sees the same key.
func (names headerNames) choose(p, nullable *Program) *Program {
	key := *p
	// The fast path would bypass the check below.
	key.code, key.number = nil, 0
	key.general = func(f *Frame) (row.Value, error) {
		for _, name := range names {
			sets := func(h record.Header) bool { return string(h.Key) == name && h.Value != nil }
			if !slices.ContainsFunc(f.record.Headers, sets) {
				return nullable.Eval(f)
			}
		}
		return p.Eval(f)
	}
	return &key
}
