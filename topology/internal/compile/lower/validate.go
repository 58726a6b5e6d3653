package lower

import (
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/verb"
)

// dag/validate.go picks the operator that validates each JSON value while it parses the value
// anyway. This file passes that choice to the steps. It also covers the case without such an
// operator: if a sink copies orders directly, the plan gets the step orders.validate, so that
// broken JSON goes to on_error and not to the output.

// setUp returns build with the settings that a step with expressions needs. v tells which JSON
// values it validates, and in is the shape of its input. The plan's KeyRules tell it by which
// version of the rules it turns keys into bytes. If WholeLists is set, as it is for SQL, a list
// that an aggregate function collects can be limited by its bytes alone, not by its length.
func (p *planner) setUp(build dag.Builder, v dag.Validation, in *format.Shape) dag.Builder {
	rules := p.plan.KeyRules()
	var objects, tables []bool
	// Both lists have an element for each source. A source with declared fields must deliver JSON
	// objects. In a table, the JSON value null is a tombstone. Neither applies once an operator has
	// replaced the whole value, although the record still names its source. in.Made then has an
	// entry for dag.WholeValue, the name by which expressions read the whole value.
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

// sinkStream returns the stream called from as the sink k takes it. A table becomes rows and
// tombstones, and is reduced to net changes if the sink writes those. If key is not nil, a step gives
// the records the sink's new key. That step also validates the values of a JSON source. Without it,
// a step that the source's sinks share validates them.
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
	// A basic plan has no step that only validates.
	if v == dag.ValidateNone || !p.full {
		return s
	}
	// The first sink of the stream adds the step, and later sinks find it in p.streams.
	name = from + ".validate"
	if p.streams[name] == nil {
		scope := expression.NewScope(s.shape)
		build := func(ctx dag.OperatorContext) (verb.Operator, error) { return dag.NewValidation(ctx, scope), nil }
		p.streams[name] = p.append(s, physical.Step{
			Name: name, Owner: dag.Owner{Kind: dag.SourceOwner, Name: from}, Role: dag.RoleValidate, Does: "validate json",
			New: p.setUp(build, v, &s.shape),
		})
	}
	return p.streams[name]
}
