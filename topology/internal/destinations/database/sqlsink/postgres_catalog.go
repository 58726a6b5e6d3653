package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// This file reads the definition of a table from the catalog of PostgreSQL.

// tableQuery finds a table by its exact name $1, or else by its name in lower case $2. It returns
// the schema, whether the table is an ordinary or partitioned one that is neither UNLOGGED nor
// temporary, whether it has row security, and the name.
const tableQuery = `SELECT n.nspname, c.relkind IN ('r', 'p') AND c.relpersistence = 'p', c.relrowsecurity, c.relname
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = coalesce(to_regclass($1), to_regclass($2))`

// columnsQuery follows the type of each column through domains and arrays to a scalar type. Each
// row has: 0 name, 1 NOT NULL, 2 has a default, 3 declared type, 4 type for casts, 5 is an array, 6
// name of the scalar type, 7 its modifier, 8 is generated, 9 is GENERATED ALWAYS AS IDENTITY, 10 is
// a string type, 11 can treat different texts as equal, as citext does with Ann and ann.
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
	t.typname, modifier, attgenerated <> '', attidentity = 'a', t.typcategory = 'S',
	array_type IS NULL AND (t.typname = 'citext'
		OR EXISTS (SELECT FROM pg_collation c WHERE c.oid = attcollation AND NOT collisdeterministic))
FROM step JOIN pg_type t ON t.oid = type JOIN pg_attribute ON attrelid = $1::regclass AND attnum = num
	JOIN pg_type declared ON declared.oid = atttypid
