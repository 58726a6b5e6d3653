package expr

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/syntax"
)

// FullText returns the text from which the binder builds the same expression. It has details that
// the field Text omits: the Site of each call, whether a conversion is implied or explicit, and the
// rules for NaN. Only an expression with the trait abridged has such details.
func (e *Expr) FullText() string {
	if !e.Has(abridged) {
		return e.Text
	}

	args := make([]string, len(e.Args))
	for i, arg := range e.Args {
		args[i] = arg.FullText()
	}
	return e.print(e.Name, args)
}

// print returns the text of e with the given name and arguments.
func (e *Expr) print(name string, args []string) string {
	switch {
	case e.Op == Literal:
		return literalText(name, e.Type)
	case e.Op == Field:
		return syntax.QuoteName(name) + "::" + e.Type.String()
	case e.Op == Cast:
		return name + "(" + args[0] + " AS " + e.Type.String() + ")"
	case e.Op == Part, IsUserCall(e):
		return callText(name, args) + "::" + e.Type.String()
	}
	rule, operator := implied.Rule(name)
	return rule + callText(operator, args)
}

func literalText(value string, t types.Type) string {
	switch t.Kind {
	case types.String:
		return syntax.QuoteString(value)
	case types.Millis:
		return "INTERVAL '" + value + "' MILLISECOND"
	case types.Months:
		return "INTERVAL '" + value + "' MONTH"
	}
	return value
}

// callText returns the SQL text of a call. Operators get parentheses, and args are in their written
// order. LIKE and its relatives may have a third argument, the escape character.
func callText(name string, args []string) string {
	switch name {
	case "+", "-", "*", "/", "%", "=", "<>", "<", "<=", ">", ">=", "->>", "AND", "OR", "IS DISTINCT FROM",
		"LIKE", "ILIKE", "SIMILAR TO":
		if len(args) == 1 {
			return "(" + name + "(" + args[0] + "))"
		}
		// ->> binds as tightly as ::, so without parentheses, a type after the right operand would apply
		// to the whole operation.
		if name == "->>" {
			return "(" + args[0] + " ->> (" + args[1] + "))"
		}
		return "(" + args[0] + " " + name + " " + strings.Join(args[1:], " ESCAPE ") + ")"
	case "NOT":
		return "(NOT " + args[0] + ")"
	case "IS NULL", "IS TRUE", "IS FALSE":
		return "(" + args[0] + " " + name + ")"
	case "IS JSON":
		return "(" + args[0] + " IS JSON " + strings.Trim(args[1], "'") + ")"
	case "IN":
		return "(" + args[0] + " IN (" + strings.Join(args[1:], ", ") + "))"
	case "BETWEEN":
		return "(" + args[0] + " BETWEEN " + args[1] + " AND " + args[2] + ")"
	case "JSON_OBJECT", "JSON_ARRAY":
		return documentText(name, args)
	case "CASE":
		return "CASE" + branchesText(args)
	case "CASE OF":
		return "CASE " + args[0] + branchesText(args[1:])
	}
	return name + "(" + strings.Join(args, ", ") + ")"
}

// branchesText returns the text of a CASE from its first WHEN on. args has pairs of a test and a
// result, and then the value of ELSE.
func branchesText(args []string) string {
	var b strings.Builder
	for ; len(args) > 1; args = args[2:] {
		b.WriteString(" WHEN " + args[0] + " THEN " + args[1])
	}
	return b.String() + " ELSE " + args[0] + " END"
}

// documentText returns the SQL text of a call of JSON_OBJECT or JSON_ARRAY. args[0] tells whether
// nulls are kept. The rest are the elements, or keys and values in turn.
func documentText(name string, args []string) string {
	nulls, parts := " ABSENT ON NULL)", args[1:]
	if args[0] == "TRUE" {
		nulls = " NULL ON NULL)"
	}
	if name == "JSON_OBJECT" {
		parts = nil
		for pair := range slices.Chunk(args[1:], 2) {
			parts = append(parts, "KEY ("+strings.Join(pair, ") VALUE "))
		}
	}
	return name + "(" + strings.Join(parts, ", ") + nulls
}
