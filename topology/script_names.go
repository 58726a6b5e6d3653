package topology

import "github.com/weirstream/weir/internal/report/scriptnames"

// ScriptNames returns Spec.Names of the spec of g, which may be nil. It is for Weir's commands.
func ScriptNames(g *Graph) *scriptnames.Names {
	if g == nil || g.compiled == nil {
		return nil
	}
	return g.compiled.Names
}
