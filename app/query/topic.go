package query

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/app/scaffold"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/sqlcolumns"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// Cluster is where topics and their schemas are read. A query changes neither.
type Cluster struct {
	Client *scan.Client
	// Schemas is nil without a registry.
	Schemas *serde.Catalog
	// Registry has the URLs of that registry.
	Registry []string
	// Tail returns the command that shows a record. It may be nil.
	Tail func(topic string, partition int32, offset int64) string
}

// Topics returns the sorted names of the topics, without Kafka's own. c may be nil.
func (c *Cluster) Topics(ctx context.Context) ([]string, error) {
	if c == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	names, err := c.Client.Cluster.TopicNames(ctx)
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, "__") }), err
}

// topic is a topic at the start of a query.
type topic struct {
	*scan.Topic
	cluster *Cluster
	// dir is the directory against which relative paths of schema files are resolved.
	dir string
	// inspected is true once inspect has set schema and columns. schema is nil for plain JSON.
	inspected bool
	schema    *serde.Reader
	columns   []syntax.ColumnDef
	// table is nil until tableOf has sampled the topic.
	table *topicTable
}

// mistake is an error that the script or the command line must fix. It is reported at its place in
// the script. Any other error of an input counts as a failure to read it; see inputs.note.
type mistake struct{ error }

var errNoRegistry = mistake{errors.New("reading this format needs the registry; give --schema-registry")}

// topic returns the named topic with its current partitions and offsets. An unknown name is a
// mistake.
func (c *Cluster) topic(ctx context.Context, name string) (*topic, error) {
	names, err := c.Topics(ctx)
	if err != nil {
		return nil, err
	}
	if !slices.Contains(names, name) {
		return nil, mistake{fmt.Errorf("topic %s %w%s", name, scan.ErrNoTopic, nearest.Hint(name, names))}
	}
	if err := c.refresh(ctx, name); err != nil {
		return nil, err
	}
	described, err := c.Client.Describe(ctx, name)
	return &topic{Topic: described, cluster: c}, err
}

// refresh replaces the cached metadata of a topic.
func (c *Cluster) refresh(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	return c.Client.Cluster.Look(ctx, name)
}

// inspect finds the schema and the columns from the last records.
func (t *topic) inspect(ctx context.Context) error {
	if t.inspected {
		return nil
	}
	records, err := scaffold.Sample(ctx, t.cluster.Client, t.Name)
	if err != nil {
		return err
	}
	t.schema, err = scaffold.ValueSchema(ctx, t.cluster.Schemas, t.Name, records)
	if registry.Unavailable(err) {
		return err
	} else if err != nil {
		return mistake{err}
	}
	t.inspected = true
	if t.schema != nil {
		t.columns = sqlcolumns.Of(t.schema.Type())
		return nil
	}
	var s sample
	for _, r := range records {
		s.add(r.Value, false)
	}
	t.columns = s.result()
	return nil
}

// schemaFor returns the schema with which a table reads the topic, or nil for other formats.
func (t *topic) schemaFor(ctx context.Context, table *tabledef.Table) (*serde.Reader, error) {
	switch {
	// If the table names no format, inspect detects it from the last records of the topic.
	case table.Format == "":
		err := t.inspect(ctx)
		return t.schema, err
	case connector.SchemaFormat(table.Format) == "" && !table.AvroEvents:
		return nil, nil
	}
	return t.loadSchema(ctx, sqlcolumns.Options(t.Name, table, t.dir))
}

// loadSchema returns the reader of the keys or the values that o describes.
func (t *topic) loadSchema(ctx context.Context, o serde.Options) (*serde.Reader, error) {
	catalog := t.cluster.Schemas
	switch {
	// Records without schema IDs need no registry, only the schema that the table names.
	case catalog == nil && serde.LacksID(o.Framing):
		catalog = serde.NewCatalog(nil, nil) // it starts no lookups, so it needs no Close
	case catalog == nil:
		return nil, errNoRegistry
	}
	r, err := catalog.Reader(ctx, o)
	if errors.As(err, new(*serde.OptionError)) {
		err = mistake{err}
	}
	return r, err
}

// tailCommand returns RecordError.Tail for a record of t.
func (t *topic) tailCommand(partition int32, offset int64) string {
	if t.cluster.Tail == nil {
		return ""
	}
	return t.cluster.Tail(t.Name, partition, offset)
}
