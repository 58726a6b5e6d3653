package sqlsink

import (
	"context"
	"slices"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// constraints has the rules between rows by which a table can refuse a change for now. Columns are
// indexes into table.columns.
type constraints struct {
	// unique has the columns of each unique index and exclusion constraint.
	unique [][]int
	// isInexact is true if rows can conflict although their values in those columns differ, as with
	// an index on an expression, or with ranges that overlap.
	isInexact bool
	// parents has the table's foreign keys, and children has the foreign keys that refer to the table.
	parents, children []foreignKey
}

// foreignKey is a foreign key, as seen from one of its two tables.
type foreignKey struct {
	id           string
	columns      []int
	other        sqltable.Name
	otherColumns []string
}

// readConstraints runs the dialect's constraintQueries.
func readConstraints(ctx context.Context, c session, t *table) (*constraints, error) {
	all := &constraints{}
	for _, query := range t.dialect.constraintQueries {
		rows, err := c.query(ctx, query, t.name.Schema, t.name.Table)
		if err != nil {
			return nil, err
		}
		for len(rows) > 0 {
			n := 1
			for n < len(rows) && slices.Equal(rows[n][:2], rows[0][:2]) {
				n++
			}
			all.add(t, rows[:n])
			rows = rows[n:]
		}
	}
	return all, nil
}

// add adds the constraint that has the given rows, one for each column.
func (all *constraints) add(t *table, rows [][]string) {
	kind := rows[0][0]
	key := foreignKey{id: rows[0][1], other: sqltable.Name{Schema: rows[0][3], Table: rows[0][4]}}
	for _, r := range rows {
		i := t.indexOf(r[2])
		if i >= 0 {
			key.columns, key.otherColumns = append(key.columns, i), append(key.otherColumns, r[5])
		}
		all.isInexact = all.isInexact || kind == "inexact" || kind == "unique" && (i < 0 || t.columns[i].generated)
	}

	switch kind {
	case "parent":
		all.parents = append(all.parents, key)
	case "child":
		all.children = append(all.children, key)
	default:
		// Each partition of a table has a copy of its indexes.
		if !slices.ContainsFunc(all.unique, func(known []int) bool { return slices.Equal(known, key.columns) }) {
			all.unique = append(all.unique, key.columns)
		}
	}
}

// columns returns the columns that are in any of the constraints, in order.
func (all *constraints) columns() []int {
	columns := slices.Concat(all.unique...)
	for _, key := range slices.Concat(all.parents, all.children) {
		columns = append(columns, key.columns...)
	}
	slices.Sort(columns)
	return slices.Compact(columns)
}

func (all *constraints) isUnique(column int) bool {
	return slices.ContainsFunc(all.unique, func(columns []int) bool { return slices.Contains(columns, column) })
}

func hasColumn(keys []foreignKey, column int) bool {
	return slices.ContainsFunc(keys, func(key foreignKey) bool { return slices.Contains(key.columns, column) })
}

// otherTables returns the tables at the other end of the foreign keys.
func otherTables(keys []foreignKey) (names []sqltable.Name) {
	for _, key := range keys {
		names = append(names, key.other)
	}
	return names
}

// indexOf returns the index of the column with exactly this name, or -1.
func (t *table) indexOf(name string) int {
	return slices.IndexFunc(t.columns, func(c column) bool { return c.name == name })
}
