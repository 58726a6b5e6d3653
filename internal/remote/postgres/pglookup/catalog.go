package pglookup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/internal/remote/postgres/pgdial"
	"github.com/weirstream/weir/internal/report/nearest"
)

// catalogQuery lists the columns of a table or a view. It follows domains to their base types. It
// omits lengths such as the 10 in varchar(10), because keys are cast to these types, and a cast
// with a length would truncate a longer key.
const catalogQuery = `WITH RECURSIVE step(relation, name, type, rules) AS (
	SELECT attrelid, attname, atttypid, attcollation FROM pg_attribute
	WHERE attrelid = coalesce(to_regclass($1), to_regclass($2)) AND attnum > 0 AND NOT attisdropped
	UNION ALL
	SELECT relation, name, typbasetype, rules FROM step JOIN pg_type t ON t.oid = type WHERE typtype = 'd'
)
SELECT nspname, relname, relkind IN ('v', 'f'), name, format_type(type, -1), type, l.oid,
	to_json(l) ->> 'collisdeterministic'
FROM step JOIN pg_type t ON t.oid = type JOIN pg_class c ON c.oid = relation
	JOIN pg_namespace n ON n.oid = relnamespace LEFT JOIN pg_collation l ON l.oid = rules AND collname <> 'default'
WHERE typtype <> 'd'`

// catalog describes a table.
type catalog struct {
	table sqltable.Name
	// computed is true for a view and a foreign table.
	computed bool
	columns  map[string]column
}

// column describes a column. The server has quoted the name of its type.
type column struct {
	name, typeName, typeOID string
	// collation is "" for the default.
	collation string
	// nondeterministic is true if strings with different bytes can be equal under the collation,
	// for example because it ignores case.
	nondeterministic bool
}

// readCatalog describes the table with exactly that name, or else with that name in lower case.
//
// A row of catalogQuery has the schema (0) and the name (1) of the table, and whether it is
// computed (2). Then come a column's name (3), the name (4) and the OID (5) of its type, the OID of
// its collation (6), and whether that collation is deterministic (7).
func readCatalog(ctx context.Context, pg *pgconn.PgConn, table sqltable.Name) (*catalog, error) {
	rows, err := pgdial.Query(ctx, pg, catalogQuery, table, table.Folded())
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 {
		return nil, dblookup.ErrNoTable
	}

	c := &catalog{
		table: sqltable.Name{Schema: rows[0][0], Table: rows[0][1]}, computed: rows[0][2] == "t",
		columns: map[string]column{},
	}
	for _, r := range rows {
		c.columns[r[3]] = column{
			name: r[3], typeName: r[4], typeOID: r[5], collation: r[6], nondeterministic: r[7] == "false",
		}
	}
	return c, nil
}

// column looks a column up by its exact name, and then by that name in lower case.
func (c *catalog) column(name string) (column, error) {
	if found := cmp.Or(c.columns[name], c.columns[postgres.Fold(name)]); found.name != "" {
		return found, nil
	}

	names := slices.Sorted(maps.Keys(c.columns))
	return column{}, fmt.Errorf("the column %s does not exist%s", postgres.Quote(name),
		pgdial.Shorten(nearest.Hint(name, names)+" (the table has "+strings.Join(names, ", ")+")"))
}

func (c column) sql() string { return "t." + postgres.Quote(c.name) }

// readable returns the SQL that selects the column. It converts the types for which PostgreSQL's
// JSON is not what Weir expects: bytes become base64 without line breaks, money becomes a number,
// and JSON that is declared as a string becomes text.
func (c column) readable(declared schema.Kind) string {
	switch {
	case c.typeName == "bytea":
		return "translate(encode(" + c.sql() + ", 'base64'), chr(10), '')"
	case c.typeName == "money":
		return c.sql() + "::numeric"
	case declared == schema.String && (c.typeName == "json" || c.typeName == "jsonb"):
		return c.sql() + "::text"
	}
	return c.sql()
}

var (
	integerTypes = []string{"smallint", "integer", "bigint"}
	exactTypes   = slices.Concat(integerTypes, []string{"numeric"})

	// columnTypes lists, for each declared kind, the PostgreSQL types whose values keep their form
	// when Weir reads them as that kind; see holds.
	columnTypes = map[schema.Kind][]string{
		schema.Bool: {"boolean"}, schema.Int: exactTypes, schema.Decimal: exactTypes,
		schema.Float: slices.Concat(exactTypes, []string{"real", "double precision"}),
		schema.Date:  {"date"}, schema.Timestamp: {"date", "timestamp without time zone", "timestamp with time zone"},
		schema.Time: {"time without time zone"}, schema.Bytes: {"bytea"},
	}

	// parameterTypes maps a declared kind to a PostgreSQL type that can hold all its values. Keys of
	// that kind are sent as that type. Keys of other kinds are sent as the type of their column.
	parameterTypes = map[schema.Kind]string{
		schema.Bool: "boolean", schema.Int: "bigint", schema.Decimal: "numeric", schema.Date: "date",
		schema.Timestamp: "timestamptz", schema.Time: "time", schema.Bytes: "bytea",
	}

	// uncutTypes maps each type that would silently truncate a long key to the type to send instead.
	uncutTypes = map[string]string{`"char"`: "text", "name": "text"}
)

// holds reports whether a condition on the column, which Weir reads as the declared kind, can be
// tested on the stored values. That fails where the reading changes the form of a value. For
// example, Weir sees a bytea that is declared as a string in base64, and an array in JSON.
func (c column) holds(declared schema.Kind) bool {
	if declared == schema.String {
		return c.typeName != "bytea" && c.typeName != "money" && !strings.HasSuffix(c.typeName, "[]")
	}
	return slices.Contains(columnTypes[declared], c.typeName)
}

// keyType returns the SQL type in which to send a key part of this kind that is compared with c.
func (c column) keyType(kind schema.Kind) string {
	if kind == schema.Decimal && slices.Contains(integerTypes, c.typeName) {
		return "bigint" // a comparison with numeric could not use the index
	}
	return cmp.Or(parameterTypes[kind], uncutTypes[c.typeName], c.typeName)
}

// operandType returns the SQL type for a constant or an argument that a condition compares with c.
// c is the zero column if the condition has no column to take the type from. A float that is
// compared with a real column is sent as real, because 0.1 as a real does not equal 0.1 as a double.
func (c column) operandType(kind schema.Kind) string {
	if kind == schema.Float && c.typeName != "real" {
		return "double precision"
	}
	return cmp.Or(parameterTypes[kind], c.keyType(kind), "text")
}
