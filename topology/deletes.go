package topology

import "github.com/weirstream/weir/topology/internal/compile/dag"

// KeylessPath is a way on which a tombstone becomes a record error, because the key of a destination
// comes from fields.
type KeylessPath dag.KeylessPath

// KeylessPaths returns all such paths of g.
func KeylessPaths(g *Graph) (paths []KeylessPath) {
	for _, p := range g.inner().KeylessPaths() {
		paths = append(paths, KeylessPath(p))
	}
	return paths
}
