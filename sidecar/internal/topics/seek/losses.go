package seek

import (
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// WithLosses returns h with an entry for each value of --accept-loss that names a source, and that h
// lacks. The topic of that source may have been truncated, so that new records repeat the offsets of old
// ones. Only a job that stores positions beside its keys needs these entries.
func (h History) WithLosses(s *settings.Settings, now time.Time) History {
	for _, value := range s.AcceptLoss {
		name, id := consent.Split(value)
		namesSource := slices.ContainsFunc(s.Graph.Sources, func(n topology.SourceNode) bool { return n.Name == name })
		request := "--accept-loss=" + value
		if id != "" && namesSource && !h.Has(request) && topology.StoresPositions(s.Graph) {
			h = append(slices.Clip(h), checkpoint.Seek{Request: request, Applied: now.UTC(), Loss: true})
		}
	}
	return h
}
