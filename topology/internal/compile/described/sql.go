package described

import (
	"strings"

	"github.com/weirstream/weir/internal/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/verb"
)

// SQL reads a stored expression of the form sql("..."), in which each field states its type. It
// returns nil for any other text.
func SQL(text string) *expr.Expr {
	inner, isSQL := expression.SQLText(text)
	if !isSQL {
		return nil
	}
	return expression.TypedSQL(inner)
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

// LeftField returns the field of the left side that a stored expression of a join copies, or "".
func LeftField(text string) string {
	c, _ := expression.Parse(text).(scalar.Column)
	if len(c.Path) != 2 || c.ViaValue || c.Name() != dag.SideNames[verb.Left] {
		return ""
	}
	return c.Path[1].Name
}

// List returns the expression of a flat_map.
func List(o *blueprint.OperatorBlueprint) string { return strings.TrimPrefix(o.Does, "flat_map ") }

// JoinOption returns the value of a key of join, or "".
func JoinOption(o *blueprint.OperatorBlueprint, key string) string {
	for _, section := range splitOutside(strings.TrimPrefix(Computation(o), "join "), "; ") {
		for _, entry := range splitOutside(section, ", ") {
			if value, found := strings.CutPrefix(entry, key+": "); found {
				return value
			}
		}
	}
	return ""
}
