package lower

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/netting"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/compile/reorder"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/verb"
)

// The planner visits the graph from the sources to the sinks. For each node, it remembers a stream:
// the place in the plan where the results come out. Three operations extend a stream:
//
//	append  adds a step to the same chain
//	move    adds an edge to a new chain, unless the records are in the right subtasks already
//	gather  brings several streams into one chain
//
// So key: shop with an aggregate is an append of the key step, a move, and an append of the verb. A
// route tells which subtask gets each key group; see route.go.
//
// ../doc.go defines "sorted copy".

// NewPlan lays a graph out over subtasks. groups is the number of key groups, and 0 lets NewPlan
// choose it. For a topic in widths, the job writes only that many partitions, although the topic
// has grown. full is false for a basic plan, whose digest identifies the pipeline in stored
// revisions.
func NewPlan(
	graph *dag.Graph, partitions, widths Partitions, subtasks, groups int, full bool,
) (*physical.Plan, error) {
	if subtasks < 1 {
		return nil, errors.New("a plan needs at least one subtask")
	}
	written := Partitions{}
	maps.Copy(written, partitions)
	maps.Copy(written, widths)
	l, err := layoutOf(graph, written, subtasks, groups)
	if err != nil {
		return nil, err
	}

	plan := &physical.Plan{Job: graph.Job, Groups: l.groups, Subtasks: subtasks, Owners: l.main()}
	// A new job has the current key form, and a basic plan the old one. A restore may choose again.
	plan.SetKeyRules(&dag.KeyRules{Graph: graph, Basic: !full})
	plan.KeyRules().Choose(func(string) bool { return full })

	partitions = maps.Clone(partitions) // the plan may be laid out again
	// SetLayout runs this function now, and again whenever the plan gets other shortcuts or the
	// topics of removed sinks.
	plan.SetLayout(func() {
		p := planner{
			graph: graph, partitions: partitions, written: maps.Clone(written), layout: l, full: full, plan: plan,
			streams: map[string]*stream{}, edges: map[edgeKey]*stream{}, endings: map[int][]ending{},
		}
		p.layOut()
	})
	return plan, nil
}

// layOut adds the sources, chains, steps, edges and outputs to the plan. The passes after the sinks
// need the steps of the whole pipeline. formerOutputs adds the topics of removed sinks, which can
// refuse records too, so it precedes deadLetters. Both add outputs, so they precede markNettedOutputs.
func (p *planner) layOut() {
	// A basic plan has no netting, because stored revisions have its digest.
	if p.full {
		p.netted = netting.Decide(p.graph)
		p.reordered, p.sharedSteps = reorder.Decide(p.graph), map[string]*sharedStep{}
		p.mergeable = p.netted.Mergeable(p.graph, p.plan.Shortcuts())
		p.batched = p.netted.Batched(p.graph, p.plan.Shortcuts())
		p.keepFormer = netting.KeepFormerRows(p.graph, p.plan.Shortcuts())
	}

	p.copies, p.carryUnions = p.graph.FindCopies(), p.graph.CarryingUnions()
	p.listed = netting.EmitEachChange(p.graph)
	p.chain("sources")
	p.sources()
	p.operators()
	for i := range p.graph.Sinks {
		p.sink(&p.graph.Sinks[i])
	}
	p.finishSharedSteps()
	p.joinEndings()
	p.applyPace()
	p.paceSteps()
	p.watermarkEdge()
	p.formerOutputs()
	p.deadLetters()
	p.describeFailedRows()
	p.keepCausesApart()
	p.markNettedOutputs()
	p.markWholeChanges()
	p.markMergeableOutputs()
	p.reportErrorsOfHistories()
	if p.graph.LacksSecrets {
		for i := range p.plan.Steps {
			p.plan.Steps[i].New = refuseWithoutSecrets
		}
	}
}

// refuseWithoutSecrets replaces the builder of each step in a plan that can only be inspected.
func refuseWithoutSecrets(dag.OperatorContext) (verb.Operator, error) {
	return nil, errors.New("the pipeline was loaded without the secrets of its expressions, so it cannot run")
}

