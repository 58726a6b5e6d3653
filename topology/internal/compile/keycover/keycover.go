// Package keycover describes the keys of tables and key expressions for package unique, which
// decides whether a new key keeps all rows apart. If two rows of a table got one key, the tombstone
// of the first would also delete the second.
//
// Take a table with the key [shop, day]. [LayoutOf] tells that this key has two parts, and [Reads]
// tells which of them a new key keeps. ROW(KEY(2), KEY(1)) keeps both, so all rows stay apart.
// KEY(1) merges the days of a shop.
//
// A key expression is written in SQL or in the language of pipeline files. In SQL, KEY(1) reads the
// first part of the record's current key, and ROW(...) makes a key of several parts. A stored key
// is the text of such an expression in a checkpoint. An expression keeps a part if different values
// of that part always give different results.
package keycover

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/unique"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// Reads returns the parts of a record's key whose different values give different results of p.
func Reads(p *expression.Program) []unique.Read {
	if e := p.SQL(); e != nil {
		return keptReads(e)
	}
	if keepsWholeKey(p.Scalar().Root) {
		// A Read without a path stands for the whole key.
		return []unique.Read{{}}
	}
	return nil
}

// KeepsAnyKey reports whether a stored expression gives different results for different keys,
// whatever parts they have.
func KeepsAnyKey(text string) bool { return keepsWholeKey(expression.Parse(text)) }

// keptReads returns the calls of KEY in e whose different values give different results.
// CONCAT('a', KEY(1)) keeps its part. CONCAT(KEY(1), KEY(2)) keeps none, because "ab" and "c" give
// the same text as "a" and "bc".
func keptReads(e *expr.Expr) (reads []unique.Read) {
	if e.Op == expr.Part && e.Name == "KEY" {
		read := unique.Read{As: e.Type}
		for _, arg := range e.Args {
			read.Path = append(read.Path, arg.Name)
		}
		return []unique.Read{read}
	}
	if expr.KeepsArguments(e) {
		for _, arg := range e.Args {
			reads = append(reads, keptReads(arg)...)
		}
	}
	return reads
}

// keepingCalls give different results for different arguments, apart from hash collisions.
var keepingCalls = []string{"list", "object", "pair", "expr.string", "weir.sha256", "weir.hmacSHA256", "weir.uuid5"}

// keepsWholeKey reports whether n gives different results for different keys, as "shop-" + key
// does. It is for the expressions of pipeline files, to which a key is one string.
func keepsWholeKey(n scalar.Node) bool {
	isText := func(n scalar.Node) bool {
		c, isConstant := n.(scalar.Const)
		return isConstant && c.Type == row.String
	}

	switch n := n.(type) {
	case scalar.Column:
		return n.Kind == scalar.Attribute && n.Name() == "key" && len(n.Path) == 1
	// Opaque only wraps the tree of an expression that the interpreter runs.
	case scalar.Opaque:
		return keepsWholeKey(n.Syntax)
	case scalar.Call:
		// With a constant string as an operand, + is a concatenation, which keeps the other
		// operand.
		keeps := slices.Contains(keepingCalls, n.Fn) || n.Fn == "+" && slices.ContainsFunc(n.Args, isText)
		return keeps && slices.ContainsFunc(n.Args, keepsWholeKey)
	}
	return false
}
