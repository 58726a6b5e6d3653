// Package keycover decides whether a new key keeps the rows of a table apart. If two rows got one key,
// the tombstone of the first would also delete the second.
package keycover

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// Verdict tells what a new key does to different keys. A greater verdict is safer.
type Verdict uint8

// The verdicts.
const (
	// Merges means that the new key leaves out or shortens a part of the old one.
	Merges Verdict = iota
	// Unknown means that the answer depends on a layout that the pipeline does not declare.
	Unknown
	// Distinct means that different keys stay different.
	Distinct
)

// Judge returns the verdict on a key expression for records whose keys have the given layout.
func Judge(key *expression.Program, old Layout) Verdict {
	if e := key.SQL(); e != nil {
		return old.coveredBy(keptReads(e), 0)
	}
	if keepsWholeKey(key.Scalar().Root) {
		return Distinct
	}
	return Merges
}

// coveredBy takes calls of KEY whose first depth arguments lead to l.
func (l Layout) coveredBy(reads []*check.Expr, depth int) Verdict {
	verdict := Merges
	byPart := map[string][]*check.Expr{}
	for _, read := range reads {
		if len(read.Args) == depth {
			verdict = max(verdict, l.readAs(read.Type))
			continue
		}
		name := read.Args[depth].Name
		byPart[name] = append(byPart[name], read)
	}

	if l.Parts == nil {
		if len(byPart) > 0 {
			return max(verdict, Unknown)
		}
		return verdict
	}

	worstPart := Distinct
	for name, part := range l.Parts {
		worstPart = min(worstPart, part.coveredBy(byPart[name], depth+1))
	}
	return max(verdict, worstPart)
}

func (l Layout) readAs(t types.Type) Verdict {
	switch {
	case l.IsColumn, keepsApart(l.Type, t):
		return Distinct
	case l.Type.Kind != types.Invalid:
		return Merges
	case t.IsInteger(): // a fraction is an error, and is not rounded
		return Distinct
	}
	return Unknown
}

// keepsApart reports whether a conversion gives different results for different values.
func keepsApart(from, to types.Type) bool {
	return to.Kind == types.String || from.IsInteger() && to.IsInteger() ||
		types.Assignable(from, to) && types.Lossless(from, to)
}

// keptReads returns the calls of KEY in e whose different values give different results.
func keptReads(e *check.Expr) (reads []*check.Expr) {
	if e.Op == check.Part && e.Name == "KEY" {
		return []*check.Expr{e}
	}
	if keepsArguments(e) {
		for _, arg := range e.Args {
			reads = append(reads, keptReads(arg)...)
		}
	}
	return reads
}

func keepsArguments(e *check.Expr) bool {
	switch e.Name {
	case "CAST":
		return e.Op == check.Cast && keepsApart(withoutZone(e.Args[0]).Type, e.Type)
	case "CONCAT":
		return len(slices.DeleteFunc(slices.Clone(e.Args), (*check.Expr).Constant)) == 1
	case "KEY_OBJECT", "ROW", "NAMED_ROW", "ARRAY", "JSON_OBJECT", "JSON_TIME", "TO_LOCAL", "FROM_LOCAL",
		"MD5", "SHA256", "hmacSHA256", "uuid5":
		return true
	}
	return false
}

// withoutZone returns the argument of FROM_LOCAL, whose result has the same digits of a second.
func withoutZone(e *check.Expr) *check.Expr {
	if e.Op == check.Call && e.Name == "FROM_LOCAL" {
		return e.Args[0]
	}
	return e
}

// keepingCalls give different results for different arguments.
var keepingCalls = []string{"list", "object", "pair", "expr.string", "weir.sha256", "weir.hmacSHA256", "weir.uuid5"}

// keepsWholeKey is keptReads for the expressions of pipeline files, to which a key is one string.
func keepsWholeKey(n scalar.Node) bool {
	isText := func(n scalar.Node) bool {
		c, isConstant := n.(scalar.Const)
		return isConstant && c.Type == row.String
	}

	switch n := n.(type) {
	case scalar.Column:
		return n.Kind == scalar.Attribute && n.Name() == "key" && len(n.Path) == 1
	case scalar.Opaque:
		return keepsWholeKey(n.Syntax)
	case scalar.Call:
		keeps := slices.Contains(keepingCalls, n.Fn) || n.Fn == "+" && slices.ContainsFunc(n.Args, isText)
		return keeps && slices.ContainsFunc(n.Args, keepsWholeKey)
	}
	return false
}
