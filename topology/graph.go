package topology

import (
	"strings"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/decode"
	"github.com/weirstream/weir/topology/internal/encode"
	"github.com/weirstream/weir/topology/verb"
)

// Graph is a checked pipeline: every name is resolved, every expression compiled. Operators are in topological order.
type Graph struct {
	Job       string
	Sources   []SourceNode
	Operators []OperatorNode
	Sinks     []SinkNode

	verbs *Registry
	// catalog is nil if the graph was compiled without schemas.
	catalog *serde.Catalog
	// lacksSecrets is true if Spec.SkipSecrets has left a secret unread.
	lacksSecrets bool
	// expressionPaths has the path of every expression in the pipeline file.
	expressionPaths []string
}

// SourceNode is a topic to read.
type SourceNode struct {
	Name, Topic string
	Start       Start
	Shape       format.Shape
	OnError     ErrorPolicy
	// TopicPattern selects the topics if Topic is empty.
	TopicPattern string
	// Time is nil for a source without event time. OnLate is nil if the file does not set it.
	Time   *Timing
	OnLate *ErrorPolicy

	// decoding is nil if the records need no decoding.
	decoding   *decode.Source
	pattern    *subscription.Pattern
	extraction timeExtraction
	// rows is nil unless the source is a table.
	rows *stageNode
	// preloadSetBy is the first operator that depends on Time.Preload.
	preloadSetBy string
	// awaited is Source.Awaited.
	awaited bool
}

// OperatorNode is one operator of the logical graph.
type OperatorNode struct {
	Name string
	From []string
	// Verb is what the operator does; Does says it for people.
	Verb, Does string
	// Key is set where the key changes before the operator sees the record.
	Key *KeyChange
	// Keyed is set where the operator has state by key.
	Keyed bool
	// KeyedBy names what the records of a keyed operator are keyed by: an expression, or the field that the key comes from.
	KeyedBy string
	// KeyMeans is that in the words of the sources, whatever operators have made of them.
	KeyMeans string
	// State describes the state of an aggregate. It is nil for other verbs.
	State *aggregate.Layout
	// Previously is a name that the operator had before: it takes over the state of that.
	Previously string
	// New builds the operator for one subtask.
	New func(OperatorContext) (Operator, error)
	// In and Out are the shapes of what it takes and yields.
	In, Out format.Shape
	// OnError is nil where the operator goes by what is set upstream.
	OnError *ErrorPolicy

	// spec is the result of checkedSpec. It is nil for a branch, and may hold secrets.
	spec *OperatorSpec
	// compiled is the verb's result, and expressions are those that the verb compiled in scope.
	compiled    verb.Compiled
	scope       *expression.Scope
	expressions []verbExpression
	outputs     []output
	tables      []verb.TableSpec
	stored      storedState
	// order is the stage before the verb and rows the one behind it. Either may be nil.
	order, rows *stageNode
	// unpacks is true if the results are a table that the operators downstream see as a stream.
	unpacks bool
	// isBranch is true for the node of a branch, which the pipeline file does not list.
	isBranch bool
	// numbered is true if an operator downstream needs the index of each result; see identity.
	numbered bool
	// sides has the left and the right input of a verb with two, and is nil otherwise. merge is the
	// stage between a foreign-key join and rows.
	sides []sideNode
	merge *stageNode
	// sequence is the stage between the verb and rows, for Graph.sequenceOf.
	sequence *stageNode
}

// SinkNode is a topic to write.
type SinkNode struct {
	Name, Topic string
	From        []string
	// Inputs are what the sink does to each stream of From.
	Inputs []SinkInput
	// Deliver is nil unless the records of the topic are posted to a service.
	Deliver *Delivery

	encoding *encode.Sink
}

// format names the form of what is written: that of each stream, where they differ.
func (s *SinkNode) format() string {
	if name := s.encoding.ValueSchema(); name != "" {
		return name
	}
	var names []string
	for _, in := range s.Inputs {
		names = appendNew(names, in.Format.String())
	}
	return strings.Join(names, ", ")
}

// SinkInput is what a sink does to one stream.
type SinkInput struct {
	// Key is nil where the record's key stays.
	Key   *KeyChange
	Shape format.Shape
	// Format is that of the records in the topic. It is JSON if a schema then encodes them.
	Format format.Format
	// Encode says whether values change their format.
	Encode bool

	// attributes is nil if the sink sets no header, timestamp or partition.
	attributes *encode.Attributes
}

// KeyChange gives records a new key.
type KeyChange struct {
	scope   *expression.Scope
	program *expression.Program
	// carry is nil unless the former key becomes a column.
	carry *keyCarry
}

// String returns the expression.
func (k *KeyChange) String() string { return k.program.Source() }

// Policy says what becomes of a record that an operator cannot process.
type Policy uint8

// The policies. Fail ends the attempt, and the job halts at this record; Drop goes on without it; DeadLetter writes it to
// another topic, in the same transaction.
const (
	Fail Policy = iota
	Drop
	DeadLetter
)

var policyNames = [...]string{Fail: "fail", Drop: "drop", DeadLetter: "dead_letter"}

// String returns the name in a pipeline file.
func (p Policy) String() string { return policyNames[p] }

// Policies lists the policies by their names in a pipeline file.
func Policies() []string { return policyNames[:] }

// ErrorPolicy is a policy with the topic that DeadLetter writes to.
type ErrorPolicy struct {
	Policy Policy
	Topic  string
}

// Topics lists the topics of g, inputs first, each once. Inputs adds the topics of patterns.
func (g *Graph) Topics() (inputs, outputs []string) {
	for _, s := range g.Sources {
		if s.TopicPattern == "" {
			inputs = appendNew(inputs, s.Topic)
		}
		if s.OnError.Policy == DeadLetter {
			outputs = appendNew(outputs, s.OnError.Topic)
		}
		if s.OnLate != nil && s.OnLate.Policy == DeadLetter {
			outputs = appendNew(outputs, s.OnLate.Topic)
		}
	}
	for _, o := range g.Operators {
		if o.OnError != nil && o.OnError.Policy == DeadLetter {
			outputs = appendNew(outputs, o.OnError.Topic)
		}
	}
	for _, s := range g.Sinks {
		outputs = appendNew(outputs, s.Topic)
	}
	return inputs, outputs
}

func appendNew(list []string, name string) []string {
	for _, n := range list {
		if n == name {
			return list
		}
	}
	return append(list, name)
}
