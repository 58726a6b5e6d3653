package sqlsink

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// Stored offsets are valid only for the table that has received their rows. PostgreSQL lets a user
// rename a table, move it to another schema, or give its name to a new one. So weir_offsets has
// both the table's name and its OID, in the column relation. This file handles the cases in which
// they disagree.

// The offsets of a table that has lost its name to another one are kept under NAME.OID. No sink has
// such a table_name, because the name of its table has no dot. formerName is the SQL expression for
// NAME, and keptName is that for NAME.OID.
const (
	formerName = "split_part(table_name, '.', 1)"
	keptName   = formerName + " || '.' || relation::oid"
)

// pgOffsets has the operations on offsets that need the column relation.
type pgOffsets struct {
	offsets
	session *pgSession
}

func (c *pgSession) offsets(t *table) pgOffsets { return pgOffsets{offsets{conn: c, of: t.name}, c} }

// checkIdentity handles a table that was moved, replaced or renamed since its offsets were stored.
// An empty table starts from scratch, and a table that was moved to another schema continues. For a
// replaced or renamed table that has rows, the sink cannot tell which records those rows reflect.
// It returns an error that lets an administrator decide. With the user's SQL (runsStatement), it does
// so for an empty table too.
func (o pgOffsets) checkIdentity(ctx context.Context, runsStatement bool) error {
	if err := o.followMove(ctx); err != nil {
		return fmt.Errorf("look for the offsets in other schemas: %w", err)
	}

	// find looks for offsets that match the table by name or by OID, but not by both. It returns
	// the three literals for the UPDATE in the error below.
	find := "SELECT quote_literal($1::text), quote_literal($2::regclass), quote_literal(table_name) FROM " + o.name() +
		" WHERE (table_name = $1) <> (relation = $2::regclass) LIMIT 1"
	if rows, err := o.query(ctx, find); err != nil || len(rows) == 0 {
		return err
	}
	problem := "the table was replaced or renamed;"
	if !runsStatement {
		problem = "the table was replaced or renamed, and is not empty; empty it to have it filled again, or"
		if err := o.session.transactAfter(ctx, definitionLock, func() error { return o.resetIfEmpty(ctx) }); err != nil {
			return err
		}
	}

	rows, err := o.query(ctx, find)
	if err != nil || len(rows) == 0 {
		return err
	}
	return fmt.Errorf("%s keep the offsets with: UPDATE %s SET table_name = %s, relation = %s WHERE table_name = %s",
		problem, o.name(), rows[0][0], rows[0][1], rows[0][2])
}

// resetIfEmpty removes the mismatched offsets, unless the table has rows.
func (o pgOffsets) resetIfEmpty(ctx context.Context) error {
	if filled, err := o.hasRows(ctx); err != nil || filled {
		return err
	}

	_, err := o.query(ctx, "DELETE FROM "+o.name()+" WHERE table_name <> $1 AND relation = $2::regclass")
	if err != nil {
		return err
	}
	return o.freeName(ctx)
}

// freeName makes the table's name available for its own offsets, if earlier tables had that name.
// It deletes the offsets of those that were dropped. Those that still exist keep their offsets
// under NAME.OID, because a sink may be pointed at them.
func (o pgOffsets) freeName(ctx context.Context) error {
	_, err := o.query(ctx, "DELETE FROM "+o.name()+" WHERE "+formerName+` = $1 AND relation <> $2::regclass
		AND NOT EXISTS (SELECT FROM pg_class WHERE oid = relation)`)
	if err != nil {
		return err
	}

	_, err = o.query(ctx, "UPDATE "+o.name()+" SET table_name = "+keptName+
		" WHERE table_name = $1 AND relation <> $2::regclass")
	return err
}

// otherSchemasQuery lists the schemas, apart from $2, in which the user can read the table $1.
const otherSchemasQuery = `SELECT nspname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
	JOIN pg_attribute ON attrelid = c.oid AND attname = 'relation' AND atttypid = 'regclass'::regtype
WHERE relname = $1 AND nspname <> $2 AND relkind = 'r' AND relpersistence = 'p'
	AND has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')`

func (c *pgSession) offsetSchemas(ctx context.Context, _ sqltable.Name) ([][]string, error) {
	return c.query(ctx, otherSchemasQuery, sqltable.OffsetsTable, "")
}

// followMove handles a table that was moved to another schema. If the weir_offsets beside the table
// has no rows for it, followMove looks in the other schemas, and moves the rows from there.
func (o pgOffsets) followMove(ctx context.Context) error {
	if found, err := o.areIn(ctx, offsetsName(o.of)); err != nil || found {
		return err
	}

	schemas, err := o.session.query(ctx, otherSchemasQuery, sqltable.OffsetsTable, o.of.Schema)
	if err != nil {
		return err
	}

	for _, s := range schemas {
		other := sqltable.Name{Schema: s[0], Table: sqltable.OffsetsTable}
		found, err := o.areIn(ctx, other)
		if err != nil {
			return err
		}
		if found {
			return o.session.transactAfter(ctx, definitionLock, func() error { return o.takeFrom(ctx, other) })
		}
	}
	return nil
}

// areIn reports whether store, the weir_offsets of some schema, has rows with the table's OID.
func (o pgOffsets) areIn(ctx context.Context, store sqltable.Name) (bool, error) {
	rows, err := o.session.query(ctx, "SELECT 1 FROM "+store.String()+" WHERE relation = $1::regclass LIMIT 1", o.of)
	return len(rows) > 0, err
}

// takeFrom moves the table's offsets here from other, which is the weir_offsets of another schema.
// If the table is empty, it only deletes them, so that the table is filled again. Offsets that were
// stored under another name get the name NAME.OID, and checkIdentity then reports the rename.
func (o pgOffsets) takeFrom(ctx context.Context, other sqltable.Name) error {
	if err := o.freeName(ctx); err != nil {
		return err
	}

	const rest = "topic, partition, next_offset, leader_epoch, topic_id, relation, partitions"
	_, err := o.query(ctx, fmt.Sprintf(`WITH taken AS (DELETE FROM %s WHERE relation = $2::regclass RETURNING *)
		INSERT INTO %s (table_name, %s) SELECT CASE %s WHEN $1 THEN $1 ELSE %s END, %[3]s FROM taken
		WHERE EXISTS (SELECT FROM %[6]s)`, other, o.name(), rest, formerName, keptName, o.of))
	return err
}