// layoutOf spreads the key groups over the subtasks. With 0 groups it chooses their number.
// Otherwise it fails unless the partition count of each output divides groups.
func layoutOf(graph *dag.Graph, partitions Partitions, subtasks, groups int) (layout, error) {
	_, outputs := graph.Topics()
	inputs := graph.Inputs(partitions.Topics())
	var missing []string
	count := func(topics []string) (counts []int) {
		for _, t := range topics {
			if partitions[t] < 1 {
				missing = append(missing, t)
				continue
			}
			counts = append(counts, partitions[t])
		}
		return counts
	}
	in, out := count(inputs), count(outputs)
	if len(missing) > 0 {
		return layout{}, fmt.Errorf("the partition count of topic %s is unknown", strings.Join(missing, ", "))
	}
	// A sink with a topic pattern may write topics that the graph does not name, so a new number of
	// groups must fit those too; see sink_topics.go.
	if groups == 0 {
		l, err := newLayout(in, out, subtasks)
		if err == nil && graph.HasSinkPatterns() {
			l = l.withMatchedOutputs(graph, partitions, in, out)
		}
		return l, err
	}
	for _, t := range outputs {
		if groups%partitions[t] != 0 {
			return layout{},
				fmt.Errorf("the output topic %s has %d partitions now, and the job's %d key groups cannot be spread "+
					"over them as Kafka's clients would; give it a count that divides %d, or write to a new topic, "+
					"or restore from a savepoint without in-flight records, "+
					"which redistributes the state over a new number of key groups",
					t, partitions[t], groups, groups)
		}
	}
	return spread(groups, in, out, subtasks), nil
}

// planner builds one plan.
type planner struct {
	// partitions has the partition count of each topic, and layout spreads the key groups over the
	// subtasks. plan is the result so far.
	graph      *dag.Graph
	partitions Partitions
	layout     layout
	plan       *physical.Plan
	// streams has the results of each source and operator that is planned so far, by name.
	streams map[string]*stream
	// written has the number of partitions that the job writes in each topic.
	written Partitions
	// nextReader is the subtask that gets the next partition which is assigned round-robin.
	nextReader int
	// owner is the source, operator or sink whose steps are being added.
	owner dag.Owner
	// sortedInputs names the inputs of which the owner reads the sorted copies.
	sortedInputs []string
	// nodes has the graph's source for each source of the plan.
	nodes []*dag.SourceNode
	// edges has the edges that lead to a new chain. A second consumer of the same records reuses
	// them.
	edges map[edgeKey]*stream
	// rejects has the steps that may reject records, with their policies. append adds an entry, so
	// the last one is that of the newest step.
	rejects []rejecting
	// endings has, by output, the streams that joinEndings will connect.
	endings map[int][]ending
	// refusals are the streams that reach an output, whose topic may refuse a record.
	refusals []refusing
	// copies tells which streams carry the deletions of unknown keys; see copies.go.
	copies dag.Copies
	// carryUnions has the streams that lead to a sink which copies an Avro union.
	carryUnions map[string]bool
	// listed has the tables that emit each change, also among those with one due time.
	listed map[string]bool
	// reordered tells which steps compare the positions of records; see positions.go.
	reordered   reorder.Plan
	sharedSteps map[string]*sharedStep
	// full is false for a basic plan; see topology.NewBasicPlan.
	full bool
	// These are the decisions of package netting. netted has the sinks that write net changes.
	// mergeable has the tables whose intermediate rows affect no output and may be merged away.
	// batched has the aggregates among them that get the step NAME.batch; see batch.go. An
	// operator in keepFormer keeps the previous result of a row whose new version fails, until the
	// checkpoint.
	netted                         netting.Sinks
	mergeable, batched, keepFormer map[string]bool
}

// edgeKey identifies an edge that readers can share: the same records, sent by the same route.
type edgeKey struct {
	from  origin
	route distribution
}

