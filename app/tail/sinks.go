package tail

import (
	"cmp"

	"github.com/weirstream/weir/topology"
)

// OfSinks returns the stream of each sink that writes a single topic, by the sink's name.
func OfSinks(spec *topology.Spec, g *topology.Graph) map[string]Stream {
	streams := map[string]Stream{}
	for i, s := range spec.Sinks {
		if s.Topic != "" {
			streams[s.Name] = newStream(s.Topic, cmp.Or(s.Format, formatOf(&g.Sinks[i])), s.Encoding)
		}
	}
	return streams
}
