package expression

import (
	"slices"
	"strconv"

	"github.com/expr-lang/expr/ast"

	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// In sql("7 / n", "n <> 0"), the texts after the first are guards. If the expression fails for a
// record that a guard excludes, the result is null, or false for a condition.
//
// Guards run only after an error, so they change no value that a job has stored. Source therefore
// leaves them out, and a guard can be added to a key without changing its stored description.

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

// compileGuarded compiles the form sql("...") with guards. Its error is a *CompileError.
func (s *Scope) compileGuarded(source string, texts []*ast.StringNode) (*Program, error) {
	quoted := texts[0].Location()
	plain, err := s.compileSQL("sql("+string([]rune(source)[quoted.From:quoted.To])+")", texts[0])
	if err != nil {
		return nil, err
	}

	var guards []*Program
	tree := scalar.Call{Fn: "sql.guarded", Args: []scalar.Node{plain.tree}}
	for _, text := range texts[1:] {
		guard, err := s.compileSQL("sql("+strconv.Quote(text.Value)+")", text)
		if err != nil {
			return nil, err
		}
		if guard.result != row.Bool {
			return nil, &CompileError{Line: 1, Column: text.Location().From + 1, Message: "a guard must be a condition"}
		}
		guards = append(guards, guard)
		tree.Args = append(tree.Args, guard.tree)
	}

	p := *plain
	p.unguarded = plain
	p.written = source
	p.tree = tree
	p.native = guarded(plain, guards)
	s.bindSQLNames(&p)
	return &p, nil
}

func guarded(plain *Program, guards []*Program) evaluator {
	var excluded row.Value
	if plain.result == row.Bool {
		excluded = row.OfBool(false)
	}

	return func(f *Frame) (row.Value, error) {
		excludes := func(guard *Program) bool {
			v, err := guard.native(f)
			return err == nil && v != row.OfBool(true)
		}

		v, err := plain.native(f)
		if err != nil && slices.ContainsFunc(guards, excludes) {
			return excluded, nil
		}
		return v, err
	}
}

// Excused returns p with a guard that excludes every record, if p has the form sql("..."). It is for
// Weir's compiler.
func (p *Program) Excused() *Program {
	if p.SQL() == nil {
		return p
	}

	never := &Program{native: func(*Frame) (row.Value, error) { return row.OfBool(false), nil }}
	excused := *p
	excused.native = guarded(p.Unguarded(), []*Program{never})
	return &excused
}

// Unguarded returns p without the guards of sql("..."). It is for Weir's compiler.
func (p *Program) Unguarded() *Program {
	if p.unguarded == nil {
		return p
	}
	return p.unguarded
}

// Written is Source with the guards of sql("..."). It is for Weir's compiler.
func (p *Program) Written() string {
	if p.unguarded == nil {
		return p.source
	}
	return p.written
}
