package sqlsink

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// table describes the sink's table as the catalog had it. It does not change once it is shared.
type table struct {
	target  *sqltable.Spec
	dialect *dialect
	// name always has a schema.
	name sqltable.Name
	// read is when the reading of the catalog began. It tells whether this description may be
	// stale.
	read time.Time
	// byName, byFolded and key hold indexes into columns. byName is by the exact name of a field,
	// and byFolded by the name in lower case. key is in the order of the key's parts.
	columns  []column
	byName   map[string]int
	byFolded map[string]int
	key      []int

	// rowSecurity is true for row-level security in PostgreSQL. refersToItself is true if a foreign
	// key of the table refers to the same table.
	rowSecurity, hasTriggers bool
	refersToItself           bool
	grouping                 grouping
	// needsSteps is true if a constraint may accept the last value of a key only after an earlier one: a
	// second unique index, or foreign keys that can form a cycle.
	needsSteps bool
	// mergesKeys is true if different Kafka keys can write one row.
	mergesKeys bool
	// looseColumn names a key column of a type, such as inet, for which the sink cannot tell which
	// Kafka keys are spellings of the same row, or is empty; see respelled.go.
	looseColumn string
	// refusesSpellings is true if a MySQL collation or prefix index treats different keys, such as
	// Ann and ann, as equal. The row of one cannot be written while that of the other exists.
	refusesSpellings bool
	// conflicts names each reason for which the row of one key can block another key, with its fix.
	conflicts []string
	// unique and needsTarget are set only if the sink leaves existing rows alone; see keep.go.
	// needsTarget is true if PostgreSQL has an exclusion constraint or a deferrable unique one.
	unique      []conflictIndex
	needsTarget bool
	// own is nil unless the sink has its own statement, whose parameters are then in columns; see own.go.
	own *ownStatement
	// warnings has a remedy for each message that the sink logs once.
	warnings map[string]string
	// spellings and topic are those of the Sink.
	spellings *spellings
	topic     string
}

type column struct {
	name string
	columnType
	notNull, hasDefault bool
	// generated is true for a computed column, which cannot be written. fixedIdentity is true for
	// GENERATED ALWAYS AS IDENTITY, which can be inserted but not updated.
	generated, fixedIdentity bool
	// autoIncrement is true for MySQL's AUTO_INCREMENT, whose counter follows any greater value.
	autoIncrement bool
	// tracksUpdates is true for MySQL's ON UPDATE CURRENT_TIMESTAMP.
	tracksUpdates bool
	// known is true if a known field or a part of the key has this column.
	known bool
	// always is true if every write includes this column, with NULL if the record lacks the field.
	// If it is false, the write for such a record omits the column.
	always bool
}

var errNoTable = errors.New("the table does not exist; create it, or set create: true " +
	"('weir.postgres.create' or 'weir.mysql.create' in SQL)")

// readTable reads the catalog. It returns errNoTable if there is no such table.
func readTable(ctx context.Context, c session, target *sqltable.Spec) (*table, error) {
	if target.Statement != nil {
		return readForStatement(ctx, c, target)
	}
	t := &table{
		target: target, dialect: c.dialect(), name: target.Table, read: time.Now(),
		byName: map[string]int{}, warnings: map[string]string{},
	}
	if err := c.readCatalog(ctx, t); err != nil {
		return t, err
	}
	t.fitColumns()
	if target.Update != nil { // every record of a key counts
		t.grouping = max(t.grouping, inOrder)
	}
	if target.KeepsRows {
		return t, c.readUnique(ctx, t)
	}
	return t, nil
}

// knownColumns returns the writable columns of the known fields.
func (t *table) knownColumns() []int {
	var columns []int
	for i, column := range t.columns {
		if column.known && !column.generated {
			columns = append(columns, i)
		}
	}
	return columns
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
