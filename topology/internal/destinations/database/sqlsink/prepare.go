package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// prepare creates the missing tables and columns, and checks that the sink can write its table.
func prepare(ctx context.Context, c *conn, target *sqltable.Spec, logger *slog.Logger) (*table, error) {
	d := definer{c, logger}
	t, err := readTable(ctx, c, target)
	if target.Create && errors.Is(err, errNoTable) {
		if err = d.ensureTable(ctx, target.Table, t.definition()); err == nil {
			t, err = readTable(ctx, c, target)
		}
	}
	// Add the missing columns only if all key columns exist. An added key column would not be part
	// of the primary key, so a missing one is left for t.check to report as an error.
	if target.Create && err == nil && len(t.missing()) > 0 && len(t.key) == len(target.Key) {
		if err = d.addColumns(ctx, t); err == nil {
			t, err = readTable(ctx, c, target)
		}
	}
	if err == nil {
		err = t.check()
	}
	if err == nil {
		err = d.ensureTable(ctx, offsetsName(t.name), t.dialect.offsetsColumns)
	}
	if err == nil && t.hasRejects() {
		err = d.ensureTable(ctx, target.Rejects, t.dialect.rejectsColumns)
	}
	if err == nil {
		err = c.checkTable(ctx, t)
	}
	if err != nil {
		return nil, err
	}
	t.setSpellings()
	return t, nil
}

// definer creates tables and columns.
type definer struct {
	conn   *conn
	logger *slog.Logger
}

// ensureTable looks for the table first, because IF NOT EXISTS needs the privilege to create one.
func (d definer) ensureTable(ctx context.Context, name sqltable.Name, columns string) error {
	if found, err := d.conn.hasTable(ctx, name); err != nil || found {
		return err
	}
	sql := fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s (%s)", d.conn.dialect().quoteTable(name), columns)
	return d.run(ctx, sql+d.conn.tableOptions(), nil)
}

func (d definer) addColumns(ctx context.Context, t *table) error {
	add := " " + t.dialect.addColumn + " "
	columns := strings.Join(t.columnDefinitions(t.missing()), ","+add)
	return d.run(ctx, "ALTER TABLE "+t.dialect.quoteTable(t.name)+add+columns, t)
}

// run executes and logs a CREATE TABLE or an ALTER TABLE. altered is nil for the former.
func (d definer) run(ctx context.Context, sql string, altered *table) error {
	shown := strings.ReplaceAll(sql, "\n\t", " ")
	if err := d.conn.define(ctx, sql, altered); err != nil {
		return fmt.Errorf("%w; the statement was: %s", err, shown)
	}
	d.logger.Info("defined a table in "+d.conn.dialect().label, "statement", shown)
	return nil
}

// definition returns the columns and the key of a new table.
func (t *table) definition() string {
	parts := t.columnDefinitions(knownFields(t.target))
	if len(t.target.Key) > 0 {
		parts = append(parts, "PRIMARY KEY ("+t.fieldNames(t.target.Key)+")")
	}
	return strings.Join(parts, ", ")
}

func (t *table) columnDefinitions(fields []schema.Field) (list []string) {
	for _, f := range fields {
		list = append(list, t.dialect.quote(f.Name)+" "+t.typeFor(f))
	}
	return list
}

// typeFor returns the type of a new column for f.
func (t *table) typeFor(f schema.Field) string {
	if hasField(t.target.Key, f.Name) {
		return t.dialect.columnType(f.Type, len(t.target.Key))
	}
	return t.dialect.columnType(f.Type, 0)
}

func (t *table) fieldNames(fields []schema.Field) string {
	var names []string
	for _, f := range fields {
		names = append(names, t.dialect.quote(f.Name))
	}
	return strings.Join(names, ", ")
}

// check reports all mismatches between the known fields and the columns. With any of them, every
// record would be refused, so they are errors of the sink. Otherwise the whole topic would end up
// in the table of rejects. A NOT NULL column without a field passes if a default, a trigger or a
// field that the pipeline does not know may fill it.
func (t *table) check() error {
	if t.own != nil { // the server has checked the statement
		return nil
	}

	var problems []string
	for _, f := range knownFields(t.target) {
		if i, ok := t.byName[f.Name]; !ok {
			problems = append(problems, fmt.Sprintf("there is no writable column %q: add it as %s, or change the pipeline",
				f.Name, t.typeFor(f)))
		} else if c := &t.columns[i]; !c.generated && !c.takes(f.Type) {
			problems = append(problems,
				fmt.Sprintf("column %q is %s, expected a type such as %s", f.Name, c.declared, t.typeFor(f)))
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
				fmt.Sprintf("column %q is generated, so it cannot take the key: change %s.key", c.name, t.dialect.section))
		}
	}
	// With a key, the check for its index is more precise.
	if t.target.KeepsRows && len(t.target.Key) == 0 && !t.mayConflict() {
		problems = append(problems, errNoConflicts.Error())
	}
	if len(problems) > 0 {
		return errors.New(strings.Join(problems, "; "))
	}
	return nil
}

func (t *table) noKeyIndex() error {
	return fmt.Errorf("there is no primary key or unique index on exactly (%s); add one, or change %s.key "+
		"(the PRIMARY KEY in SQL)",
		t.names(t.key), t.dialect.section)
}
