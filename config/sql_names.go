package config

import (
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology"
)

// names returns the view or table of the script to which each source, operator and sink belongs, so
// that messages can use the names that the user wrote. s may be nil.
func (s *script) names(spec topology.Spec) *scriptnames.Names {
	if s == nil {
		return nil
	}

	names := &scriptnames.Names{Items: map[string]scriptnames.Item{}, Tables: s.pipeline.Tables, File: s.name}
	for _, sink := range spec.Sinks {
		names.Items[sink.Name] = s.pipeline.Item(sink.Name, s.linesBefore)
	}
	for _, source := range spec.Sources {
		names.Items[source.Name] = s.pipeline.Item(source.Name, s.linesBefore)
	}
	for _, o := range spec.Operators {
		names.Items[o.Name] = s.pipeline.Item(o.Name, s.linesBefore)
	}
	return names
}
