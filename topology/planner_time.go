package topology

import (
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/change"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// sourceSteps adds the steps that give a source event time and make it a table.
func (p *planner) sourceSteps(node *SourceNode) {
	p.owner = Owner{SourceOwner, node.Name}
	s, unchecked := p.streams[node.Name], validateNone
	s.shape.Table = false
	if node.decoding != nil {
		s = p.decodeStep(node, s)
	}
	if p.graph.isJSONSource(node.Name) {
		unchecked = validateAll
	}
	if node.Time != nil {
		v := validateNone
		if node.extraction.scope.ReadsValue() {
			v, unchecked = unchecked, validateNone
		}
		s = p.append(s, Step{
			Name: node.Name + ".time", Role: RoleTime, Does: node.describeTime(), New: p.setUp(node.buildTime, v, &s.shape),
		})
	}
	if node.rows != nil {
		s = p.stage(node.Name, node.rows, s, unchecked, p.graph.ordersResults(node.Name))
	}
	s.shape = node.Shape
	p.streams[node.Name] = s
}

// stage leads s to a stage of the source or operator called owner.
func (p *planner) stage(owner string, node *stageNode, s *stream, v validation, stamps bool) *stream {
	name := owner + node.suffix
	in := *p.move(name, s, mainRoute)
	in.shape = node.in
	return p.append(&in, Step{
		Name: name, Role: node.role, Does: node.does, Keyed: true, Timed: true,
		New:   withStamps(p.setUp(node.operator, v, &node.in), stamps),
		Takes: " by " + keyPhrase(node.in.KeyedBy(), meaning(&node.in, recordKey)),
	})
}

func withStamps(build func(OperatorContext) (Operator, error), stamps bool) func(OperatorContext) (Operator, error) {
	return func(ctx OperatorContext) (Operator, error) {
		ctx.stamps = stamps
		return build(ctx)
	}
}

// results adds the steps behind the verb of o.
func (p *planner) results(o *OperatorNode, s *stream) *stream {
	if !o.Keyed && o.compiled.Tables != verb.RowByRow && (o.numbered || p.graph.needsStamps(o)) {
		number := func() stamper { return new(numberer).origin }
		s = p.append(s, stampStep(o.Name+".number", RoleNumber, "number the results of each record", number))
	}
	if sequence := p.graph.sequenceOf(o); sequence != nil {
		s = p.stage(o.Name, sequence, s, validateNone, true)
	}
	if o.rows != nil {
		s = p.stage(o.Name, o.rows, s, validateNone, o.Out.Timed && p.graph.ordersResults(o.Name))
	}
	if o.unpacks {
		s = p.unpack(o.Name, s)
	}
	s.shape = o.Out
	return s
}

// unpack turns the changes of a table into new rows and tombstones.
func (p *planner) unpack(name string, table *stream) *stream {
	in := *table
	in.shape.Table = true
	build := func(ctx OperatorContext) (Operator, error) {
		return step.NewEach(change.Unpack{}, ctx.Reject), nil
	}
	s := p.append(&in, Step{Name: name + ".changes", Role: RoleChanges, Does: "take the new row or a tombstone", New: build})
	s.shape.Table = false
	return s
}

// lift returns build for the changes of a table.
func lift(build func(OperatorContext) (Operator, error)) func(OperatorContext) (Operator, error) {
	return func(ctx OperatorContext) (Operator, error) {
		return change.Lift(ctx.Reject, func(reject step.Reject) (Operator, error) {
			ctx.Reject = reject
			return build(ctx)
		})
	}
}

// nameInput puts the name of an input in front of the origins of its records, if o merges inputs
// whose order matters. The origins of a source's records begin with its name already.
func (p *planner) nameInput(o *OperatorNode, from string, s *stream) *stream {
	sources := !slices.ContainsFunc(o.From, func(name string) bool { return p.graph.source(name) == nil })
	if len(o.From) == 1 || sources || !o.In.Timed || !o.Keyed && !p.graph.needsStamps(o) {
		return s
	}
	prefix := func(dst []byte, r *record.Record, sources []string) []byte {
		return r.AppendOrigin(append(append(dst, from...), 0), sources)
	}
	return p.append(s, stampStep(o.Name+".from."+from, RoleInput, "order as input "+from, func() stamper { return prefix }))
}

// stamper appends the new origin of a record.
type stamper func(dst []byte, r *record.Record, sources []string) []byte

// stampStep returns a step that changes the origin of each record.
func stampStep(name string, role Role, does string, newStamper func() stamper) Step {
	return Step{Name: name, Role: role, Does: does, New: func(ctx OperatorContext) (Operator, error) {
		origin := newStamper()
		var buf []byte
		return step.NewEach(verb.Func(func(_ *record.Batch, r *record.Record) (bool, error) {
			buf = origin(buf[:0], r, ctx.Sources)
			r.Stamp = &record.Stamp{Due: r.Due(), Origin: string(buf)}
			return true, nil
		}), ctx.Reject), nil
	}}
}

// numberer tells the results of one record apart. They follow each other and have the same origin.
type numberer struct {
	last  []byte
	index uint32
}

func (n *numberer) origin(dst []byte, r *record.Record, sources []string) []byte {
	dst = r.AppendOrigin(dst, sources)
	if n.index++; !slices.Equal(dst, n.last) {
		n.last, n.index = append(n.last[:0], dst...), 0
	}
	return binary.BigEndian.AppendUint32(dst, n.index)
}

// watermarkEdge adds the edge over which the subtasks tell each other how far their sources are.
func (p *planner) watermarkEdge() {
	tracked := slices.ContainsFunc(p.plan.Sources, func(s Source) bool { return s.Table || s.Time.IsEventTime() })
	if tracked && p.plan.Subtasks > 1 {
		s := p.edge("watermarks", &stream{route: unrouted}, mainRoute, p.chain("watermarks"))
		p.plan.Edges[s.origins[0].index].JobWatermark = true
	}
}

// latePolicies returns on_late by source, for the sources in policies.
func (p *planner) latePolicies(policies map[int32]ErrorPolicy) map[int32]ErrorPolicy {
	late := map[int32]ErrorPolicy{}
	for i, s := range p.nodes {
		if _, reaches := policies[int32(i)]; reaches && s.OnLate != nil {
			late[int32(i)] = *s.OnLate
			late[noSource] = stricter(late, noSource, *s.OnLate)
		}
	}
	return late
}
