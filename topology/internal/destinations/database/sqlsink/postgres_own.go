package sqlsink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/remote/postgres"
)

// This file has the user's SQL for PostgreSQL; see own.go.

// typeStates are the SQLSTATE codes for a parameter without a type, and for types that do not fit a
// function, an operator or a column.
var typeStates = []string{"42P18", "42883", "42725", "42804"}

// parameterTypesQuery describes the types whose OIDs are in the array $1. Each row has the type for
// casts, the name of the scalar type, and whether it is an array.
const parameterTypesQuery = `SELECT format_type(t.oid, -1), coalesce(e.typname, t.typname), e.oid IS NOT NULL
FROM unnest($1::oid[]) WITH ORDINALITY AS p(id, n) JOIN pg_type t ON t.oid = p.id
	LEFT JOIN pg_type e ON e.oid = t.typelem AND t.typcategory = 'A' ORDER BY n`

// pgParameterType returns the type of a field's parameter, or "" if its place in the statement decides.
// That serves a string, which may be a uuid or the label of an enum, and nested values. A number must
// keep its type: in :price / 2, the server would take it for an integer.
func pgParameterType(field *schema.Type) string {
	switch {
	case field.Verbatim:
		return "jsonb"
	case field.Kind == schema.String:
		return ""
	case field.Kind == schema.Int && field.Precision == Int32Digits:
		return "integer"
	}
	return pgTypes[field.Kind]
}

// describeStatement implements catalog. Each reference is a parameter of its own, so that a string can
// have different types in two places.
func (c *pgSession) describeStatement(ctx context.Context, t *table) error {
	n := 0
	t.own.sql = t.target.Statement.Text.Render(func(p sqltable.Piece) string {
		n++
		if as := pgParameterType(t.fieldType(p.Name)); as != "" {
			return fmt.Sprintf("CAST($%d AS %s)", n, as)
		}
		return fmt.Sprintf("$%d", n)
	})

	described, err := c.pg.Prepare(ctx, "", t.own.sql, nil)
	if slices.Contains(typeStates, sqlState(err)) {
		return fmt.Errorf("%w; to give a value another type, write CAST(:NAME AS TYPE)", err)
	}
	if err != nil {
		return err
	}
	ids := strings.Join(strings.Fields(strings.Trim(fmt.Sprint(described.ParamOIDs), "[]")), ",")
	rows, err := c.query(ctx, parameterTypesQuery, "{"+ids+"}")
	if err != nil {
		return err
	}
	if len(rows) != len(t.columns) {
		return fmt.Errorf("the server finds %d parameters in it, expected %d", len(rows), len(t.columns))
	}

	for i, r := range rows {
		p, scalar, isArray := &t.columns[i], r[1], r[2] == "t"
		if isArray && t.fieldType(p.name).Kind == schema.String { // the server parses the text of an array
			scalar, isArray = "text", false
		}
		p.columnType = scalarType(scalar, -1)
		p.declared, p.cast, p.array = r[0], r[0], isArray
	}
	return nil
}

// runStatement runs the sink's statement for each change, and discards the rows that it returns. A time
// without a zone is in UTC, as for any other sink.
func (c *pgSession) runStatement(ctx context.Context, t *table, changes []change) error {
	if err := c.exec(ctx, "SET LOCAL TimeZone = 'UTC'"); err != nil {
		return err
	}

	s := statement{columns: t.own.parameters, one: t.own.sql}
	for part := range slices.Chunk(changes, maxQueued) {
		var queue pgconn.Batch
		for i := range part {
			if sql, params := c.bind(s, part[i:i+1]); i == 0 {
				queue.ExecParams(sql, params, nil, nil, nil)
			} else {
				queue.ExecPrepared("", params, nil, nil) // "" is the statement that was parsed last
			}
		}
		if err := c.pg.ExecBatch(ctx, &queue).Close(); err != nil {
			return err
		}
	}
	return nil
}

// pgUpdate returns the end of an INSERT that applies Spec.Update.
func pgUpdate(t *table) string {
	columns, values, condition := t.bindUpdate(postgres.Quote, func(column string, isStored bool) string {
		if isStored {
			return "target." + column
		}
		return "excluded." + column
	})
	for i := range columns {
		columns[i] += " = " + values[i]
	}

	clause := fmt.Sprintf(" ON CONFLICT (%s) DO UPDATE SET %s", t.names(t.key), strings.Join(columns, ", "))
	if condition != "" {
		clause += " WHERE " + condition
	}
	return clause
}
