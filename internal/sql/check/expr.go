package check

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// Op tells what an Expr does.
type Op uint8

// The operations.
const (
	// Literal has its value in Name, as syntax.Expr.Text has.
	Literal Op = iota
	// Field reads the field Name of the record's value as Type.
	Field
	// Part reads another part of the record as Type. Name is KEY, VALUE or METADATA. A literal in Args
	// selects an element of the key from 1, a member of the key, or the kind of metadata.
	Part
	// Cast converts its argument to Type. Name is CAST or TRY_CAST.
	Cast
	// Call applies the function Name.
	Call
	// aggregateCall occurs only while a query is being checked.
	aggregateCall
)

// Expr is a checked expression over one record, in which all conversions are explicit.
type Expr struct {
	Op   Op
	Name string
	Type types.Type
	Args []*Expr
	Pos  syntax.Pos
	// Text is the canonical text, from which Standalone builds the same expression. Checkpoints store
	// it, and an upgrade compares the texts of keys, so its form must not change.
	Text string

	// column is the name of the column that the expression is a reference to, if any.
	column string
	traits traits
	// weight is the length that Text would have with the expressions of views in place of their columns.
	// Those count up to maxInherited.
	weight int
}

// traits are facts about an expression or any of its parts.
type traits uint8

const (
	readsRecord traits = 1 << iota
	hasAggregate
	hasOver
	// readsHop marks the bounds of a hopping window or a session, which have no value before GROUP BY.
	readsHop
	hasError
	// fromClock marks a value that depends on the wall clock, also through the column of a view.
	fromClock
)

func (e *Expr) has(t traits) bool { return e.traits&t != 0 }

// Constant reports whether the expression has the same value for all records.
func (e *Expr) Constant() bool { return !e.has(readsRecord | hasAggregate) }

func newExpr(op Op, name string, t types.Type, args ...*Expr) *Expr {
	e := &Expr{Op: op, Name: name, Type: t, Args: args}
	texts := make([]string, len(args))
	for i, arg := range args {
		texts[i] = arg.Text
		e.traits |= arg.traits
		e.weight += arg.weight - len(arg.Text)
	}
	switch op {
	case Literal:
		e.Text = literalText(name, t)
	case Field:
		e.Text, e.traits = syntax.QuoteName(name)+"::"+t.String(), readsRecord
	case Part:
		e.Text, e.traits = callText(name, texts)+"::"+t.String(), readsRecord
	case Cast:
		e.Text = fmt.Sprintf("%s(%s AS %s)", name, texts[0], t)
	case Call:
		e.Text = callText(name, texts)
		if isClock(e) { // it differs from one record to the next
			e.traits = readsRecord | fromClock
		}
		if e.calls("secretEnv", "secretFile") { // a pipeline may be compiled without its secrets
			e.traits = readsRecord
		}
		if e.calls(userCall) { // it runs for each record, even with constant arguments
			e.Text, e.traits = e.Text+"::"+t.String(), e.traits|readsRecord
		}
	case aggregateCall:
		e.Text, e.traits = callText(name, texts), e.traits|hasAggregate
	}
	e.weight += len(e.Text)
	return e
}

func invalid() *Expr { return &Expr{traits: hasError} }

func null() *Expr { return newExpr(Literal, "NULL", types.Of(types.Null)) }

func stringLiteral(text string) *Expr { return newExpr(Literal, text, types.Of(types.String)) }

func intLiteral[T int | int64](n T) *Expr {
	return newExpr(Literal, fmt.Sprint(n), types.Of(types.BigInt))
}

// stored returns an expression that reads the result of e from the place that op, name and args give.
func stored(e *Expr, op Op, name string, args ...*Expr) *Expr {
	switch {
	case e.has(hasError):
		return e
	case e.Type.Kind == types.Null:
		return null()
	}
	read := newExpr(op, name, e.Type, args...)
	read.weight += min(e.weight, maxInherited)
	read.traits |= e.traits & fromClock
	return read
}

// cast returns e as a value of another type.
func cast(e *Expr, to types.Type) *Expr {
	if e.Type == to {
		return e
	}
	converted := newExpr(Cast, "CAST", to, e)
	converted.Pos = e.Pos
	return converted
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

func callText(name string, args []string) string {
	switch name {
	case "+", "-", "*", "/", "%", "=", "<>", "<", "<=", ">", ">=", "->>", "AND", "OR", "IS DISTINCT FROM",
		"LIKE", "ILIKE", "SIMILAR TO":
		if len(args) == 1 {
			return "(" + name + "(" + args[0] + "))"
		}
		if name == "->>" { // it binds as tightly as ::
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

func branchesText(args []string) string {
	var b strings.Builder
	for ; len(args) > 1; args = args[2:] {
		b.WriteString(" WHEN " + args[0] + " THEN " + args[1])
	}
	return b.String() + " ELSE " + args[0] + " END"
}