WHERE t.typtype <> 'd' AND t.typcategory <> 'A' ORDER BY num`

// readCatalog implements catalog. The indexes into the rows follow the select lists of tableQuery
// and columnsQuery.
func (c *pgSession) readCatalog(ctx context.Context, t *table) error {
	rows, err := c.query(ctx, tableQuery, t.target.Table, t.target.Table.Folded())
	switch {
	case err != nil:
		return err
	case len(rows) == 0:
		return errNoTable
	case rows[0][1] != "t":
		return errors.New("a view, a foreign table or an unlogged table can lose rows whose offset is committed; " +
			"expected an ordinary or a partitioned table")
	}
	t.name = sqltable.Name{Schema: rows[0][0], Table: rows[0][3]}
	t.rowSecurity = rows[0][2] == "t"

	rows, err = c.query(ctx, columnsQuery, t.name)
	if err != nil {
		return err
	}
	for _, r := range rows {
		modifier, _ := strconv.Atoi(r[7]) // an integer in the catalog
		of := scalarType(r[6], modifier)
		of.declared, of.cast, of.array = r[3], r[4], r[5] == "t"
		of.takesWholeKeys, of.mergesTexts = r[10] == "t", r[11] == "t"
		t.add(column{
			name: r[0], notNull: r[1] == "t", hasDefault: r[2] == "t", columnType: of,
			generated: r[8] == "t", fixedIdentity: r[9] == "t",
		})
	}

	t.matchFields()
	return t.readDependencies(ctx, c)
}

// treeOfTable begins a query about the table $1 and its partitions.
const treeOfTable = `WITH tree(id) AS (
	SELECT $1::regclass UNION SELECT relid FROM pg_partition_tree($1::regclass)
)`

// dependenciesQuery finds the ways in which rows of a table or of its partitions affect each other.
// In tgtype, 1 is FOR EACH ROW and 2 is BEFORE.
const dependenciesQuery = treeOfTable + `
SELECT EXISTS (SELECT FROM pg_constraint JOIN tree ON confrelid = id),
	EXISTS (SELECT FROM pg_constraint JOIN tree ON conrelid = id WHERE contype = 'f'),
	EXISTS (SELECT FROM pg_index JOIN tree ON indrelid = id WHERE indisunique OR indisexclusion
		GROUP BY id HAVING count(*) > 1),
	EXISTS (SELECT FROM pg_trigger JOIN tree ON tgrelid = id WHERE NOT tgisinternal),
	EXISTS (SELECT FROM pg_trigger JOIN tree ON tgrelid = id WHERE NOT tgisinternal AND tgtype & 3 = 1)
		OR EXISTS (SELECT FROM pg_index JOIN tree ON indrelid = id WHERE NOT indimmediate)
		OR EXISTS (SELECT FROM pg_rewrite JOIN tree ON ev_class = id),
	EXISTS (SELECT FROM pg_constraint JOIN tree ON conrelid = id WHERE confrelid IN (TABLE tree))`

// readDependencies sets t.grouping, t.hasTriggers, t.refersToItself and t.needsSteps. The indexes into
// the result follow the select list of dependenciesQuery. See grouping for why triggers and constraints
// limit the changes that may share a statement.
func (t *table) readDependencies(ctx context.Context, c *pgSession) error {
	rows, err := c.query(ctx, dependenciesQuery, t.name)
	if err != nil {
		return err
	}

	found := rows[0]
	isReferenced := found[0] == "t"
	references := found[1] == "t"
	hasOtherUnique := found[2] == "t"
	t.hasTriggers = found[3] == "t"
	actsAtStatementEnd := found[4] == "t"
	t.refersToItself = found[5] == "t"
	t.needsSteps = hasOtherUnique || isReferenced && references

	switch {
	// Foreign keys to this table are checked at the end of a statement. If changes share a
	// statement, that check also sees the later ones. The result can then differ from that of
	// separate statements, if the table also has a foreign key of its own, or a second unique
	// index.
	case actsAtStatementEnd, isReferenced && (references || hasOtherUnique):
		t.grouping = byRow
	case isReferenced, hasOtherUnique, t.hasTriggers:
		t.grouping = inOrder
	}
	return nil
}

// checkStatements runs EXPLAIN on the sink's inserts. That writes nothing, but fails if the user
// lacks a privilege, or the key has no unique index.
func checkStatements(ctx context.Context, c *pgSession, t *table) error {
	explain := func(sql string, parameters int) error {
		_, err := c.pg.ExecParams(ctx, "EXPLAIN "+sql, make([][]byte, parameters), nil, nil, nil).Close()
		return err
	}
	if t.hasRejects() {
		if err := explain(t.rejectStatement(), 7); err != nil { // one parameter for each column
			return fmt.Errorf("check the table of rejects %s: %w", t.target.Rejects, err)
		}
	}
	columns := t.knownColumns()
	if len(columns) == 0 {
		return nil
	}
	err := explain(t.insertStatement(columns).many, len(columns))
	if sqlState(err) == invalidColumnReference {
		return t.noKeyIndex()
	}
	return err
}

func (c *pgSession) checkTable(ctx context.Context, t *table) error {
	if err := checkStatements(ctx, c, t); err != nil {
		return err
	}
	return c.offsets(t).checkIdentity(ctx, t.target.RunsStatement())
}

func (c *pgSession) hasTable(ctx context.Context, name sqltable.Name) (bool, error) {
	return hasAny(c.query(ctx, "SELECT 1 WHERE to_regclass($1) IS NOT NULL", name))
}

func (c *pgSession) hasPrivilege(ctx context.Context, on sqltable.Name, privilege string) (bool, error) {
	return hasAny(c.query(ctx, "SELECT 1 WHERE has_table_privilege($1::text, 'SELECT') AND has_table_privilege($1, $2)",
		on, privilege))
}

func (c *pgSession) mayHaveRows(ctx context.Context, name sqltable.Name) (bool, error) {
	return hasAny(c.query(ctx, `SELECT 1 WHERE pg_relation_size($1::regclass) > 0
		OR EXISTS (SELECT FROM pg_partition_tree($1::regclass) WHERE pg_relation_size(relid) > 0)`, name))
}
