package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// A repair deletes a row because the job should not have written it, or should have deleted it. No
// source has asked to delete the rows that the application has attached to that row since. So the
// delete of a repair is guarded: it treats each foreign key as if that had ON DELETE RESTRICT.
//
// The tombstone carries that demand in a header (deletion.OfRepair), and batch.add reads it. The guard
// therefore covers a writer, a parked change, a redrive and the repair of a table alike. Its refusal
// counts as a conflict, so a writer parks the delete until the other rows are gone.

// errCascade is the refusal of a guarded delete. The caller must roll back.
var errCascade = errors.New("a repair deletes no row if that could change other rows through a foreign key")

var errHasChildren = fmt.Errorf("%w; delete the row yourself, or the rows that refer to it", errCascade)

// lacksPrivilege is the refusal of a guarded delete that the database user cannot check.
func lacksPrivilege(privilege string) error {
	return fmt.Errorf("%w, and the user needs the privilege %s to rule that out; grant it, or delete the row yourself",
		errCascade, privilege)
}

// pgCascadesQuery counts the rows that the transaction has deleted in the table $1 and in the tables to
// which its deletes cascade, and those that it has updated in the latter. Partitions and inheriting
// tables count too. The result has no row if no delete can cascade.
const pgCascadesQuery = `WITH RECURSIVE own(rel) AS (
	SELECT $1::regclass::oid UNION SELECT inhrelid FROM pg_inherits JOIN own ON inhparent = rel
), children(rel) AS (
	SELECT conrelid FROM pg_constraint JOIN own ON confrelid = rel WHERE contype = 'f' AND confdeltype IN ('c', 'n', 'd')
	UNION SELECT inhrelid FROM pg_inherits JOIN children ON inhparent = rel
)
SELECT current_setting('track_counts')::boolean, sum(pg_stat_get_xact_tuples_updated(rel)) +
	(SELECT sum(pg_stat_get_xact_tuples_deleted(rel)) FROM (TABLE own UNION TABLE children) AS related)
FROM children HAVING count(*) > 0`

// cascadeCount is the result of pgCascadesQuery. isCounted is false if the server keeps no counts.
type cascadeCount struct {
	canCascade, isCounted bool
	rows                  int64
}

func (c *pgSession) countCascades(ctx context.Context, t *table) (cascadeCount, error) {
	found, err := c.query(ctx, pgCascadesQuery, t.name)
	if err != nil || len(found) == 0 {
		return cascadeCount{}, err
	}
	rows, err := strconv.ParseInt(found[0][1], 10, 64)
	return cascadeCount{canCascade: true, isCounted: isTrue(found[0][0]), rows: rows}, err
}

// deleteGuarded applies tombstones in one statement. The server counts the rows that the transaction
// changes, so the user needs no access to the other tables.
func (c *pgSession) deleteGuarded(ctx context.Context, t *table, changes []change) error {
	if err := c.lockDefinition(ctx, t); err != nil {
		return err
	}
	before, err := c.countCascades(ctx, t)
	if err != nil {
		return err
	}
	sql, params := c.bind(t.deleteStatement(c.batch.removal(t)), changes)
	result, err := c.pg.ExecParams(ctx, sql, params, nil, []int16{binaryFormat}, nil).Close()
	if err != nil || result.RowsAffected() == 0 || !before.canCascade {
		return err
	}

	after, err := c.countCascades(ctx, t)
	if err == nil && (!after.isCounted || after.rows-before.rows > result.RowsAffected()) {
		return errHasChildren
	}
	return err
}

// myRestrictingQuery lists the foreign keys to a table under which a delete changes no other row, by
// their IDs in myConstraintQueries.
const myRestrictingQuery = `SELECT concat(constraint_schema, '.', table_name, '.', constraint_name)
FROM information_schema.referential_constraints
WHERE unique_constraint_schema = $1 AND referenced_table_name = $2 AND delete_rule IN ('RESTRICT', 'NO ACTION')`

// cascadingKeys returns the visible foreign keys through which a delete in t may change other rows.
func (c *mySession) cascadingKeys(ctx context.Context, t *table) ([]foreignKey, error) {
	all, err := readConstraints(ctx, c, t)
	if err != nil || len(all.children) == 0 {
		return nil, err
	}
	rows, err := c.about(ctx, t, myRestrictingQuery)
	restricting := slices.Concat(rows...)
	return slices.DeleteFunc(all.children, func(key foreignKey) bool { return slices.Contains(restricting, key.id) }), err
}

