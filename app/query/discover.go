package query

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/internal/remote/fill"
	"github.com/weirstream/weir/sql/check/catalog"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/sqlcolumns"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// inputs finds the files, the views and the topics behind the tables of one run.
type inputs struct {
	*Options
	// topics has each topic as the run first saw it, so that all passes end at the same offsets.
	topics map[string]*topic
	views  jobViews
	// failure is the first error, while the script is checked, that the user cannot fix in the
	// script or the command line, such as an unreachable broker. Errors that the user can fix there
	// have the type mistake.
	failure error
	// inserted has the rows that the script inserts into each table in memory, by the table's
	// position in the script. An entry is nil while its rows are being computed; see runInserts.
	inserted map[syntax.Pos]*Input
	// started is the time of the first row of each datagen table.
	started time.Time
	// asText reports whether a sampled column of times or nested values is read as STRING instead;
	// see text_columns.go.
	asText func(syntax.ColumnDef) bool
	// parsed lists the sampled columns of times and nested values, which are those that asText
	// decides on.
	parsed []syntax.ColumnDef
}

// catalog returns the callbacks through which the checker finds tables and columns. With brokers or
// a job, a script may read a topic or a view that it does not declare.
func (in *inputs) catalog(ctx context.Context) *catalog.Catalog {
	c := &catalog.Catalog{Files: slices.Sorted(maps.Keys(in.Files)), InMemory: in.Cluster == nil, RenamesTopics: true}
	c.Columns = func(t *tabledef.Table) ([]syntax.ColumnDef, error) {
		columns, err := in.columns(ctx, t)
		return columns, in.note(err)
	}
	if in.Cluster != nil || in.Job != nil {
		c.Topic = func(name string) error { return in.note(in.findUndeclared(ctx, name)) }
		c.TableOf = func(name string) (*syntax.CreateTable, []string) {
			if in.views[name] != nil {
				return nil, nil
			}
			return in.tableOf(ctx, in.topics[name])
		}
	}
	return c
}

// findUndeclared returns nil if a view of the job or a topic has the given name.
func (in *inputs) findUndeclared(ctx context.Context, name string) error {
	if in.views[name] != nil {
		return nil
	}
	if in.Cluster == nil {
		return in.views.unknown(name)
	}
	_, err := in.topic(ctx, name)
	return err
}

// fileOf returns the input of a table that is read like a file, or nil.
func (in *inputs) fileOf(ctx context.Context, t *tabledef.Table) (*Input, error) {
	file, view := cmp.Or(in.Files[t.File], in.inserted[t.Pos]), in.views[t.File]
	// A file takes precedence over a view of the same name. A datagen table has its own name in
	// t.File, and must not read a view that happens to have that name.
	if file != nil || view == nil || t.Generator != nil {
		return file, nil
	}
	return view.input(ctx)
}

// note returns err, and keeps it in in.failure if it is the first error that does not have the type
// mistake.
func (in *inputs) note(err error) error {
	if in.failure == nil && !errors.As(err, new(mistake)) {
		in.failure = err
	}
	return err
}

// topic returns the named topic as the run first saw it. After a failure it does not ask the
// brokers again.
func (in *inputs) topic(ctx context.Context, name string) (t *topic, err error) {
	t = in.topics[name]
	if t != nil || in.failure != nil {
		return t, in.failure
	}
	if t, err = in.Cluster.topic(ctx, name); err == nil {
		in.topics[name], t.dir = t, in.dir()
	}
	return t, err
}

// dir returns the directory of the script.
func (in *inputs) dir() string { return filepath.Dir(in.Parts[0].Name) }

// topicOf returns the topic of a table that has no file. If t.File is set nevertheless, it names a
// topic that is read like a file.
func (in *inputs) topicOf(ctx context.Context, t *tabledef.Table) (*topic, error) {
	switch {
	case t.File != "":
		return in.topic(ctx, t.File)
	case in.Cluster == nil || t.Format == "":
		return nil, mistake{
			fmt.Errorf("%s has no input; give --input %[1]s=FILE, or --brokers for a table with a 'topic'", t.Name),
		}
	case t.Topic == "":
		return nil, mistake{errors.New("--brokers with 'topic-pattern' is not supported; run a job")}
	}
	name, err := envref.Expand(t.Topic)
	if err != nil {
		return nil, mistake{fmt.Errorf("'topic': %w", err)}
	}
	return in.topic(ctx, name)
}

// columns returns the columns of a table that lists none. It takes them from the first of these
// that applies: a schema that the table's options give as a file or as text, a sample of the
// table's file, a view of the job, the topic's schema in the registry, and a sample of the topic.
func (in *inputs) columns(ctx context.Context, table *tabledef.Table) ([]syntax.ColumnDef, error) {
	if o := sqlcolumns.Options("", table, in.dir()); o.IsLocal() {
		columns, err := sqlcolumns.OfFile(ctx, o)
		if err != nil {
			return nil, mistake{err}
		}
		return columns, nil
	}
	if file := in.Files[table.File]; file != nil {
		columns, err := file.columns(ctx, in.Final)
		return in.sampled(columns, table.TimeColumn()), err
	}
	if view := in.views[table.File]; view != nil {
		return in.viewColumns(ctx, view, table)
	}
	t, err := in.topicOf(ctx, table)
	if err != nil {
		return nil, err
	}
	if values, err := t.schemaFor(ctx, table); err != nil {
		return nil, err
	} else if values != nil {
		return sqlcolumns.OfFormat(connector.SchemaFormat(table.Format), values.Type()), nil
	}
	err = t.inspect(ctx)
	if err == nil && t.columns == nil {
		err = mistake{fmt.Errorf("topic %s has no JSON objects to take the columns from; list them in CREATE TABLE", t.Name)}
	}
	if t.schema != nil {
		return t.columns, err
	}
	return in.sampled(t.columns, table.TimeColumn()), err
}

// viewColumns samples the rows only if the job does not know all types, as in a YAML pipeline.
func (in *inputs) viewColumns(ctx context.Context, view *jobView, table *tabledef.Table) ([]syntax.ColumnDef, error) {
	if columns := view.declaredColumns(); columns != nil {
		return columns, nil
	}
	rows, err := view.input(ctx)
	if err != nil {
		return nil, err
	}
	columns, err := rows.columns(ctx, true)
	return view.completed(in.sampled(columns, table.TimeColumn())), err
}

// open returns the reader of a source, and notes in f whether its records arrive over time. rows is
// set if the source has a fill section: a job would write those rows to the source's topic (package
// fill), and a query reads them directly. table is nil for the single row of a query without FROM.
func (in *inputs) open(ctx context.Context, rows *fill.Input, table *tabledef.Table, f *feed) (reader, error) {
	if rows != nil {
		return newFileReader(&Input{name: rows.String(), warn: in.Warn, filled: rows.Read(ctx)}, nil)
	}
	file, err := in.fileOf(ctx, table)
	if err != nil {
		return nil, err
	}
	if file != nil {
		// Final asks for only the rows that remain at the end. Without it, the rows of a stream are
		// shown as they arrive.
		f.live = f.live || file.pipe != nil && !in.Final
		r, err := newFileReader(file, fileColumns(table))
		r.keyed = table.LineKey != nil
		if table.Inferred {
			r.notation = file.inferredNotation()
		}
		return r, err
	}
	if table.Generator != nil {
		return in.generate(table, f), nil
	}
	t, err := in.topicOf(ctx, table)
	if err != nil {
		return nil, err
	}
	if !in.Final && table.Until == "" {
		f.live, f.endless = true, true
	}
	return newTopicReader(ctx, t, table, !in.Final)
}