// origin is a source, step or edge that emits records, by its index in the plan. It is unrelated to
// the origin in a record's stamp.
type origin struct {
	kind  originKind
	index int
}

type originKind uint8

const (
	fromSource originKind = iota
	fromStep
	fromEdge
)

// stream is the combined output of some origins in one chain.
type stream struct {
	origins []origin
	chain   int
	shape   format.Shape
	// made is true if an operator wrote some or all of the values, rather than a topic's producer.
	made bool
	// unknownDeletions is true if the changes include the deletions of unknown keys; see copies.go.
	unknownDeletions bool
	// partial is a text such as " with the fields [id] of orders" if a source has decoded only
	// those. It goes into Step.Takes, so that no step which needs more fields gets such in-flight
	// records.
	partial string
	// route tells how the records are distributed over the subtasks.
	route distribution
	// policies has the on_error policy for the records of each source, and for physical.NoSource.
	policies map[int32]dag.ErrorPolicy
	// lastJoin names the nearest operator upstream whose generated fields the rows may have, or is
	// empty; see scriptnames.Item.Carried.
	lastJoin string
}

// routeTo returns the route that brings records to the owners of the partitions of topic.
func (p *planner) routeTo(topic string) distribution {
	if n := p.written[topic]; !p.layout.follows(n) {
		return distribution{n, p.firstWriter(topic)}
	}
	return mainRoute
}

// route returns the subtask of each key group for a value of stream.route, or nil for unrouted.
func (p *planner) route(route distribution) []int32 {
	switch route {
	case unrouted:
		return nil
	case mainRoute:
		return p.layout.main()
	}
	return p.layout.own(route.partitions, route.first)
}

// connect makes t a target of every origin of s.
func (p *planner) connect(s *stream, t physical.Target) {
	for _, o := range s.origins {
		var out *[]physical.Target
		switch o.kind {
		case fromSource:
			out = &p.plan.Sources[o.index].Out
		case fromStep:
			out = &p.plan.Steps[o.index].Out
		case fromEdge:
			out = &p.plan.Edges[o.index].Out
		}
		if !slices.Contains(*out, t) {
			*out = append(*out, t)
		}
	}
}

// values describes the stream's values for Step.Takes. It gives the columns of rows, and the format
// of other values that an operator wrote. It gives no format for values from a topic, because their
// bytes stay the same when the source declares another format.
func (s *stream) values() string {
	if s.shape.Format != format.Row {
		if s.made {
			return " (" + s.shape.String() + ")" + s.partial
		}
		return s.partial
	}
	return physical.TakenRow(s.shape.Fields)
}

// append adds a step after s and returns the stream of its results.
//
// It fills in the fields of st that depend on s. Takes is the description of the step's input that
// instances compare and checkpoints store, such as " by shop (price int)". Along tells which
// subtask has each key group of that input. If the optimizer is off, append also turns off the
// step's fast paths (StepSetup.General).
func (p *planner) append(s *stream, st physical.Step) *stream {
	st.Owner = cmp.Or(st.Owner, p.owner)
	st.Chain, st.Along = s.chain, p.route(s.route)
	st.Takes, st.Partial = st.Takes+s.values(), s.partial != ""
	// Chain 0 is fed directly by the sources. Only the later chains get records through an edge.
	if s.shape.Timed && s.chain > 0 {
		st.Takes += physical.TimedMark
	}
	if s.shape.Table {
		st.Takes += " as a table"
	}
	if p.graph.Explanation.RulesOff {
		st.New = dag.Configure(st.New, func(s *dag.StepSetup) { s.General = true })
	}
	i := len(p.plan.Steps)
	p.plan.Steps = append(p.plan.Steps, st)
	p.connect(s, physical.Target{Kind: physical.ToStep, Index: i})
	next := *s
	next.origins = []origin{{fromStep, i}}
	p.rejects = append(p.rejects, rejecting{step: i, shape: s.shape, policies: s.policies, lastJoin: s.lastJoin})
	return &next
}

