package topology

import (
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/verb"
)

// Registry holds the verbs of a binary. A nil *Registry has the built-in verbs.
type Registry dag.Registry

func (r *Registry) inner() *dag.Registry { return (*dag.Registry)(r) }

// WithFunctions returns a registry in which the verb "process" can also run the given functions.
func (r *Registry) WithFunctions(functions ...invoke.Function) (*Registry, error) {
	registry, err := r.inner().WithFunctions(functions...)
	return (*Registry)(registry), err
}

// NewRegistry returns the built-in verbs and the added ones. It refuses an incomplete definition.
// It also refuses a verb whose name or option collides with a YAML key that every operator has, such
// as from, or with one that another verb uses for something else.
func NewRegistry(added ...verb.Verb) (*Registry, error) {
	registry, err := dag.NewRegistry(added...)
	return (*Registry)(registry), err
}

// Verbs returns the built-in verbs, followed by the added ones.
func (r *Registry) Verbs() []verb.Verb {
	return r.inner().Verbs()
}
