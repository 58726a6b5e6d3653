package config

import (
	"cmp"

	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/internal/sql/outline"
	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/topology"
)

// names returns topology.Spec.Names. s may be nil.
func (s *script) names(spec topology.Spec) *scriptnames.Names {
	if s == nil {
		return nil
	}

	names := &scriptnames.Names{Items: map[string]scriptnames.Item{}}
	places := map[string]syntax.Pos{}
	add := func(section, name string) {
		if at, found := s.pipeline.ItemPos(section + "." + name); found {
			places[name] = at
			return
		}
		names.Items[name] = scriptnames.Item{View: name}
		names.Mixed = true
	}
	for _, sink := range spec.Sinks {
		add("sinks", sink.Name)
	}
	for _, source := range spec.Sources {
		add("sources", source.Name)
	}
	for _, o := range spec.Operators {
		add("operators", o.Name)
	}

	for _, statement := range outline.Of(s.name, 1, s.text, places).Statements {
		for _, name := range statement.Nodes {
			item := s.pipeline.Item(name)
			item.View = cmp.Or(statement.Name, name)
			names.Items[name] = item
		}
	}
	return names
}
