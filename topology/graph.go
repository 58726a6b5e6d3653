package topology

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// Delivery names the HTTP service to which the job posts the records of a sink's topic.
type Delivery = dag.Delivery

// Graph is a checked pipeline: every name is resolved, every expression compiled. Operators are in
// topological order.
//
// The exported fields are the public view of the compiler's own graph, which has more detail. A Go
// program may change them before it makes a plan.
type Graph struct {
	Job       string
	Sources   []SourceNode
	Operators []OperatorNode
	Sinks     []SinkNode

	// compiled is the graph as the compiler made it. It is nil if a program has built the Graph itself.
	compiled *dag.Graph
	// wiring is a copy, as of the compilation, of the exported fields on which the plan depends. If
	// they differ later, a program has changed the graph, and inner derives the facts about its
	// streams again.
	wiring []any
}

// graphOf returns the public form of g, and nil for nil.
func graphOf(g *dag.Graph) *Graph {
	if g == nil {
		return nil
	}
	public := &Graph{
		Job:       g.Job,
		Sources:   convertAll(g.Sources, (*dag.SourceNode).View),
		Operators: convertAll(g.Operators, (*dag.OperatorNode).View),
		Sinks:     convertAll(g.Sinks, (*dag.SinkNode).View),
		compiled:  g,
	}
	public.wiring = public.nodes().Wiring()
	return public
}

// inner returns the compiler's graph with the current fields of g, which a program may have changed.
// It copies the nodes, so it must not run for each record.
func (g *Graph) inner() *dag.Graph {
	inner := g.nodes()
	if !slices.Equal(inner.Wiring(), g.wiring) {
		inner.Rewire()
	}
	return inner
}

// nodes returns the compiler's graph with the current nodes of g, and with the facts about streams
// that were derived when g was compiled.
func (g *Graph) nodes() *dag.Graph {
	inner := *cmp.Or(g.compiled, &dag.Graph{})
	inner.Job = g.Job
	inner.Sources = convertAll(g.Sources, dag.SourceOf)
	inner.Operators = convertAll(g.Operators, dag.OperatorOf)
	inner.Sinks = convertAll(g.Sinks, dag.SinkOf)
	return &inner
}

func convertAll[From, To any](list []From, convert func(*From) To) (converted []To) {
	converted = slices.Grow(converted, len(list))
	for i := range list {
		converted = append(converted, convert(&list[i]))
	}
	return converted
}

// SourceNode is a topic to read.
type SourceNode = dag.SourceView

// OperatorNode is one operator of the logical graph.
type OperatorNode = dag.OperatorView

// SinkNode is a topic to write.
type SinkNode = dag.SinkView

// SinkInput describes how a sink prepares the records of one of its input streams.
type SinkInput = dag.InputView

// KeyChange gives records a new key.
type KeyChange = dag.KeyView

// Policy says what becomes of a record that an operator cannot process.
type Policy = dag.Policy

// The policies. Fail ends the attempt, and the job halts at this record; Drop goes on without it;
// DeadLetter writes it to another topic, in the same transaction.
const (
	Fail       = dag.Fail
	Drop       = dag.Drop
	DeadLetter = dag.DeadLetter
)

// ErrorPolicy is a policy with the topic that DeadLetter writes to.
type ErrorPolicy = dag.ErrorPolicy

// Owner is the source, operator or sink of the pipeline file that a step belongs to.
type Owner = dag.Owner

// OwnerKind is the section of the pipeline file that lists an Owner.
type OwnerKind = dag.OwnerKind

// The kinds of owner.
const (
	SourceOwner   = dag.SourceOwner
	OperatorOwner = dag.OperatorOwner
	SinkOwner     = dag.SinkOwner
)

// Role is the task that a step has for its Owner. Later releases may add roles.
type Role = dag.Role

// The roles, roughly in the order in which a record meets them.
const (
	RoleDecode     = dag.RoleDecode
	RoleTime       = dag.RoleTime
	RoleValidate   = dag.RoleValidate
	RoleInput      = dag.RoleInput
	RoleKey        = dag.RoleKey
	RoleSide       = dag.RoleSide
	RoleCombine    = dag.RoleCombine
	RoleOrder      = dag.RoleOrder
	RoleVerb       = dag.RoleVerb
	RoleMain       = dag.RoleMain
	RoleBranch     = dag.RoleBranch
	RoleMerge      = dag.RoleMerge
	RoleNumber     = dag.RoleNumber
	RoleSequence   = dag.RoleSequence
	RoleBatch      = dag.RoleBatch
	RoleRows       = dag.RoleRows
	RoleNet        = dag.RoleNet
	RoleChanges    = dag.RoleChanges
	RoleTopic      = dag.RoleTopic
	RoleAttributes = dag.RoleAttributes
	RoleEncode     = dag.RoleEncode
	RoleReject     = dag.RoleReject
)

// Timing tells how the watermark of a source's partitions advances.
type Timing = dag.Timing

// Policies lists the policies by their names in a pipeline file.
func Policies() []string {
	return dag.Policies()
}

// Topics lists the input and the output topics of g, each once. It leaves out the topics that a
// source selects by a pattern; [Graph.Inputs] includes those.
func (g *Graph) Topics() (inputs, outputs []string) {
	return g.inner().Topics()
}

// EnsureGroup returns the key group of r, and computes it if it is unset. A record without a key
// gets its group from its input partition.
func EnsureGroup(r *record.Record, groups int) record.KeyGroup {
	return dag.EnsureGroup(r, groups)
}

// TimeProperty describes the option "time" of a source in a pipeline file. SourceSpec.Time holds
// its value.
func TimeProperty() verb.Property {
	return dag.TimeProperty()
}

// Inputs returns the topics that the sources of g read, each once. existing lists the topics in
// Kafka, against which the patterns of sources are matched.
func (g *Graph) Inputs(existing []string) []string {
	return g.inner().Inputs(existing)
}

// HasPatterns reports whether a source of g has a topic pattern.
func (g *Graph) HasPatterns() bool {
	return slices.ContainsFunc(g.Sources, func(s SourceNode) bool { return s.TopicPattern != "" })
}

// Delivering returns the sinks with the option "deliver", whose records the job also posts to a
// service. No two of them have the same topic.
func (g *Graph) Delivering() (sinks []*SinkNode) {
	for i := range g.Sinks {
		if g.Sinks[i].Deliver != nil {
			sinks = append(sinks, &g.Sinks[i])
		}
	}
	return sinks
}
