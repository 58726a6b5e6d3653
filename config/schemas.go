package config

import (
	"context"
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/topology/verb"
)

// This file loads the schemas of records, from files and schema registries. For the JSON Schema of
// the pipeline file, see schema.go.

// LoadSchemas loads the schemas of sources and sinks, and compiles the pipeline again with their
// types. It replaces Graph and Warnings. A mistake in the pipeline is an *InvalidError; see also
// RegistryUnavailable.
//
// Load does not load these schemas: it asks the registry only for the columns of SQL tables that
// list none. A pipeline with schemas therefore needs LoadSchemas and RegisterSchemas before it can
// run, and CloseSchemas afterwards. The three do nothing for other pipelines.
func (c *Config) LoadSchemas(ctx context.Context, logger *slog.Logger) error {
	if !c.Graph.UsesSchemas() {
		return nil
	}
	if c.catalog == nil {
		client, err := c.SchemaRegistry.Client()
		if err != nil {
			return err
		}
		catalog := serde.NewCatalog(client, logger)
		if err := c.addClusterRegistries(catalog); err != nil {
			catalog.Close()
			return err
		}
		c.catalog = catalog
	}
	graph, faults, err := c.doc.verbs.CompileWithSchemas(ctx, c.Spec, c.catalog)
	if err != nil {
		return err
	}
	c.doc.report(faults)
	if len(faults) > 0 {
		return invalid(c.doc.faults)
	}
	c.Graph = graph
	c.Warnings = c.doc.warnings(c)
	return nil
}

// RegisterSchemas registers the schemas of the sinks. Its errors are those of LoadSchemas.
func (c *Config) RegisterSchemas(ctx context.Context) error {
	faults, err := c.Graph.RegisterSchemas(ctx)
	c.doc.report(faults)
	if len(faults) > 0 {
		return invalid(c.doc.faults)
	}
	return err
}

// CloseSchemas ends the lookups of schemas that a job has started.
func (c *Config) CloseSchemas() {
	if c.catalog != nil {
		c.catalog.Close()
	}
}

// RegistryUnavailable reports whether an error of LoadSchemas or RegisterSchemas is temporary, so
// that the call is worth repeating.
func RegistryUnavailable(err error) bool { return registry.Unavailable(err) }

// schemaKeys returns those keys of a source or a sink that are listed in keys. If such a key is
// a section with a relative path under "file", as schema may be, it resolves that path against the
// directory of the pipeline file.
func (d *document) schemaKeys(it verb.Arg, keys []property) (given []verb.Arg) {
	for _, a := range it.Items {
		i := slices.IndexFunc(keys, func(p property) bool { return p.Name == a.Name })
		if i < 0 {
			continue
		}
		for j, item := range a.Items {
			if keys[i].Form == verb.Section && item.Name == "file" && item.Text != "" && !filepath.IsAbs(item.Text) {
				a.Items[j].Text = filepath.Join(filepath.Dir(d.name), item.Text)
			}
		}
		given = append(given, a)
	}
	return given
}
