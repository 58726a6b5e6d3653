package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/lower"
	"github.com/weirstream/weir/sql/sqlcolumns"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// scriptSchemas finds the columns of a CREATE TABLE that lists none, in the table's schema.
// The table must name a schema file or a version number in the registry, so that every instance and
// every restart compiles the same job.
type scriptSchemas struct {
	// name is the path of the pipeline file.
	name string
	// file is the top-level mapping of that file, or nil if the file is the script itself.
	file *yaml.Node
	text syntax.Source
}

// columns implements catalog.Catalog.Columns.
func (s scriptSchemas) columns(t *tabledef.Table) ([]syntax.ColumnDef, error) {
	if connector.SchemaFormat(t.Format) == "" {
		return nil, errors.New("a job infers no columns from records; list them, as SHOW CREATE TABLE in weir sql does")
	}
	topic, err := envref.Expand(t.Topic)
	if err != nil {
		return nil, fmt.Errorf("'topic': %w", err)
	}
	ctx := context.Background() // schema_registry.timeout limits each request
	o := sqlcolumns.Options(topic, t, filepath.Dir(s.name))
	if o.IsLocal() {
		return sqlcolumns.OfFile(ctx, o)
	}
	if _, err := strconv.Atoi(o.Version); err != nil {
		return nil, errors.New("the columns of a job must not change with the registry; " +
			"add 'weir.schema.version' with a number, add 'weir.schema.file', or list the columns")
	}
	client, err := s.registry(t.Format)
	if err != nil {
		return nil, err
	}
	catalog := serde.NewCatalog(client, nil)
	defer catalog.Close()
	reader, err := catalog.Reader(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("the columns cannot be read: %w", err)
	}
	return sqlcolumns.OfFormat(o.Format, reader.Type()), nil
}

// registry returns a client of the schema registry. It is needed while the script is lowered,
// before the Config exists. So it builds a temporary Config from schema_registry, and from kafka
// for an inherited login, as the script, the file and the environment set them. It reports only the
// errors of schema_registry.
// format begins the name of the option that an error asks for.
func (s scriptSchemas) registry(format string) (*registry.Client, error) {
	d := newDocument(s.name)
	d.root = &yaml.Node{Kind: yaml.MappingNode}
	c := &Config{origins: map[string]Origin{}, doc: d}
	l := newLayers(d, nil, c.keys())
	for _, root := range []*yaml.Node{lower.Settings(s.text), cmp.Or(s.file, d.root)} {
		for _, e := range d.section(root, "") {
			if e.name == registrySection || e.name == "kafka" {
				l.fileEntry(e, "")
			}
		}
		if l.foreign != nil {
			l.properties(l.foreign)
			l.foreign = nil
		}
	}
	l.apply(c)
	c.shareTokens()
	c.validate(l)
	if faults := registryFaults(d.faults); len(faults) > 0 {
		return nil, fmt.Errorf("%s: %s", faults[0].Key, faults[0].Message)
	}
	if len(c.SchemaRegistry.URL) == 0 {
		return nil, fmt.Errorf("the columns come from the schema registry; add '%s.url'", format)
	}
	return c.SchemaRegistry.Client()
}
