package pipelinetest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/app/trialschema"
)

// schemaFiles holds the schema files that take the place of the registry, by the name of a source
// or a sink; see trialschema.Options.Files.
type schemaFiles = map[string][]string

// beside returns the path of a file that the test file names. A relative name starts at the
// directory of the test file.
func (p *parser) beside(name string) string {
	name = filepath.FromSlash(name)
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(filepath.Dir(p.path), name)
}

// parseSchemas reads the "schemas" section of the test file, which has a path or a list of paths
// for each name of a source or a sink. It also returns the line of each name.
func (p *parser) parseSchemas(schemas entry) (files schemaFiles, lines map[string]int) {
	if !schemas.given() {
		return nil, nil
	}
	files, lines = schemaFiles{}, map[string]int{}
	for _, e := range p.entries(schemas.value, schemas.name) {
		paths := []*yaml.Node{e.value}
		if list := resolve(e.value); list.Kind == yaml.SequenceNode && len(list.Content) > 0 {
			paths = list.Content
		}
		for _, e.value = range paths {
			path, _ := p.scalar(e)
			files[e.name], lines[e.name] = append(files[e.name], p.beside(path)), e.key.Line
		}
	}
	return files, lines
}

// loadPipeline loads the pipeline that e names, or pipeline.yaml by default. files and lines are
// the results of parseSchemas. A wrong schema file and a missing pipeline are mistakes in the test
// file, so they are reported with their line there.
func (p *parser) loadPipeline(e entry, files schemaFiles, lines map[string]int, load loader) (err error) {
	name, line := "pipeline.yaml", 1
	if text, ok := p.scalar(e); ok {
		name, line = text, e.key.Line
	}
	name = p.beside(name)
	p.setup.file, p.setup.schemas = name, files
	if p.pipeline, err = load(p.setup); err == nil {
		return nil
	}
	if mistake, ok := errors.AsType[*trialschema.FileError](err); ok {
		p.fault(lines[mistake.Name], "schemas: %v", mistake)
		return p.err()
	}
	if _, missing := os.Stat(name); errors.Is(missing, fs.ErrNotExist) {
		p.fault(line, "the pipeline %s does not exist; set the key pipeline to its path, relative to this file", name)
		return p.err()
	}
	return err
}
