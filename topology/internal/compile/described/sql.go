package described

import (
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// SQL reads a stored expression of the form sql("..."), in which each field states its type. It
// returns nil for any other text.
func SQL(text string) *check.Expr {
	arguments, isSQL := strings.CutPrefix(text, "sql(")
	inner, err := strconv.Unquote(strings.TrimSuffix(arguments, ")"))
	if !isSQL || err != nil {
		return nil
	}

	undeclared := func(string) (types.Type, error) { return types.Type{}, nil }
	e, _ := check.Standalone(syntax.Source(inner), undeclared)
	return e
}

// Condition returns the expression of a filter.
func Condition(o *blueprint.OperatorBlueprint) (text string, isFilter bool) {
	return strings.CutPrefix(o.Does, "filter ")
}

// Maps reports whether o has the verb map.
func Maps(o *blueprint.OperatorBlueprint) bool { return strings.HasPrefix(o.Does, "map ") }

// Expression returns the expression of a field of a map or a join, or "".
func (f *Fields) Expression(name string) string {
	return strings.TrimPrefix(f.Formulas[name], name+": ")
}
