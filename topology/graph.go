package topology

import (
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/dag"
	"github.com/weirstream/weir/topology/verb"
)

// Delivery tells where the records of a sink's topic are posted.
type Delivery = dag.Delivery

// Exception is a part of a pipeline whose results can depend on timing, and not only on the contents
// of the input partitions.
type Exception = dag.Exception

// Graph is a checked pipeline: every name is resolved, every expression compiled. Operators are in topological order.
type Graph dag.Graph

func (g *Graph) inner() *dag.Graph { return (*dag.Graph)(g) }

// SourceNode is a topic to read.
type SourceNode = dag.SourceNode

// OperatorNode is one operator of the logical graph.
type OperatorNode = dag.OperatorNode

// SinkNode is a topic to write.
type SinkNode = dag.SinkNode

// SinkInput is what a sink does to one stream.
type SinkInput = dag.SinkInput

// KeyChange gives records a new key.
type KeyChange = dag.KeyChange

// Policy says what becomes of a record that an operator cannot process.
type Policy = dag.Policy

// The policies. Fail ends the attempt, and the job halts at this record; Drop goes on without it; DeadLetter writes it to
// another topic, in the same transaction.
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
	RoleRows       = dag.RoleRows
	RoleChanges    = dag.RoleChanges
	RoleAttributes = dag.RoleAttributes
	RoleEncode     = dag.RoleEncode
	RoleReject     = dag.RoleReject
)

// Service is a service that a pipeline sends records to.
type Service = dag.Service

// Timing tells how the watermark of a source's partitions advances.
type Timing = dag.Timing

// LimitBarrierGap returns gap, or less if an operator needs barriers more often than that while no
// records arrive; see verb.Compiled.BarrierGap.
func (g *Graph) LimitBarrierGap(gap time.Duration) time.Duration {
	return g.inner().LimitBarrierGap(gap)
}

// AlignmentTimeout returns the configured timeout of aligned barriers, or a second if that is 0 and an
// operator makes barriers wait for I/O; see verb.Async. A slow service must not keep a transaction open.
func (g *Graph) AlignmentTimeout(configured time.Duration) time.Duration {
	return g.inner().AlignmentTimeout(configured)
}

// HasAsync reports whether an operator makes barriers wait for I/O.
func (g *Graph) HasAsync() bool {
	return g.inner().HasAsync()
}

// DeliverProperty describes the key deliver of a sink. SinkSpec.Deliver holds its value.
func DeliverProperty() verb.Property {
	return dag.DeliverProperty()
}

// Delivering returns the sinks that deliver. No two of them have the same topic.
func (g *Graph) Delivering() (sinks []*SinkNode) {
	return g.inner().Delivering()
}

// Exceptions lists where the results of g can differ between two runs on the same input. spec is
// what g was compiled from. The result is nil only for a pipeline with neither event time nor
// tables, which makes no promise of determinism.
func (g *Graph) Exceptions(spec Spec) []Exception {
	return g.inner().Exceptions(spec)
}

// Policies lists the policies by their names in a pipeline file.
func Policies() []string {
	return dag.Policies()
}

// Topics lists the topics of g, inputs first, each once. Inputs adds the topics of patterns.
func (g *Graph) Topics() (inputs, outputs []string) {
	return g.inner().Topics()
}

// EnsureGroup computes the key group of r if nobody has. Records without a key follow the partition they came from.
func EnsureGroup(r *record.Record, groups int) record.KeyGroup {
	return dag.EnsureGroup(r, groups)
}

// Services returns the services of the operators and sinks.
func (g *Graph) Services() (services []Service) {
	return g.inner().Services()
}

// TimeProperty describes the key time of a source. SourceSpec.Time holds its value.
func TimeProperty() verb.Property {
	return dag.TimeProperty()
}

// HasPatterns reports whether a source of g has a topic pattern.
func (g *Graph) HasPatterns() bool {
	return g.inner().HasPatterns()
}

// Inputs returns the topics that the sources of g name, and those of existing that a pattern
// matches. Each is listed once.
func (g *Graph) Inputs(existing []string) []string {
	return g.inner().Inputs(existing)
}

// UnseenFields returns a message for each field that no record has had so far, in any plan of g in
// this process. It covers the top-level JSON fields that expressions read, and the nested fields
// that an operator drops or computes from their old values. A message begins with the path of the
// operator or sink, contains a count of records that grows, and disappears once a record has the
// field. Any goroutine may call UnseenFields.
func (g *Graph) UnseenFields() []string {
	return g.inner().UnseenFields()
}
