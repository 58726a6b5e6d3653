package lower

import (
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// dag/validate.go picks the operator that validates each JSON value while it parses the value
// anyway. This file passes that choice to the steps. It also covers the case without such an
// operator: if a sink copies orders directly, the plan gets the step orders.validate, so that
// broken JSON goes to on_error and not to the output.

// setUp returns build with the settings that a step with expressions needs. v tells which JSON
// values it validates, and in is the shape of its input. The key rules give its key form. With
// WholeLists, as in SQL, an aggregate function can collect a list that only its size in bytes
// limits.
func (p *planner) setUp(build dag.Builder, v dag.Validation, in *format.Shape) dag.Builder {
	rules := p.plan.KeyRules()
	var objects, tables []bool
	// Both lists have an element for each source. A source with declared fields must deliver JSON
	// objects. In a table, the JSON value null is a tombstone. Neither applies once an operator has
	// replaced the whole value (Made), although the record still names its source.
	if in.Made[dag.WholeValue] == "" {
		for _, s := range p.nodes {
			objects = append(objects, len(s.Shape.Fields.Columns) > 0)
			tables = append(tables, s.Rows != nil)
		}
	}
	return dag.Configure(build, func(s *dag.StepSetup) {
		s.KeyRules, s.Validation, s.Objects, s.Tables = rules, v, objects, tables
		s.WholeLists = p.graph.Settings.WholeLists
	})
}

// sinkStream returns the stream called from as a sink takes it, with its net changes and its key
// change. A table becomes rows and tombstones. The values of a JSON source are validated by the key
// change, or else by a step that the source's sinks share.
func (p *planner) sinkStream(k *dag.SinkNode, from string, key *dag.KeyChange) *stream {
	name := inputName(k, from)
	s, v := p.sinkChanges(k, from), dag.ValidateNone
	if p.graph.Stream(from).Unvalidated {
		v = dag.ValidateAll
	}
	if s.shape.Table {
		s = p.unpack("sink."+name, s)
	}
	if p.netted.ByDefault[k.Name] {
		s = p.netByDefault(k, s)
	}
	if key != nil {
		return p.rekey(name, key, s, v)
	}
	// A basic plan, which is that of release 3763dbf, has no step that only validates.
	if v == dag.ValidateNone || !p.full {
		return s
	}
	// The first sink of the stream adds the step, and later sinks find it in p.streams.
	name = from + ".validate"
	if p.streams[name] == nil {
		scope := expression.NewScope(s.shape)
		build := func(ctx dag.OperatorContext) (dag.Operator, error) { return dag.NewValidation(ctx, scope), nil }
		p.streams[name] = p.append(s, physical.Step{
			Name: name, Owner: dag.Owner{Kind: dag.SourceOwner, Name: from}, Role: dag.RoleValidate, Does: "validate json",
			New: p.setUp(build, v, &s.shape),
		})
	}
	return p.streams[name]
}
