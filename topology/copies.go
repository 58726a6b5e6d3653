package topology

import "slices"

// connectCopies finds the sinks that write the keys or the values of sources with a given schema.
// Those sources then pass on what JSON cannot hold, so that a copy does not change a payload.
func (g *Graph) connectCopies() {
	for i := range g.Sinks {
		k := &g.Sinks[i]
		g.connectCopy(k, false)
		if !slices.ContainsFunc(k.Inputs, func(in SinkInput) bool { return in.Key != nil }) {
			g.connectCopy(k, true)
		}
	}
}

func (g *Graph) connectCopy(k *SinkNode, keys bool) {
	upstream := map[string]bool{}
	if !k.encoding.HasSchema() || !g.copiesSources(k.From, keys, upstream) {
		return
	}
	w := k.encoding.Copy(keys)
	for _, s := range g.Sources {
		if w != nil && upstream[s.Name] && s.decoding != nil {
			s.decoding.CopyTo(w, keys)
		}
	}
}

// copiesSources reports whether all values of streams are those of sources, at most with edited
// fields. With keys, they must also have the keys of those sources. seen collects the streams upstream.
func (g *Graph) copiesSources(streams []string, keys bool, seen map[string]bool) bool {
	for _, name := range streams {
		o := g.operator(name)
		if o != nil && !seen[name] && (!o.keepsFields() || keys && o.Key != nil || !g.copiesSources(o.From, keys, seen)) {
			return false
		}
		seen[name] = true
	}
	return true
}
