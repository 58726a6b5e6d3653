package topology

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/released"
	"github.com/weirstream/weir/topology/verb"
)

// Blueprint is the job graph that checkpoints and savepoints store. It determines which state a
// changed pipeline can restore, and depends on neither partition counts nor parallelism.
type Blueprint = blueprint.Blueprint

// OperatorBlueprint is one operator.
type OperatorBlueprint = blueprint.OperatorBlueprint

// SinkBlueprint is a topic that is written.
type SinkBlueprint = blueprint.SinkBlueprint

// ErrVersion means that a stored job graph has content that this version of Weir does not know.
var ErrVersion = blueprint.ErrVersion

// PlanVersion is the version of the blueprints that this binary stores. This binary converts
// blueprints of earlier versions. A binary with a lower PlanVersion refuses those of this version.
const PlanVersion = blueprint.Version

// PlanVersionOf returns the version in which a blueprint was stored.
func PlanVersionOf(text []byte) (int, error) { return released.VersionOf(text) }

// KeyForm describes how the keys of an operator are encoded. They are usually text: strings as they
// are, and other values as JSON. The zero value assumes that encoding.
type KeyForm = blueprint.KeyForm

// Blueprint describes g.
func (g *Graph) Blueprint() *Blueprint {
	return blueprint.Of(g.inner())
}

// ParseBlueprint parses the result of Blueprint.Text from this or an earlier version. It rejects
// unknown content with ErrVersion, because partly understood state could be lost silently.
func ParseBlueprint(text []byte) (*Blueprint, error) {
	return released.Parse(text)
}

// KeyForm returns the key encoding of a stored operator. The result is the zero value if the
// pipeline now keys the operator by something else.
func (g *Graph) KeyForm(stored *OperatorBlueprint) KeyForm {
	return blueprint.KeyFormOf(g.inner(), stored)
}

// StoredState returns the description of a stored operator's state, or nil if it has none. It fails
// with *blueprint.UnknownVerbError if g was compiled without the operator's verb.
func (g *Graph) StoredState(stored *OperatorBlueprint) (verb.State, error) {
	return blueprint.StateOf(g.inner().Verbs, stored)
}

// ShownTables returns the tables of the stored state of a step, as "weir state" renders them.
func ShownTables(b *Blueprint, step string, state verb.State) []verb.TableSpec {
	return b.ShownTables(step, state)
}
