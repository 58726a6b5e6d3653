package lower

import (
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/compile/reorder"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// This file adds the steps that give records their event times and origins, and the stages around a
// verb.
//
// Steps sort by due time, and break ties by a record's origin, so that each run has the same order.
// At first, the origin is the source, partition and offset. That is no longer unique after a
// flat_map makes three results of one record, or after two paths from one source meet. The steps
// NAME.number and NAME.from.INPUT extend the origin in those cases.
//
// ../doc.go defines "due time".

// sourceSteps adds the steps that decode a source, give it event time and make it a table, as far
// as it needs them.
func (p *planner) sourceSteps(node *dag.SourceNode) {
	p.owner = dag.Owner{Kind: dag.SourceOwner, Name: node.Name}
	s, unchecked := p.streams[node.Name], dag.ValidateNone
	// The topic of a table has plain rows and tombstones. Only the stage Rows turns them into changes.
	s.shape.Table = false
	if node.Decoding != nil {
		s = p.decodeStep(node, s)
	}
	// unchecked tells which JSON values no step has validated yet. The step NAME.time validates
	// them if it has to parse the value anyway. Otherwise the stage Rows does, if there is one.
	if node.HasRawJSON() {
		unchecked = dag.ValidateAll
	}
	if node.Time != nil {
		v := dag.ValidateNone
		if node.Extraction.Scope.ReadsValue() {
			v, unchecked = unchecked, dag.ValidateNone
		}
		s = p.append(s, physical.Step{
			Name: node.Name + ".time", Role: dag.RoleTime, Does: node.DescribeTime(), New: p.setUp(node.BuildTime, v, &s.shape),
		})
	}

	// If some readers need the records sorted by time and others need them at once, steps are
	// planned twice. The second set is the sorted copy; see dag/sorted_copy.go. For a source, only
	// the stage Rows is planned twice, and both share the steps above.
	finish := func() {
		out := s
		if node.Rows != nil {
			out = p.stage(node.Name, node.Rows, s, unchecked, node.Demand.Stamps)
			p.mergeRows(node.Name)
		}
		out.shape = node.Shape
		p.streams[node.Name] = out
	}
	p.withCopy(node.Name, finish, finish)
	p.streams[node.Name].unknownDeletions = p.copies.Streams[node.Name]
}

// stage moves s to the subtasks of its keys, and adds a stage of the source or operator called
// owner. v tells which JSON values the stage validates. stamps is true if its results need stamps.
//
// marked and pruned both pass the optimizer's settings to the step. pruned must be the inner call,
// so that the list of fields which a shortcut keeps replaces the list from marked.
func (p *planner) stage(owner string, node *dag.StageNode, s *stream, v dag.Validation, stamps bool) *stream {
	name := owner + node.Suffix
	in := *p.move(name, s, mainRoute)
	in.shape = node.In
	listed := p.listed[owner]
	build := dag.Configure(node.Operator, func(s *dag.StepSetup) { s.Listed = listed })
	return p.append(&in, physical.Step{
		Name: name, Role: node.Role, Does: node.Does, Keyed: true, Timed: true,
		New:   withStamps(p.setUp(p.marked(name, p.pruned(name, 0, &node.In, build)), v, &node.In), stamps),
		Takes: " by " + dag.KeyPhrase(node.In.KeyedBy(), dag.Meaning(&node.In, dag.RecordKey)),
	})
}

// withStamps returns a builder that tells the step whether its results need stamps.
func withStamps(build dag.Builder, stamps bool) dag.Builder {
	return dag.Configure(build, func(s *dag.StepSetup) { s.Stamps = stamps })
}

// results adds the steps behind the verb of o. Those that it needs come in the order number,
// sequence, batch, rows and changes. The stage Sequence keeps the due times of each key ascending
// behind a verb that works on arrival. batch.go explains the step batch.
//
// prepareSequence and mergeRows configure the last step of the plan, so each must directly follow
// the call that adds its stage. mergeRows lets the stage Rows merge several changes of a row into one.
func (p *planner) results(o *dag.OperatorNode, s *stream) *stream {
	p.noteFields(o, s)
	// A stateless verb such as flat_map can have several results with one origin. A RowByRow verb
	// has at most one, unless it is an UNNEST of a table (ExpandsTable). The results need numbers
	// if a reader derives IDs from the origin (Numbered), or sorts by it.
	if !o.Keyed && (o.Compiled.Tables != verb.RowByRow || o.ExpandsTable()) && (o.Numbered || o.NeedsStamps()) {
		number := func() stamper { return new(numberer).origin }
		st := stampStep(o.Name+".number", dag.RoleNumber, "number the results of each record", number)
		// The UNNEST of a ROLLUP may emit sums in place of single rows. The numbering is then
		// turned off; see subtotals.go.
		if o.Subtotals != nil {
			st.New = withoutNumbers(st.New)
		}
		s = p.append(s, st)
	}
	s = p.indexRows(o, s)
	if o.Pace.Copied == p.graph.Operator(o.Name).Pace.Copied { // a sorted copy goes by time
		s = p.dropOvertaken(reorder.TableStep(o), s)
	}
	if sequence := o.NeededSequence(); sequence != nil {
		// The stage is needed only if a later step sorts its results, so those always need stamps.
		s = p.stage(o.Name, sequence, s, dag.ValidateNone, true)
		p.prepareSequence()
	}
	if o.Rows != nil {
		s = p.stage(o.Name, o.Rows, p.batch(o, s), dag.ValidateNone, o.Out.Timed && o.Demand.Stamps)
		p.mergeRows(o.Name)
	}
	// With table: false, the readers get a stream although the verb makes a table.
	if o.Unpacks {
		s = p.unpack(o.Name, s)
	}
	s.shape = o.Out
	return s
}

// unpack turns the changes of a table into new rows and tombstones.
func (p *planner) unpack(name string, table *stream) *stream {
	in := *table
	in.shape.Table = true
	build := func(ctx dag.OperatorContext) (verb.Operator, error) {
		return step.NewEach(change.Unpack{}, ctx.Reject), nil
	}
	s := p.append(&in, physical.Step{
		Name: name + ".changes", Role: dag.RoleChanges, Does: "take the new row or a tombstone", New: build,
	})
	s.shape.Table = false
	return s
}

// nameInput puts the name of an input in front of the origins of its records, if o merges inputs
// whose order matters. The origins of a source's records begin with its name already.
//
// If one record passes two maps a and b, and both feed o, its two results have the same due time
// and origin. With the names in front, the one from a always sorts first.
func (p *planner) nameInput(o *dag.OperatorNode, from string, s *stream) *stream {
	sources := !slices.ContainsFunc(o.From, func(name string) bool { return p.graph.Source(name) == nil })
	// Names are needless with one input, or if all inputs are sources. They are also needless if
	// nothing can sort the records, because there is no event time, or because neither o nor a
	// later step has keyed state.
	if len(o.From) == 1 || sources || !o.In.Timed || !o.ByKey() && !o.NeedsStamps() {
		return s
	}
	prefix := func(dst []byte, r *record.Record, sources []string) []byte {
		return r.AppendOrigin(append(append(dst, from...), 0), sources)
	}
	return p.append(s,
		stampStep(o.Name+".from."+from, dag.RoleInput, "order as input "+from, func() stamper { return prefix }))
}

// stamper appends the new origin of r to dst. sources has the names of the plan's sources, by
// index.
type stamper func(dst []byte, r *record.Record, sources []string) []byte

// stampStep returns a step that changes the origin of each record. Each subtask calls newStamper,
// because a stamper may have state.
func stampStep(name string, role dag.Role, does string, newStamper func() stamper) physical.Step {
	return physical.Step{Name: name, Role: role, Does: does, New: func(ctx dag.OperatorContext) (verb.Operator, error) {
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

// origin is a stamper. It appends the origin of r, and then the index of r among the consecutive
// records with that origin.
func (n *numberer) origin(dst []byte, r *record.Record, sources []string) []byte {
	dst = r.AppendOrigin(dst, sources)
	n.index++
	if !slices.Equal(dst, n.last) {
		n.last, n.index = append(n.last[:0], dst...), 0
	}
	return binary.BigEndian.AppendUint32(dst, n.index)
}

// watermarkEdge adds the edge over which the subtasks tell each other how far their sources are.
// Only a job with a table, a watermark or a lookup needs it. No step sends records over it.
func (p *planner) watermarkEdge() {
	tracked := slices.ContainsFunc(p.plan.Sources, func(s physical.Source) bool { return s.Table || s.Time != nil })
	looksUp := slices.ContainsFunc(p.plan.Steps, func(s physical.Step) bool { return s.Lookup != 0 })
	if (tracked || looksUp) && p.plan.Subtasks > 1 {
		s := p.edge("watermarks", &stream{route: unrouted}, mainRoute, p.chain("watermarks"))
		p.plan.Edges[s.origins[0].index].JobWatermark = true
	}
}

// latePolicies returns on_late by source, for the sources in policies. A result without a single
// source (physical.NoSource) gets the strictest of these policies: Fail before DeadLetter before
// Drop.
func (p *planner) latePolicies(policies map[int32]dag.ErrorPolicy) map[int32]dag.ErrorPolicy {
	late := map[int32]dag.ErrorPolicy{}
	for i, s := range p.nodes {
		if _, reaches := policies[int32(i)]; reaches && s.OnLate != nil {
			late[int32(i)] = *s.OnLate
			late[physical.NoSource] = stricter(late, physical.NoSource, *s.OnLate)
		}
	}
	return late
}
