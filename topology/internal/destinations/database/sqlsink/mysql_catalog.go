package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/remote/mysql/mydial"
)

// This file implements the interface catalog for MySQL and MariaDB.

// In these queries, $1 is the database and $2 is the table.
const (
	myOfTable = " WHERE table_schema = $1 AND table_name = $2"

	myTableQuery = "SELECT table_schema, table_name, engine FROM information_schema.tables" + myOfTable

	// MariaDB shows the lack of a default as the text NULL.
	myColumnsQuery = `SELECT column_name, is_nullable = 'NO', column_default IS NOT NULL, column_default, extra,
		generation_expression <> '', data_type, column_type, character_maximum_length,
		coalesce(numeric_scale, datetime_precision), collation_name
	FROM information_schema.columns` + myOfTable + " ORDER BY ordinal_position"

	myTriggersQuery = `SELECT 1 FROM information_schema.triggers
	WHERE event_object_schema = $1 AND event_object_table = $2`
)

// findTable returns a table's name as the server spells it, or errNoTable. It refuses a table
// without transactions. A row of myTableQuery has the database, the table and the engine, which is
// NULL for a view.
func (c *mySession) findTable(ctx context.Context, name sqltable.Name) (sqltable.Name, error) {
	database := name.Schema
	if database == "" {
		rows, err := c.query(ctx, "SELECT database()")
		if err != nil {
			return name, err
		}
		database = rows[0][0]
	}
	if database == "" {
		return name, errors.New("the URL names no database; add one, or name the table as DATABASE.TABLE")
	}

	rows, err := c.query(ctx, myTableQuery, database, name.Table)
	switch {
	case err != nil:
		return name, err
	case len(rows) == 0:
		return name, errNoTable
	case rows[0][2] == "":
		return name, fmt.Errorf("%s is a view, expected a table with the engine InnoDB", name)
	case rows[0][2] != "InnoDB":
		return name, fmt.Errorf("the engine %s cannot commit rows together with their offset; "+
			"run: ALTER TABLE %s ENGINE = InnoDB", rows[0][2], myDialect.quoteTable(name))
	}
	return sqltable.Name{Schema: rows[0][0], Table: rows[0][1]}, nil
}

func (c *mySession) hasTable(ctx context.Context, name sqltable.Name) (bool, error) {
	_, err := c.findTable(ctx, name)
	if errors.Is(err, errNoTable) {
		return false, nil
	}
	return err == nil, err
}

// about runs a query of the catalog for t.
func (c *mySession) about(ctx context.Context, t *table, query string) ([][]string, error) {
	return c.query(ctx, query, t.name.Schema, t.name.Table)
}

// readCatalog implements catalog. It also matches the columns with the fields, because readKeys
// needs to know the key columns.
func (c *mySession) readCatalog(ctx context.Context, t *table) (err error) {
	if t.name, err = c.findTable(ctx, t.target.Table); err != nil {
		return err
	}
	if err := c.readColumns(ctx, t); err != nil {
		return err
	}

	t.matchFields()
	adaptToFields(t)

	if t.hasTriggers, err = hasAny(c.about(ctx, t, myTriggersQuery)); err != nil {
		return err
	}
	return c.readKeys(ctx, t)
}

// readColumns adds the columns of the table to t. The indexes into each row r follow the select
// list of myColumnsQuery. A column that the server sets by itself counts as one with a default.
func (c *mySession) readColumns(ctx context.Context, t *table) error {
	rows, err := c.about(ctx, t, myColumnsQuery)
	// In MariaDB, a JSON column is a text column with a json_valid constraint. The catalog hides
	// that constraint from a user who has only table-level grants, so it is read from the table's
	// definition.
	var definition [][]string
	if err == nil && c.my.MariaDB {
		definition, err = c.query(ctx, "SHOW CREATE TABLE "+t.name.String())
	}
	if err != nil {
		return err
	}

	for _, r := range rows {
		name := r[0]
		my := &myCodec{name: r[6], collation: r[10], zone: c.zone, autoIncrement: strings.Contains(r[4], "auto_increment")}
		my.length, _ = strconv.ParseInt(r[8], 10, 64) // NULL for a type without a length
		of := my.columnType(r[7], r[9])
		if c.my.MariaDB && strings.Contains(definition[0][1], "CHECK (json_valid("+myDialect.quote(name)+"))") {
			of.class = jsonClass
		}

		generated := isTrue(r[5])
		hasDefault := isTrue(r[2]) && !(c.my.MariaDB && r[3] == "NULL")
		tracksUpdates := strings.Contains(r[4], "on update")
		setsItself := my.autoIncrement || generated || tracksUpdates
		t.add(column{
			name: name, columnType: of, notNull: isTrue(r[1]), hasDefault: hasDefault || setsItself, generated: generated,
			autoIncrement: my.autoIncrement, tracksUpdates: tracksUpdates,
		})
	}
	return nil
}

