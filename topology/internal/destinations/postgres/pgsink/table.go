package pgsink

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// table describes the sink's table as the catalog had it. It does not change once it is shared.
type table struct {
	target *sqltable.Spec
	// name always has a schema.
	name sqltable.Name
	// read is a time before the catalog was read.
	read time.Time
	// byName, byFolded and key hold indexes into columns. byName is by the exact name of a field.
	columns  []column
	byName   map[string]int
	byFolded map[string]int
	key      []int

	rowSecurity, hasTriggers bool
	grouping                 grouping
	// mergesKeys is the result of Sink.MergesKeys.
	mergesKeys bool
	// looseColumn names a key column whose values have several spellings but no standard one, or is empty.
	looseColumn string
	// spared is that of the Sink.
	spared *sparedKeys
	// topic is the one that the sink reads. needsDeletes describes a constraint for which the writers
	// apply its provisional tombstones, or is empty.
	topic, needsDeletes string
}

type column struct {
	name string
	columnType
	notNull, hasDefault bool
	// generated is true for a computed column, which cannot be written. fixedIdentity is true for
	// GENERATED ALWAYS AS IDENTITY, which can be inserted but not updated.
	generated, fixedIdentity bool
	// known is true if a known field or a part of the key has this column.
	known bool
	// always is true if a record without the field writes NULL. Otherwise it leaves the column out.
	always bool
}

const tableQuery = `SELECT n.nspname, c.relkind IN ('r', 'p') AND c.relpersistence = 'p', c.relrowsecurity, c.relname
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = coalesce(to_regclass($1), to_regclass($2))`

// columnsQuery follows the type of each column through domains and arrays to a scalar type.
const columnsQuery = `WITH RECURSIVE step(num, type, modifier, array_type) AS (
	SELECT attnum, atttypid, atttypmod, NULL::oid FROM pg_attribute
	WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped
	UNION ALL
	SELECT num, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, greatest(modifier, typtypmod),
		coalesce(array_type, CASE WHEN typtype <> 'd' THEN t.oid END)
	FROM step JOIN pg_type t ON t.oid = type WHERE typtype = 'd' OR typcategory = 'A'
)
SELECT attname, attnotnull, atthasdef OR attidentity <> '' OR declared.typdefault IS NOT NULL,
	format_type(atttypid, atttypmod), format_type(coalesce(array_type, type), -1), array_type IS NOT NULL,
	t.typname, modifier, attgenerated <> '', attidentity = 'a', t.typcategory = 'S'
FROM step JOIN pg_type t ON t.oid = type JOIN pg_attribute ON attrelid = $1::regclass AND attnum = num
	JOIN pg_type declared ON declared.oid = atttypid
WHERE t.typtype <> 'd' AND t.typcategory <> 'A' ORDER BY num`

var errNoTable = errors.New("the table does not exist; create it, or set create: true")

// readTable reads the catalog. It returns errNoTable if there is no such table.
func readTable(ctx context.Context, c *conn, target *sqltable.Spec) (*table, error) {
	t := &table{target: target, name: target.Table, read: time.Now(), byName: map[string]int{}}
	rows, err := c.query(ctx, tableQuery, target.Table, target.Table.Folded())
	switch {
	case err != nil:
		return nil, err
	case len(rows) == 0:
		return nil, errNoTable
	case rows[0][1] != "t":
		return nil, errors.New("a view, a foreign table or an unlogged table can lose rows whose offset is committed; " +
			"expected an ordinary or a partitioned table")
	}
	t.name = sqltable.Name{Schema: rows[0][0], Table: rows[0][3]}
	t.rowSecurity = rows[0][2] == "t"

	rows, err = c.query(ctx, columnsQuery, t.name)
	if err != nil {
		return nil, err
	}
	for _, r := range rows {
		modifier, _ := strconv.Atoi(r[7]) // an integer in the catalog
		of := scalarType(r[6], modifier)
		of.declared, of.cast, of.array = r[3], r[4], r[5] == "t"
		of.isText = r[10] == "t"
		of.cutsTimes = target.CutsTimes && of.class == timestampClass
		t.add(column{
			name: r[0], notNull: r[1] == "t", hasDefault: r[2] == "t", columnType: of,
			generated: r[8] == "t", fixedIdentity: r[9] == "t",
		})
	}

	t.matchFields()
	if err := t.readDependencies(ctx, c); err != nil {
		return nil, err
	}
	return t, t.readConstraints(ctx, c)
}

func (t *table) add(c column) {
	t.byName[c.name] = len(t.columns)
	t.columns = append(t.columns, c)
}

// missing returns the known fields that have no column.
func (t *table) missing() []schema.Field {
	return slices.DeleteFunc(knownFields(t.target), func(f schema.Field) bool {
		_, ok := t.byName[f.Name]
		return ok
	})
}

// knownFields returns the parts of the key, followed by the other known fields of the values.
func knownFields(target *sqltable.Spec) []schema.Field {
	all := slices.Clone(target.Key)
	for _, f := range target.Fields {
		if !hasField(target.Key, f.Name) {
			all = append(all, f)
		}
	}
	return all
}

func hasField(fields []schema.Field, name string) bool {
	return slices.ContainsFunc(fields, func(f schema.Field) bool { return f.Name == name })
}
