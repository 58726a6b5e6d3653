package expression

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser/lexer"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// In guarded(7 % n, n != 0) and in sql("7 % n", "n <> 0"), the arguments after the first are guards.
// They keep an expression from failing for records that do not matter. A guard excludes a record if
// it is false or null for it. If the expression fails for an excluded record, there is no error, and
// the result is null, or false for a condition.
//
// Guards run only after an error, so they change no value that a job has stored. Program.Source, the
// text that checkpoints store, therefore leaves them out. A guard can thus be added to a key
// expression without losing the state.

const guardedName, notACondition = "guarded", "a guard must be a condition"

// sqlTexts returns the arguments of the form sql("...", ...), and nil for any other expression.
func sqlTexts(root ast.Node) (texts []*ast.StringNode) {
	name, arguments := callee(root)
	if name != "sql" {
		return nil
	}

	for _, argument := range arguments {
		text, isText := argument.(*ast.StringNode)
		if !isText {
			return nil
		}
		texts = append(texts, text)
	}
	return texts
}

// compileGuardedSQL compiles the form sql("...") with guards. Its error is a *CompileError.
func (s *Scope) compileGuardedSQL(source string, texts []*ast.StringNode) (*Program, error) {
	quoted := texts[0].Location()
	plain, err := s.compileSQL("sql("+string([]rune(source)[quoted.From:quoted.To])+")", texts[0])
	if err != nil {
		return nil, err
	}

	var guards []*Program
	for _, text := range texts[1:] {
		guard, err := s.compileSQL("sql("+strconv.Quote(text.Value)+")", text)
		if err != nil {
			return nil, err
		}
		if guard.result != row.Bool {
			return nil, &CompileError{Line: 1, Column: text.Location().From + 1, Message: notACondition}
		}
		guards = append(guards, guard)
	}
	return s.withGuards(source, plain, guards), nil
}

// guardedArguments returns where the arguments of the form guarded(...) are in source, and nil for
// any other expression.
func guardedArguments(source string, root ast.Node) (places []file.Location) {
	name, arguments := callee(root)
	if name != guardedName || len(arguments) < 2 {
		return nil
	}

	tokens, _ := lexer.Lex(file.NewSource(source)) // the parser has accepted source
	// The first argument begins two tokens after the name, past the opening parenthesis. An argument
	// ends at a comma outside further brackets, or at the closing parenthesis.
	first := 2 + slices.IndexFunc(tokens, func(t lexer.Token) bool { return t.From == root.Location().From })
	for i, depth := first, 1; i < len(tokens) && depth > 0; i++ {
		if tokens[i].Is(lexer.Bracket, "(", "[", "{") {
			depth++
		} else if tokens[i].Is(lexer.Bracket) {
			depth--
		}

		if ends := depth == 0 || depth == 1 && tokens[i].Is(lexer.Operator, ","); ends && i > first {
			places = append(places, file.Location{From: tokens[first].From, To: tokens[i-1].To})
			first = i + 1
		}
	}

	if len(places) != len(arguments) { // in x | guarded(a, b), the first argument is outside the parentheses
		return nil
	}
	return places
}

// compileGuarded compiles the form guarded(...). Its error is a *CompileError.
func (s *Scope) compileGuarded(source string, arguments []file.Location) (*Program, error) {
	var programs []*Program
	characters := []rune(source)
	for i, at := range arguments {
		p, err := s.Compile(string(characters[at.From:at.To]))
		// Each argument after the first is a guard, whose type must be bool or unknown.
		if err == nil && i > 0 && p.result != row.Bool && p.result != row.Any {
			err = &CompileError{Line: 1, Column: 1, Message: notACondition}
		}
		if err != nil {
			return nil, placedAfter(string(characters[:at.From]), err)
		}
		programs = append(programs, p)
	}
	return s.withGuards(source, programs[0], programs[1:]), nil
}

// placedAfter moves the position of a *CompileError past the text that precedes its expression.
func placedAfter(prefix string, err error) error {
	var at *CompileError
	if errors.As(err, &at) {
		lines := strings.Split(prefix, "\n")
		if at.Line == 1 {
			at.Column += len([]rune(lines[len(lines)-1]))
		}
		at.Line += len(lines) - 1
	}
	return err
}

// withGuards returns a copy of plain that has guards, and reads their columns too.
func (s *Scope) withGuards(written string, plain *Program, guards []*Program) *Program {
	tree := scalar.Call{Fn: guardedName, Args: []scalar.Node{plain.tree}}
	for _, guard := range guards {
		tree.Args = append(tree.Args, guard.tree)
	}

	p := *plain
	p.unguarded = plain.Unguarded()
	p.written = implied.Described(written)
	p.tree = tree
	p.general = guarded(plain, guards)
	s.bindSQLNames(&p)

	if plain.legacy != nil {
		p.legacy = s.withGuards(written, plain.legacy, guards)
	}
	return &p
}

// guarded returns an evaluator that ignores an error of plain if one of the guards is false or null
// for the record. The result is then false for a condition, and null for any other expression.
func guarded(plain *Program, guards []*Program) evaluator {
	var excluded row.Value
	if plain.result == row.Bool {
		excluded = row.OfBool(false)
	}

	return func(f *Frame) (row.Value, error) {
		excludes := func(guard *Program) bool {
			v, err := guard.Eval(f)
			return err == nil && (v.IsNull() || v == row.OfBool(false))
		}

		v, err := plain.general(f)
		if err != nil && slices.ContainsFunc(guards, excludes) {
			return excluded, nil
		}
		return v, err
	}
}

// Excused returns p with a guard that excludes every record, so that each error of p becomes null,
// or false for a condition.
func (p *Program) Excused() *Program {
	never := &Program{general: func(*Frame) (row.Value, error) { return row.OfBool(false), nil }}
	excused := *p
	excused.general = guarded(p, []*Program{never})
	return &excused
}

// CanFail reports whether p has an operation that can give an error even for arguments of the right
// types, as 7 % n does for n = 0.
func (p *Program) CanFail() bool {
	if p.checked != nil {
		return p.checked.CanFail()
	}
	return !p.literal && canFail(p.Unguarded().tree)
}

// totalCalls lists the operations that never fail for arguments of the right types.
var totalCalls = []string{
	"and", "or", "not", "in", "if", "??", "==", "!=", "<", "<=", ">", ">=",
	"chain", "list", "object", "pair", "expr.string", "expr.lower", "expr.upper",
}

func canFail(n scalar.Node) bool {
	switch n := n.(type) {
	case scalar.Opaque:
		return canFail(n.Syntax)
	case scalar.Call:
		return !slices.Contains(totalCalls, n.Fn) || slices.ContainsFunc(n.Args, canFail)
	}
	return false
}

// Unguarded returns p without its guards.
func (p *Program) Unguarded() *Program {
	if p.unguarded == nil {
		return p
	}
	return p.unguarded
}

// Written returns the text that was compiled, including its guards.
func (p *Program) Written() string {
	if p.unguarded == nil {
		return p.source
	}
	return p.written
}