// operator adds all steps of o: its key change, the exchange, the sort, the verb and the later
// stages.
func (p *planner) operator(o *dag.OperatorNode) {
	p.owner = o.Owner()
	if o.Sides != nil {
		p.twoInputs(o)
		return
	}
	if o.Branch {
		p.branch(o)
		return
	}
	in := p.inputs(o)
	keyValidation, verbValidation := o.KeyValidation, o.VerbValidation
	if o.Key != nil {
		for i := range in {
			in[i] = p.rekey(o.Name, o.Key, in[i], keyValidation)
		}
	}
	p.combine(o, in, verbValidation)
	// A verb that computes a result for each row of a table, as a call to a service does, needs a
	// step where a backfill can enter. Such a verb either sets or drops fields of its input rows
	// (Edits), or makes a table under the keys of those rows.
	perRow := o.Compiled.Async || o.Compiled.Traits.StoresResults
	if perRow && o.In.Table && (len(o.Edits()) > 0 || o.Compiled.MakesTable && o.Key == nil) {
		in[0] = p.entrance(o, in[0]) // only the verb merge may read several tables
	}
	route := unrouted
	if o.ByKey() {
		route = mainRoute
	}
	// State needs its records in the subtask of their key. An asynchronous verb must begin a chain.
	all := p.gather(o.Name, in, route, o.Compiled.Async)
	// The stage Order gets the records first, so it validates their JSON in place of the verb.
	if o.Order != nil {
		all, verbValidation = p.stage(o.Name, o.Order, all, verbValidation, o.NeedsStamps()), dag.ValidateNone
	}
	all.shape = o.In
	out := p.append(all, p.verbStep(o, verbValidation))
	p.rejects[len(p.rejects)-1].describeVerb(o)
	p.mergeVerb(o)
	out.unknownDeletions = all.unknownDeletions && p.copies.Streams[o.Name]
	// Once a verb has written its own values, it no longer matters which fields the source has
	// decoded (partial).
	out.shape, out.made = o.Out, all.made || !o.Compiled.PassesValues
	if !o.Compiled.PassesValues {
		out.partial = ""
	}
	// The verb makes its own keys, so its results may belong to other subtasks.
	if o.Compiled.KeyMeans != "" {
		out.route = unrouted
	}
	// If the verb has branches, this stream still mixes their records with the main output. The
	// option table: true applies only to the main output, which mainOutput selects below, so the
	// mixed stream is a table only if the verb passes on the changes of a table that it reads.
	out.shape.Table = out.shape.Table && (len(o.Compiled.Branches) == 0 || o.PassesTable())
	p.streams[o.Name] = p.results(o, p.splitExcused(o, p.mainOutput(o, out)))
}

