package migrate

import (
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/blueprint"
	"github.com/weirstream/weir/topology/internal/dag"
	"github.com/weirstream/weir/topology/internal/described"
)

// isOver reports whether o has the built-in verb over. Either pipeline may be the stored one, which
// does not know the verbs of the program.
func (p *paths) isOver(o *blueprint.OperatorBlueprint) bool {
	const name = "over"
	return o.StateKind == name && !blueprint.VerbsOf(p.from).Replaces(name) && !blueprint.VerbsOf(p.to).Replaces(name)
}

func (p *paths) fieldsOf(o *blueprint.OperatorBlueprint) described.Fields {
	if p.isOver(o) {
		return described.FieldsOfOver(o)
	}
	return described.FieldsOf(o)
}

// passesOn reports whether o has one result for each record, with the column unchanged.
func (p *paths) passesOn(o *blueprint.OperatorBlueprint, column string) bool {
	f := p.fieldsOf(o)
	if !p.isOver(o) {
		return f.OnlyEdits && f.Formulas[column] == ""
	}
	return column == noColumn || dag.IsName(column) && !expression.Attribute(column) && f.Formulas[column] == column+": "+column
}
