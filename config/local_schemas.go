package config

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/topology/verb"
)

// A trial run on this machine uses a copy of the pipeline without its deployment settings; see
// local.go. This file handles the schemas of that copy: the registry that the original names, and
// the paths of schema files, which must work from another directory.

const registrySection = "schema_registry"

// registryFaults returns the faults in the section schema_registry.
func registryFaults(faults []Fault) []Fault {
	return slices.DeleteFunc(slices.Clone(faults), func(f Fault) bool {
		return !strings.HasPrefix(f.Key, registrySection+".")
	})
}

// HasRegistry reports whether the file or the environment configures a schema registry, even if
// this machine lacks some of its settings.
func (l *Local) HasRegistry() bool { return len(l.registry.URL) > 0 || len(l.registryFaults) > 0 }

// Registry returns a client of the configured schema registry, or nil if there is none. Settings
// that this machine lacks are an *InvalidError.
func (l *Local) Registry() (*registry.Client, error) {
	if len(l.registryFaults) > 0 {
		return nil, invalid(slices.Clone(l.registryFaults))
	}
	return l.registry.Client()
}

// UseRegistry makes Config and Env use the schema registry at url.
func (l *Local) UseRegistry(url string) {
	l.Config.SchemaRegistry.URL = []string{url}
	l.Env = append(l.Env, (&Key{Path: registrySection + ".url"}).Environment()+"="+url)
}

// Fault returns an error with the position of the key at path, or of its nearest parent.
func (l *Local) Fault(path, message string) Fault { return l.doc.locate(located(path, message)) }

// anchorSchemaFiles makes the paths of schema and table files absolute, for a copy of the pipeline.
func (l *Local) anchorSchemaFiles() error {
	owners := map[string][]verb.Arg{}
	for _, s := range l.Config.Spec.Sources {
		owners["sources."+s.Name] = s.Decoding
	}
	for _, s := range l.Config.Spec.Sinks {
		owners["sinks."+s.Name] = s.Encoding
	}
	for owner, keys := range owners {
		for _, section := range []string{"schema", "key_schema"} {
			file, at := verb.Arg{Items: keys}.Get(section).Get("file").Text, owner+"."+section+".file"
			if err := l.anchor(at, file); err != nil {
				return err
			}
		}
	}
	for _, f := range l.Config.Graph.Files() {
		if err := l.anchor("sources."+f.Name+".file", f.Path); err != nil {
			return err
		}
	}
	return nil
}

// anchor sets a key of the pipeline to the absolute path of file. The parameter at names the key,
// as in sources.orders.file. anchor does nothing if file is empty. The value is escaped, so that a
// ${ in a directory name is not taken for a variable.
func (l *Local) anchor(at, file string) error {
	if file == "" {
		return nil
	}
	path, err := filepath.Abs(file)
	if err != nil {
		return fmt.Errorf("%s: %w", at, err)
	}
	n := l.doc.nodes[at]
	n.Value, n.Tag, n.Style = envref.Escape(path), "!!str", yaml.DoubleQuotedStyle
	return nil
}