// verbStep returns the step of the verb of o. v tells which JSON values it validates. A verb that
// knows only single rows gets an adapter if it reads a table; see planner_tables.go.
func (p *planner) verbStep(o *dag.OperatorNode, v dag.Validation) physical.Step {
	st := physical.Step{
		Name: o.Name, Role: dag.RoleVerb, Does: o.Does, Keyed: o.Keyed,
		New: withStamps(p.setUp(p.marked(o.Name, o.New), v, &o.In), o.NeedsStamps()),
	}
	st.New = p.withPositions(o, st.New)
	if o.Keyed {
		st.Takes = " by " + dag.KeyPhrase(o.KeyedBy, o.KeyMeans)
	}
	// Instances run together only if their steps have the same Does. These words therefore keep an
	// older binary, in which the latest row of a key does not win, from running beside this one.
	if o.Compiled.Traits.LatestWins {
		st.Does += "; the latest row wins"
	}
	// A basic plan must not change, because stored revisions have its digest. A verb with
	// InOrderWithExpiry needs watermarks only to remove expired state, so in a basic plan it gets none
	// unless its input has event time.
	st.Timed = o.UsesWatermarks() && (p.full || o.In.Timed || o.Compiled.Time != verb.InOrderWithExpiry)
	st.EventTime, st.Async = o.Out.Timed, o.Compiled.Async
	st.SetPartials(partials(o))
	st.Retries = o.Compiled.Retries
	// Two optimizations apply here. A top that has the only copy of its table's rows (Lends) may
	// merge changes for its sink (shortcut/net.go). A top or a map may leave columns null that
	// nothing reads (shortcut/unread.go). Both are off during a backfill, where a scanned table
	// stores its rows and the sink treats them differently. The callback tests for that, because
	// whether a backfill runs is known only when the step is built.
	if o.Lends() || o.PrunedOutput != nil {
		st.New = dag.Configure(st.New, func(setup *dag.StepSetup) {
			if p.plan.Backfill == nil {
				setup.NetColumns, setup.PrunedOutput = o.NetColumns, o.PrunedOutput
			}
		})
	}
	st.New = withPrunedList(o, st.New)
	// With MarksMoves, the verb marks each deletion after which the row returns, as with a new
	// rank. With AwaitsReplacements, it holds back the deletions that a join has marked.
	if o.MarksMoves || o.AwaitsReplacements {
		st.New = dag.Configure(st.New, func(setup *dag.StepSetup) {
			setup.MarksMoves, setup.AwaitsReplacements = o.MarksMoves, o.AwaitsReplacements
		})
	}
	switch {
	// At most one wrapper applies. subtotals.go, planner_tables.go, excused.go and null_filters.go
	// explain them.
	case o.Subtotals != nil:
		st.New = p.withSubtotals(o.Subtotals, st.New)
	case o.ExpandsTable():
		st.New = p.verbOverTable(o, change.Expand, st.New)
	case o.DeletesExcusedRows():
		st.New = overExcusedTable(st.New, o.SplitsExcusedRows(), p.keepFormer[o.Name], p.carryUnions[o.Name])
	case o.PassesTable():
		st.New = p.verbOverTable(o, change.Lift, st.New)
	case slices.Contains(p.graph.NullFilters, o.Name):
		st.New = countingNulls(st.New)
	}
	return st
}

// inputs returns the streams that an operator reads. Streams in the same chain are merged. If the
// operator sets on_error (StreamPolicy), that replaces the policies of the sources in the returned
// streams.
func (p *planner) inputs(o *dag.OperatorNode) []*stream {
	var inputs []*stream
	for i, from := range o.From {
		s := *p.input(from)
		// With time.versions: event_time, a table emits two kinds of changes: those of its current
		// rows, and those of its versions over time, which an as-of join needs. A filter or a map
		// passes both on. Any other reader selects one kind.
		if !o.ForwardsChanges() {
			s = *p.read(o.Name, from, o.ReadsVersions(verb.Left))
		}
		s.shape = o.In
		if policy := dag.StreamPolicy(o); policy != nil {
			s.policies = override(s.policies, *policy)
		}
		inputs = addInput(inputs, p.nameInput(o, from, p.tagInput(o, i, &s)))
	}
	return inputs
}

// override returns a copy of policies in which each source has the policy by.
func override(policies map[int32]dag.ErrorPolicy, by dag.ErrorPolicy) map[int32]dag.ErrorPolicy {
	all := map[int32]dag.ErrorPolicy{}
	for source := range policies {
		all[source] = by
	}
	return all
}

// rekey adds the step NAME.key. Its results are no longer in the subtasks of their keys. For a
// table, it computes the key of both the old and the new row. With MarksMoves, it marks the
// deletion of a row that only moves to another key. With Carry, the former key becomes the last
// column.
func (p *planner) rekey(name string, k *dag.KeyChange, in *stream, v dag.Validation) *stream {
	build := p.setUp(p.marked(name+".key", k.Build), v, &in.shape)
	if in.shape.Table && k.MarksMoves {
		build = overTable(change.LiftMarking, build, p.carryUnions[name])
	} else if in.shape.Table {
		build = overTable(change.Lift, build, p.carryUnions[name])
	}
	s := p.append(in, physical.Step{Name: name + ".key", Role: dag.RoleKey, Does: "key " + k.String(), New: build})
	if k.Carry != nil {
		p.rejects[len(p.rejects)-1].shape.Fields = k.Carry.From // a rejected row lacks the carried key
		s.shape.Fields = k.Carry.To
	}
	s.route = unrouted
	return s
}

