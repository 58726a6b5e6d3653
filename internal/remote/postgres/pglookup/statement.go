package pglookup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/postgres"
	"github.com/weirstream/weir/internal/remote/postgres/pgdial"
	"github.com/weirstream/weir/internal/report/nearest"
)

// catalogQuery lists the columns of a table or a view. It follows domains to their base types, and
// omits lengths, so that no cast can cut a key.
const catalogQuery = `WITH RECURSIVE step(relation, name, type) AS (
	SELECT attrelid, attname, atttypid FROM pg_attribute
	WHERE attrelid = coalesce(to_regclass($1), to_regclass($2)) AND attnum > 0 AND NOT attisdropped
	UNION ALL
	SELECT relation, name, typbasetype FROM step JOIN pg_type t ON t.oid = type WHERE typtype = 'd'
)
SELECT nspname, relname, name, format_type(type, -1)
FROM step JOIN pg_type t ON t.oid = type JOIN pg_class c ON c.oid = relation
	JOIN pg_namespace n ON n.oid = relnamespace
WHERE typtype <> 'd' ORDER BY name`

// catalog describes a table. The server has quoted the names of the types.
type catalog struct {
	table        postgres.Name
	names, types []string
}

func readCatalog(ctx context.Context, pg *pgconn.PgConn, table postgres.Name) (*catalog, error) {
	rows, err := pgdial.Query(ctx, pg, catalogQuery, table, table.Folded())
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 {
		return nil, errors.New("the table does not exist; create it, or correct its name, its schema or the database")
	}

	c := &catalog{table: postgres.Name{Schema: rows[0][0], Table: rows[0][1]}}
	for _, r := range rows {
		c.names = append(c.names, r[2])
		c.types = append(c.types, r[3])
	}
	return c, nil
}

// column returns the SQL and the type of the column with exactly that name, or else in lower case.
func (c *catalog) column(name string) (sql, typeName string, err error) {
	for _, spelling := range []string{name, postgres.Fold(name)} {
		if i := slices.Index(c.names, spelling); i >= 0 {
			return "t." + postgres.Quote(spelling), c.types[i], nil
		}
	}
	return "", "", fmt.Errorf("the column %s does not exist%s", postgres.Quote(name),
		pgdial.Shorten(nearest.Hint(name, c.names)+" (the table has "+strings.Join(c.names, ", ")+")"))
}

// parameterTypes hold every value of a kind unchanged. Other keys are read as the column's type.
var parameterTypes = map[schema.Kind]string{
	schema.Bool: "boolean", schema.Int: "bigint", schema.Decimal: "numeric", schema.Date: "date",
	schema.Timestamp: "timestamptz", schema.Time: "time", schema.Bytes: "bytea",
}

// uncutTypes replace the types that silently cut a long text.
var uncutTypes = map[string]string{`"char"`: "text", "name": "text"}

// statement is the SQL of a lookup.
type statement struct {
	// find returns the position of a key, from 1, and the columns. parse only reads the parameters.
	find, parse string
	// keyTypes has the type of the elements of each parameter.
	keyTypes []string
}

func (c *catalog) statement(o *Options) (s statement, err error) {
	var parameters, parts, equalities []string
	for i, f := range o.Key {
		column, typeName, err := c.column(f.Name)
		if err != nil {
			return s, err
		}

		s.keyTypes = append(s.keyTypes, cmp.Or(parameterTypes[f.Type.Kind], uncutTypes[typeName], typeName))
		parameters = append(parameters, fmt.Sprintf("$%d::%s[]", i+1, s.keyTypes[i]))
		parts = append(parts, fmt.Sprint("k", i))
		equalities = append(equalities, column+" = k."+parts[i])
	}

	selected := []string{"k.n"}
	for _, f := range o.Columns {
		column, typeName, err := c.column(f.Name)
		if err != nil {
			return s, err
		}
		selected = append(selected, "to_json("+readable(column, typeName, f.Type.Kind)+")")
	}

	keys := fmt.Sprintf("unnest(%s) WITH ORDINALITY AS k(%s, n)",
		strings.Join(parameters, ", "), strings.Join(parts, ", "))
	s.parse = "SELECT FROM " + keys + " LIMIT 0"
	s.find = fmt.Sprintf("SELECT %s FROM %s JOIN %s AS t ON %s LIMIT %d",
		strings.Join(selected, ", "), keys, c.table, strings.Join(equalities, " AND "), maxRows+1)
	return s, nil
}

// readable converts the columns whose JSON form is not that of Weir.
func readable(column, typeName string, declared schema.Kind) string {
	switch {
	case typeName == "bytea":
		return "translate(encode(" + column + ", 'base64'), chr(10), '')"
	case typeName == "money":
		return column + "::numeric"
	case declared == schema.String && (typeName == "json" || typeName == "jsonb"):
		return column + "::text"
	}
	return column
}
