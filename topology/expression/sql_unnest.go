package expression

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/sql/expr"
)

// UnnestSources returns, for each field in the results of sql("UNNEST_ROWS(...)"), the argument that
// it comes from. It returns nil for any other expression. It is for Weir's compiler.
func (s *Scope) UnnestSources(p *Program) map[string]*Program {
	e := p.SQL()
	if e == nil || e.Op != expr.Call || e.Name != "UNNEST_ROWS" {
		return nil
	}
	args := map[string]*expr.Expr{expr.ElementField: e.Args[0], expr.PositionField: e.Args[0]}
	for pair := range slices.Chunk(e.Args[2:], 2) {
		if pair[0].Op != expr.Literal || args[pair[0].Name] != nil {
			return nil
		}
		args[pair[0].Name] = pair[1]
	}
	sources, scratch := map[string]*Program{}, NewScope(s.shape)
	for field, arg := range args {
		source, err := scratch.Compile("sql(" + strconv.Quote(arg.Text) + ")")
		if err != nil {
			return nil
		}
		sources[field] = source
	}
	return sources
}