// checkTable has the server prepare the statements, which checks the privileges.
func (c *mySession) checkTable(ctx context.Context, t *table) error {
	if t.hasRejects() {
		text, _ := positional(t.rejectStatement(), make([]any, 7)) // one for each column
		if _, err := c.prepare(ctx, text); err != nil {
			return fmt.Errorf("check the table of rejects %s: %w", t.target.Rejects, err)
		}
	}
	if columns := t.knownColumns(); len(columns) > 0 {
		insert := myInsert(t, columns)
		if _, err := c.prepareWith(ctx, insert.text(1), insert.own); err != nil {
			return err
		}
	}
	if t.target.RunsStatement() { // such a table is never filled again
		return nil
	}
	return c.warnIfEmptied(ctx, t)
}

// warnIfEmptied adds a warning if the table has offsets but no rows. It does not reset the offsets,
// because nothing in MySQL tells a recreated table from one whose rows an application has processed
// and deleted. Filling the latter again would give that application the same rows twice.
func (c *mySession) warnIfEmptied(ctx context.Context, t *table) error {
	o := offsets{conn: c, of: t.name}
	written, err := hasAny(o.query(ctx, "SELECT 1 FROM "+o.name()+o.ofTable()+" AND next_offset > 0 LIMIT 1"))
	if err != nil || !written {
		return err
	}

	filled, err := c.mayHaveRows(ctx, t.name)
	if err == nil && !filled {
		t.warnings["the table is empty but has offsets, so it gets only later records"] = fmt.Sprintf(
			"to fill it again, run: BEGIN; DELETE FROM %s WHERE table_name = %s; DELETE FROM %s; COMMIT",
			o.shownName(), o.literal(t.name.Table), myDialect.quoteTable(t.name))
	}
	return err
}

// mayHaveRows queries the table itself, because the counts in the catalog are estimates. It reports
// true if the user may not read the table.
func (c *mySession) mayHaveRows(ctx context.Context, name sqltable.Name) (bool, error) {
	filled, err := offsets{conn: c, of: name}.hasRows(ctx)
	if classifyMySQL(err) == denied {
		return true, nil
	}
	return filled, err
}

// hasPrivilege runs a statement that matches no row, because the catalog does not show the
// privileges that a user has through roles. A denial does not end a transaction.
func (c *mySession) hasPrivilege(ctx context.Context, on sqltable.Name, privilege string) (bool, error) {
	text := "DELETE FROM " + on.String()
	if privilege == "UPDATE" {
		text = "UPDATE " + on.String() + " SET table_name = ''"
	}
	err := c.exec(ctx, withBackticks(text)+" WHERE table_name IS NULL AND FALSE")
	if classifyMySQL(err) == denied {
		return false, nil
	}
	return err == nil, err
}

// offsetSchemas implements catalog. In MySQL a schema is a database, so the only schema in the
// database of a table is its own.
func (*mySession) offsetSchemas(_ context.Context, of sqltable.Name) ([][]string, error) {
	return [][]string{{of.Schema}}, nil
}

// define implements catalog. It runs DDL. altered is the table that gets a new column, or nil for
// CREATE TABLE.
func (c *mySession) define(ctx context.Context, text string, altered *table) error {
	err := c.exec(ctx, text)
	if altered != nil && mydial.Number(err) == myDuplicateColumn { // another writer has added it
		return nil
	}
	return err
}

func (c *mySession) tableOptions() string {
	return " ENGINE = InnoDB ROW_FORMAT = DYNAMIC CHARACTER SET utf8mb4 COLLATE " +
		cmp.Or(c.my.ExactCollation, "utf8mb4_bin")
}
