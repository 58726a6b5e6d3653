package catalog

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/remote/iceberg/metadata"
)

// Create makes the table, and its namespace if that is missing. It must follow a Load. After
// ErrConflict, only a Load tells whether the table exists, because some catalogs also refuse a
// table with that status.
func (c *Client) Create(ctx context.Context, table metadata.Creation) error {
	// A user may have the right to create tables, but not namespaces. So the table is tried first.
	if err := c.createTable(ctx, table); !errors.Is(err, ErrNotFound) {
		return err
	}
	// The same holds for the namespace's ancestors, so only the last level counts.
	var refusal error
	for i := range c.target.Namespace {
		body := map[string]any{"namespace": c.target.Namespace[:i+1], "properties": map[string]string{}}
		refusal = c.call(ctx, request{action: "create the namespace", path: c.root() + "/namespaces", body: body}, nil)
	}
	if refusal != nil && !errors.Is(refusal, ErrConflict) {
		return refusal
	}
	err := c.createTable(ctx, table)
	if refusal != nil && errors.Is(err, ErrNotFound) {
		return refusal
	}
	return err
}

// createTable lets the catalog choose the location. Glue does not, and S3 Tables takes none from
// its client. So only after a refusal is the table put below the location of its namespace.
func (c *Client) createTable(ctx context.Context, table metadata.Creation) error {
	r := request{action: "create the table", path: c.namespacePath() + "/tables", body: &table}
	refusal := c.call(ctx, r, nil)
	if !errors.Is(refusal, errBadRequest) || table.Location != "" {
		return refusal
	}

	var namespace struct{ Properties struct{ Location string } }
	err := c.call(ctx, request{action: "describe the namespace", path: c.namespacePath()}, &namespace)
	if errors.Is(err, ErrNotFound) {
		return err
	}
	if namespace.Properties.Location == "" {
		return fmt.Errorf("%w; if the catalog needs a location, give the database one, or set the table's option location",
			refusal)
	}
	table.Location = strings.TrimRight(namespace.Properties.Location, "/") + "/" + table.Name
	return c.call(ctx, r, nil)
}
