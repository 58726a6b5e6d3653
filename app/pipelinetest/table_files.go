package pipelinetest

import (
	"slices"

	"github.com/weirstream/weir/topology"
)

// parseFiles reads the "files" section of the test file. A source may read its rows from a file
// instead of a topic, and this section gives it another file for the tests. parseFiles changes the
// path in the pipeline's Spec, from which each run compiles its graph.
func (p *parser) parseFiles(files entry) {
	if !files.given() {
		return
	}
	var names []string
	for _, f := range p.pipeline.graph.Files() {
		names = append(names, f.Name)
	}
	sources := p.pipeline.spec.Sources
	for _, e := range p.entries(files.value, files.name) {
		if !slices.Contains(names, e.name) {
			p.unknown(e, "a source with a file", names)
			continue
		}
		path, _ := p.scalar(e)
		keys := sources[slices.IndexFunc(sources, func(s topology.SourceSpec) bool { return s.Name == e.name })].File
		for i := range keys {
			if keys[i].Name == "file" {
				keys[i].Text = p.beside(path)
			}
		}
	}
}
