// Package pglookup reads the rows of a PostgreSQL table that have given keys. Scan reads all rows.
//
// One statement serves a whole batch. Each part of the key is one array parameter, and each row comes
// back with the position of its key. PostgreSQL therefore decides which values are equal. A connection
// keeps no prepared statement and no open transaction, so it also works through a pooler.
//
// A declared kind is the type that the pipeline gives a column, which may differ from its type on
// the server. Besides the key, a lookup may have conditions, which the server checks if it can. A
// condition may use values of the stream record for which the lookup is made, called arguments. A
// dblookup.Key holds the parts of the key first, and then the arguments.
package pglookup

import (
	"context"

	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/remote/postgres"
)

// Database implements dblookup.Database.
type Database struct{ URL postgres.URL }

// Label implements dblookup.Database.
func (Database) Label() string { return "PostgreSQL" }

// CheckColumn implements dblookup.Database.
func (Database) CheckColumn(name string) error { return postgres.CheckIdentifier(name) }

// Supports implements dblookup.Database.
func (Database) Supports(operator string) bool { return operators[operator] != "" }

// Describe implements dblookup.Database.
func (Database) Describe(err error) error { return describe(err) }

// Connect implements dblookup.Database.
func (d Database) Connect(ctx context.Context, o *dblookup.Options) (dblookup.Conn, error) {
	pg, err := d.dial(ctx, o)
	if err != nil {
		return nil, err
	}
	return &conn{pg: pg, options: o}, nil
}