// deleteGuarded applies tombstones. MySQL does not report a cascade, so the session looks for the
// rows that refer to the deleted ones. Its locks on the deleted rows keep new ones from being added.
func (c *mySession) deleteGuarded(ctx context.Context, t *table, changes []change) error {
	locking := myDelete(t, "SELECT 1 FROM "+t.name.String())
	locking.after = " FOR UPDATE"
	if exists, err := c.findsAny(ctx, t, locking, changes); err != nil || !exists {
		return err
	}
	if !c.privileges.seesChildren {
		c.privileges.wereLacking = true
		return lacksPrivilege(myCatalogPrivilege)
	}

	keys, err := c.cascadingKeys(ctx, t)
	if err != nil {
		return err
	}
	for _, key := range keys {
		if err := c.checkChildren(ctx, t, key, changes); err != nil {
			return err
		}
	}
	return c.apply(ctx, t, myDelete(t, c.batch.removal(t)), changes)
}

// checkChildren returns an errCascade unless it is certain that no row refers to the rows of changes
// through a foreign key.
func (c *mySession) checkChildren(ctx context.Context, t *table, key foreignKey, changes []change) error {
	if len(key.columns) == 0 { // the user cannot see the columns
		return errHasChildren
	}
	var names []string
	for _, name := range key.otherColumns {
		names = append(names, sqltable.Quote(name))
	}
	children := myDelete(t, fmt.Sprintf("SELECT 1 FROM %s WHERE (%s) IN (SELECT %s FROM %s",
		key.other, strings.Join(names, ", "), t.names(key.columns), t.name))
	children.after = ") LIMIT 1"

	switch found, err := c.findsAny(ctx, t, children, changes); {
	case classifyMySQL(err) == denied:
		c.privileges.wereLacking = true
		return lacksPrivilege(myReadPrivilege(key))
	case err == nil && found:
		return errHasChildren
	default:
		return err
	}
}

// findsAny runs the query s for all changes, and reports whether it has returned a row.
func (c *mySession) findsAny(ctx context.Context, t *table, s myStatement, changes []change) (found bool, _ error) {
	for part := range slices.Chunk(changes, s.maxRows) {
		args, err := c.parameters(t, s.columns, part)
		if err != nil {
			return false, err
		}
		rows, err := c.my.Query(ctx, withBackticks(s.text(len(part))), args...)
		if c.ended(err) != nil {
			return false, err
		}
		found = found || len(rows) > 0
	}
	return found, nil
}

// myCatalogPrivilege lets a user see all foreign keys.
const myCatalogPrivilege = "REFERENCES ON *.*"

// myReadPrivilege lets a user look for the rows of a foreign key.
func myReadPrivilege(key foreignKey) string { return "SELECT ON " + myDialect.quoteTable(key.other) }

// GrantForRepairs returns a statement that the guarded deletes need, or "" if the user lacks no
// privilege for them. It changes nothing. PostgreSQL needs none, and is not asked.
func (s *Sink) GrantForRepairs(ctx context.Context) (grant string, err error) {
	if s.dialect != myDialect {
		return "", nil
	}
	err = s.use(ctx, ctx, func(ctx context.Context, c *conn) error {
		t, err := readTable(ctx, c, s.target)
		if err != nil {
			return err
		}
		privilege, err := c.session.(*mySession).missingPrivilege(ctx, t)
		if err != nil || privilege == "" {
			return err
		}
		user, err := c.query(ctx, "SELECT current_user")
		if err == nil {
			grant = "GRANT " + privilege + " TO " + myAccount(user[0][0])
		}
		return err
	})
	if errors.Is(err, errNoTable) { // it has no rows to delete
		return "", nil
	}
	return grant, err
}

// missingPrivilege returns the first privilege that deleteGuarded would lack, or "".
func (c *mySession) missingPrivilege(ctx context.Context, t *table) (string, error) {
	if !c.privileges.seesChildren {
		return myCatalogPrivilege, nil
	}
	keys, err := c.cascadingKeys(ctx, t)
	if err != nil {
		return "", err
	}
	for _, key := range keys {
		switch _, err := c.query(ctx, "SELECT 1 FROM "+key.other.String()+" LIMIT 0"); {
		case classifyMySQL(err) == denied:
			return myReadPrivilege(key), nil
		case err != nil:
			return "", err
		}
	}
	return "", nil
}