// gather brings streams together in one chain, distributed by route unless that is unrouted. A
// single stream that already has the route stays in its chain, unless ownChain is set.
func (p *planner) gather(name string, inputs []*stream, route distribution, ownChain bool) *stream {
	if len(inputs) == 1 && !ownChain {
		if route == unrouted {
			route = inputs[0].route
		}
		return p.move(name, inputs[0], route)
	}
	chain := p.chain(name)
	var moved []*stream
	for _, s := range inputs {
		moved = append(moved, p.enter(name, s, route, chain))
	}
	return union(moved, chain)
}

// enter brings s into a chain by route. A stream that has the route already needs only a local edge.
func (p *planner) enter(name string, s *stream, route distribution, chain int) *stream {
	if s.route == route {
		route = unrouted
	}
	return p.edge(name, s, route, chain)
}

// union merges several streams of one chain. The result has the strictest policy of each source,
// and a route only if all streams have the same.
func union(inputs []*stream, chain int) *stream {
	all := &stream{chain: chain, shape: inputs[0].shape, route: inputs[0].route, policies: map[int32]dag.ErrorPolicy{}}
	for _, s := range inputs {
		all.origins = append(all.origins, s.origins...)
		all.lastJoin = cmp.Or(s.lastJoin, all.lastJoin)
		all.made, all.partial = all.made || s.made, dag.Bounded(all.partial+s.partial)
		for source, policy := range s.policies {
			all.policies[source] = stricter(all.policies, source, policy)
		}
		if s.route != all.route {
			all.route = unrouted
		}
	}
	return all
}

// stricter chooses the policy for a source whose records arrive by two paths with different
// policies. It prefers the one that loses less: Fail, then DeadLetter, then Drop.
func stricter(policies map[int32]dag.ErrorPolicy, source int32, other dag.ErrorPolicy) dag.ErrorPolicy {
	rank := []int{dag.Fail: 0, dag.DeadLetter: 1, dag.Drop: 2}
	if known, ok := policies[source]; ok && rank[known.Policy] <= rank[other.Policy] {
		return known
	}
	return other
}

// move sends s by route to a new chain, unless s already has that route. A second consumer of the
// same records shares the chain.
func (p *planner) move(name string, s *stream, route distribution) *stream {
	if s.route == route {
		return s
	}
	if len(s.origins) == 1 {
		key := edgeKey{s.origins[0], route}
		if shared := p.edges[key]; shared != nil {
			again := *shared
			again.shape, again.policies = s.shape, s.policies
			return &again
		}
	}
	moved := p.edge(name, s, route, p.chain(name))
	if len(s.origins) == 1 {
		p.edges[edgeKey{s.origins[0], route}] = moved
	}
	return moved
}

// chain adds an empty chain, and returns its index.
func (p *planner) chain(name string) int {
	p.plan.Chains = append(p.plan.Chains, physical.Chain{Name: name})
	return len(p.plan.Chains) - 1
}

// edge adds an edge from s to the chain with index to. If route is unrouted, records stay in their
// subtask.
func (p *planner) edge(name string, s *stream, route distribution, to int) *stream {
	e := len(p.plan.Edges)
	p.plan.Edges = append(p.plan.Edges, physical.Edge{
		Name: p.plan.Chains[s.chain].Name + " to " + name, From: s.chain, To: to, Route: p.route(route),
	})
	p.plan.Chains[to].Inputs = append(p.plan.Chains[to].Inputs, e)
	p.connect(s, physical.Target{Kind: physical.ToEdge, Index: e})
	next := *s
	next.origins, next.chain = []origin{{fromEdge, e}}, to
	if route != unrouted {
		next.route = route
	}
	return &next
}
