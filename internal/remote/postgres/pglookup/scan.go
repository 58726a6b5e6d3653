package pglookup

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/internal/remote/postgres/pgdial"
)

// Scan implements dblookup.Database.
func (d Database) Scan(ctx context.Context, o *dblookup.Options, visit func(object []byte) error) error {
	pg, err := d.dial(ctx, o)
	if err != nil {
		return err
	}
	defer pgdial.Close(pg)

	columns, err := readCatalog(ctx, pg, o.Name)
	if err != nil {
		return err
	}
	sql, err := columns.scanStatement(o)
	if err != nil {
		return err
	}

	result := pg.ExecParams(ctx, sql, nil, nil, nil, nil)
	for result.NextRow() {
		if err := visit(bytes.Clone(result.Values()[0])); err != nil {
			return err
		}
	}
	_, err = result.Close()
	return err
}

// scanStatement returns a query with one column, which has each row as a JSON object.
func (c *catalog) scanStatement(o *dblookup.Options) (string, error) {
	var selected []string
	for _, f := range o.Columns {
		read, err := c.column(f.Name)
		if err != nil {
			return "", err
		}
		selected = append(selected, read.readable(f.Type.Kind)+" AS "+postgres.Quote(f.Name))
	}
	return fmt.Sprintf("SELECT row_to_json(r.*) FROM (SELECT %s FROM %s AS t) AS r",
		strings.Join(selected, ", "), c.table), nil
}
