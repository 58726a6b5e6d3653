package pgsink

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/remote/postgres"
)

// lockNumber names the advisory locks. It is "weir" in ASCII.
const lockNumber = "2003134834"

// definitionLock makes instances define tables one at a time, because concurrent statements fail
// despite IF NOT EXISTS.
const definitionLock = "SELECT pg_advisory_xact_lock(" + lockNumber + ")"

// prepare creates the missing tables and columns, and checks that the sink can write its table.
func prepare(ctx context.Context, c *conn, target *sqltable.Spec, logger *slog.Logger) (*table, error) {
	d := definer{c, logger}
	t, err := readTable(ctx, c, target)
	if target.Create && errors.Is(err, errNoTable) {
		if err = d.ensureTable(ctx, target.Table, tableDefinition(target)); err == nil {
			t, err = readTable(ctx, c, target)
		}
	}
	// A new key column would have no primary key, so check reports it.
	if target.Create && err == nil && len(t.missing()) > 0 && len(t.key) == len(target.Key) {
		if err = d.addColumns(ctx, t); err == nil {
			t, err = readTable(ctx, c, target)
		}
	}
	if err == nil {
		err = t.check()
	}
	if err == nil {
		err = d.ensureTable(ctx, offsetsName(t.name), offsetsColumns)
	}
	if err == nil && t.hasRejects() {
		err = d.ensureTable(ctx, target.Rejects, rejectsColumns)
	}
	if err == nil {
		err = checkStatements(ctx, c, t)
	}
	if err == nil {
		err = t.readSpellings(ctx, c)
	}
	if err != nil {
		return nil, err
	}
	return t, offsets{conn: c, of: t.name}.checkIdentity(ctx)
}

// definer creates tables and columns.
type definer struct {
	conn   *conn
	logger *slog.Logger
}

// ensureTable looks for the table first, because IF NOT EXISTS needs the privilege to create one.
func (d definer) ensureTable(ctx context.Context, name sqltable.Name, columns string) error {
	if rows, err := d.conn.query(ctx, "SELECT 1 WHERE to_regclass($1) IS NOT NULL", name); err != nil || len(rows) > 0 {
		return err
	}
	return d.run(ctx, fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s (%s)", name, columns))
}

func (d definer) addColumns(ctx context.Context, t *table) error {
	const add = " ADD COLUMN IF NOT EXISTS "
	err := d.run(ctx, "ALTER TABLE "+t.name.String()+add+strings.Join(columnDefinitions(t.missing()), ","+add))
	if sqlState(err) == lockNotAvailable { // a stalled writer locks the table too
		return errors.Join(err, offsets{conn: d.conn, of: t.name}.evictStalled(ctx))
	}
	return err
}

func (d definer) run(ctx context.Context, sql string) error {
	shown := strings.ReplaceAll(sql, "\n\t", " ")
	if err := d.conn.transact(ctx, definitionLock, func() error { return d.conn.exec(ctx, sql) }); err != nil {
		return fmt.Errorf("%w; the statement was: %s", err, shown)
	}
	d.logger.Info("defined a table in PostgreSQL", "statement", shown)
	return nil
}

func tableDefinition(target *sqltable.Spec) string {
	parts := columnDefinitions(knownFields(target))
	if len(target.Key) > 0 {
		parts = append(parts, "PRIMARY KEY ("+fieldNames(target.Key)+")")
	}
	return strings.Join(parts, ", ")
}

func columnDefinitions(fields []schema.Field) (list []string) {
	for _, f := range fields {
		list = append(list, postgres.Quote(f.Name)+" "+sqlType(f.Type))
	}
	return list
}

func fieldNames(fields []schema.Field) string {
	var names []string
	for _, f := range fields {
		names = append(names, postgres.Quote(f.Name))
	}
	return strings.Join(names, ", ")
}

// check reports all mismatches between the known fields and the columns. Each would refuse every
// record, and so must not reach the table of rejects.
func (t *table) check() error {
	var problems []string
	for _, f := range knownFields(t.target) {
		if i, ok := t.byName[f.Name]; !ok {
			problems = append(problems, fmt.Sprintf("there is no writable column %q: add it as %s, or change the pipeline",
				f.Name, sqlType(f.Type)))
		} else if c := &t.columns[i]; !c.generated && !c.takes(f.Type) {
			problems = append(problems,
				fmt.Sprintf("column %q is %s, expected a type such as %s", f.Name, c.declared, sqlType(f.Type)))
		}
	}
	for _, c := range t.columns {
		if c.notNull && !c.hasDefault && !t.hasTriggers && !t.target.Open && !c.known {
			problems = append(problems,
				fmt.Sprintf("column %q is NOT NULL, but no field has its name: give it a default", c.name))
		}
	}
	for _, i := range t.key {
		if c := &t.columns[i]; c.generated {
			problems = append(problems,
				fmt.Sprintf("column %q is generated, so it cannot take the key: change postgres.key", c.name))
		}
	}
	if len(problems) > 0 {
		return errors.New(strings.Join(problems, "; "))
	}
	return nil
}

// checkStatements has the server plan the inserts, which checks the privileges and the unique index.
func checkStatements(ctx context.Context, c *conn, t *table) error {
	explain := func(sql string, parameters int) error {
		_, err := c.pg.ExecParams(ctx, "EXPLAIN "+sql, make([][]byte, parameters), nil, nil, nil).Close()
		return err
	}
	if t.hasRejects() {
		if err := explain(t.rejectStatement(), 7); err != nil {
			return fmt.Errorf("check the table of rejects %s: %w", t.target.Rejects, err)
		}
	}
	var columns []int
	for i, column := range t.columns {
		if column.known && !column.generated {
			columns = append(columns, i)
		}
	}
	if len(columns) == 0 {
		return nil
	}
	err := explain(t.insertStatement(columns).many, len(columns))
	if sqlState(err) == invalidColumnReference {
		return fmt.Errorf("there is no primary key or unique index on exactly (%s); add one, or change postgres.key",
			t.names(t.key))
	}
	return err
}
