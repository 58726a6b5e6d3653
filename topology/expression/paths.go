package expression

import "github.com/expr-lang/expr/ast"

// Paths returns the parts of the value that the expression may read, each as the names that lead to
// it. The path of the whole value is empty.
func (p *Program) Paths() [][]string { return p.paths }

// pathsOf takes the parsed expression.
func pathsOf(root ast.Node) (paths [][]string) {
	c := pathCollector{}
	ast.Walk(&root, c)
	for _, path := range c {
		switch {
		case path[0] == "value":
			paths = append(paths, path[1:])
		case !Attribute(path[0]):
			paths = append(paths, path)
		}
	}
	return paths
}

// pathCollector maps the outermost node of each chain of member accesses to its names.
type pathCollector map[ast.Node][]string

// Visit implements ast.Visitor. The children of a node are visited before the node.
func (c pathCollector) Visit(node *ast.Node) {
	switch n := (*node).(type) {
	case *ast.IdentifierNode:
		c[n] = []string{n.Value}
	case *ast.CallNode:
		if _, named := n.Callee.(*ast.IdentifierNode); named {
			delete(c, n.Callee)
		}
	case *ast.MemberNode:
		if name, named := n.Property.(*ast.StringNode); named && c[n.Node] != nil && !n.Method {
			c[n] = append(c[n.Node], name.Value)
			delete(c, n.Node)
		}
	}
}
