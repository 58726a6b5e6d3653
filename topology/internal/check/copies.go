package check

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/dag"
)

// connectCopies finds the sinks that write the keys or the values of sources with a given schema.
// Those sources then pass on what JSON cannot hold, so that a copy does not change a payload.
func connectCopies(g *dag.Graph) {
	for i := range g.Sinks {
		k := &g.Sinks[i]
		connectCopy(g, k, false)
		if !slices.ContainsFunc(k.Inputs, func(in dag.SinkInput) bool { return in.Key != nil }) {
			connectCopy(g, k, true)
		}
	}
}

func connectCopy(g *dag.Graph, k *dag.SinkNode, keys bool) {
	upstream := map[string]bool{}
	if !k.Encoding.HasSchema() || !copiesSources(g, k.From, keys, upstream) {
		return
	}
	w := k.Encoding.Copy(keys)
	for _, s := range g.Sources {
		if w != nil && upstream[s.Name] && s.Decoding != nil {
			s.Decoding.CopyTo(w, keys)
		}
	}
}

// copiesSources reports whether all values of streams are those of sources, at most with edited
// fields. With keys, they must also have the keys of those sources. seen collects the streams upstream.
func copiesSources(g *dag.Graph, streams []string, keys bool, seen map[string]bool) bool {
	for _, name := range streams {
		o := g.Operator(name)
		if o != nil && !seen[name] && (!o.KeepsFields() || keys && o.Key != nil || !copiesSources(g, o.From, keys, seen)) {
			return false
		}
		seen[name] = true
	}
	return true
}
