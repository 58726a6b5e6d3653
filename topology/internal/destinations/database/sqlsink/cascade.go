package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"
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

// deleteGuarded applies tombstones in one statement. The server counts all rows that the transaction
// changes, so the user needs no access to the other tables.
func (c *pgSession) deleteGuarded(ctx context.Context, t *table, changes []change) error {
	before, err := c.countWrites(ctx)
	if err != nil {
		return err
	}
	sql, params := c.bind(t.deleteStatement(c.batch.removal(t)), changes)
	result, err := c.pg.ExecParams(ctx, sql, params, nil, []int16{binaryFormat}, nil).Close()
	if err != nil || result.RowsAffected() == 0 {
		return err
	}

	after, err := c.countWrites(ctx)
	isAlone := after.isKnown && after.updated == before.updated && after.deleted-before.deleted <= result.RowsAffected()
	if err != nil || isAlone {
		return err
	}
	// Without a foreign key, the other rows are the work of a trigger. The delete has locked the
	// table's definition, so no key can have been dropped since.
	all, err := readConstraints(ctx, c, t)
	if err == nil && len(all.children) > 0 {
		return errHasChildren
	}
	return err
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
		return lacksPrivilege("REFERENCES ON *.*")
	}

	all, err := readConstraints(ctx, c, t)
	if err != nil {
		return err
	}
	for _, key := range all.children {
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
		return lacksPrivilege("SELECT ON " + myDialect.quoteTable(key.other))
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
