package sqlsink

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// ON DUPLICATE KEY UPDATE changes the row with which a new one conflicts in any unique index, under
// that index's collation. An upsert of ann would overwrite Ann, and a new customer would overwrite
// the one with the same e-mail address. keyGuard makes the statement fail in both cases, which
// counts as a conflict. readKeys collects the possible reasons, for the message about that conflict.

const (
	myIndexesQuery = "SELECT index_name, column_name, sub_part FROM information_schema.statistics" +
		myOfTable + " AND non_unique = 0 ORDER BY index_name, seq_in_index"

	myReferences      = " FROM information_schema.key_column_usage"
	myToTable         = "referenced_table_schema = $1 AND referenced_table_name = $2"
	myReferencesQuery = "SELECT " + myToTable + myReferences + myOfTable + " AND referenced_table_name IS NOT NULL"
	myReferencedQuery = "SELECT referenced_column_name" + myReferences + " WHERE " + myToTable
)

// uniqueIndex is a primary key or a unique index. An indexed expression has "" as its column.
type uniqueIndex struct {
	name    string
	columns []string
}

// indexesOf groups the rows of myIndexesQuery by index. Each row has the name of the index, a
// column, and the length of the indexed prefix if there is one.
func indexesOf(rows [][]string) (all []uniqueIndex) {
	for _, r := range rows {
		if len(all) == 0 || all[len(all)-1].name != r[0] {
			all = append(all, uniqueIndex{name: r[0]})
		}
		last := &all[len(all)-1]
		last.columns = append(last.columns, r[1])
	}
	return all
}

// keyGuard returns the first assignment of an upsert, which fails if the existing row has another
// key than the new one. ~0 is the largest unsigned integer, so adding 1 for differing keys raises
// an overflow error. For equal keys, the assignment changes nothing. Texts are compared by their
// bytes.
//
// Assigning NULL would not do, because an AUTO_INCREMENT column takes that for 0. A subquery that
// fails would not do either, because TiDB runs it for every row.
func keyGuard(t *table) string {
	var same []string
	for _, i := range t.key {
		format := "%s = VALUES(%[1]s)"
		if myCodecOf(&t.columns[i]).collation != "" {
			format = "CAST(%s AS BINARY) = CAST(VALUES(%[1]s) AS BINARY)"
		}
		same = append(same, fmt.Sprintf(format, sqltable.Quote(t.columns[i].name)))
	}
	return fmt.Sprintf("%s = IF(~0 + ((%s) IS NOT TRUE), %[1]s, NULL)",
		t.names(t.key[:1]), strings.Join(same, " AND "))
}

// exactCollation returns what a message recommends for a key column that must be compared byte by
// byte: the server's exact collation, or varbinary if it has none. utf8mb4_bin would not do, because
// it ignores trailing spaces.
func (c *mySession) exactCollation() string {
	return cmp.Or(c.my.ExactCollation, "the type varbinary")
}

// readKeys finds the ways in which the rows of different keys affect each other. It sets
// t.grouping, t.conflicts, t.refersToItself and t.needsSteps. It fails if no unique index is on exactly
// the key.
func (c *mySession) readKeys(ctx context.Context, t *table) error {
	if len(t.key) == 0 || len(t.key) < len(t.target.Key) { // table.check reports a missing column
		return nil
	}
	parts, err := c.about(ctx, t, myIndexesQuery)
	if err != nil {
		return err
	}
	references, err := c.about(ctx, t, myReferencesQuery)
	if err != nil {
		return err
	}

	indexes := indexesOf(parts)
	if !slices.ContainsFunc(indexes, t.isOnKey) {
		return t.noKeyIndex()
	}
	t.refersToItself = slices.ContainsFunc(references, func(r []string) bool { return isTrue(r[0]) })
	t.needsSteps = len(indexes) > 1
	if !t.needsSteps && len(references) > 0 {
		if t.needsSteps, err = hasAny(c.about(ctx, t, myReferencedQuery)); err != nil {
			return err
		}
	}
	// With further constraints or triggers, rows can depend on each other, so every change must be
	// written, in order. Upserts may still share a statement, because the server runs all checks and
	// triggers row by row.
	if len(indexes) > 1 || len(references) > 0 || t.hasTriggers {
		t.grouping = inOrder
	}

	if t.target.KeepsRows { // the rest concerns upserts
		return nil
	}
	for _, index := range slices.DeleteFunc(indexes, t.isOnKey) {
		t.conflicts = append(t.conflicts, fmt.Sprintf("both have one value in the unique index %s on (%s), "+
			"so change the value or drop the index", index.name, strings.Join(index.columns, ", ")))
	}
	c.noteLooseKeys(t, parts)
	warnOfSurrogate(t)
	return nil
}

// isOnKey reports whether an index has exactly the columns of the key.
func (t *table) isOnKey(index uniqueIndex) bool {
	isOutside := func(i int) bool { return !slices.Contains(index.columns, t.columns[i].name) }
	return len(index.columns) == len(t.key) && !slices.ContainsFunc(t.key, isOutside)
}

// noteLooseKeys adds to t.conflicts the collations and prefix indexes under which different keys
// are equal. In such a table, if the key Ann becomes ann, the new row is parked until the old one
// is deleted. The collation of an enum or a set does not count, because the sink writes only its
// exact labels. indexParts has the rows of myIndexesQuery; see indexesOf.
func (c *mySession) noteLooseKeys(t *table, indexParts [][]string) {
	note := func(cause, fix string) {
		t.refusesSpellings = true
		t.conflicts = append(t.conflicts, cause+" takes both keys for equal, so "+fix)
	}

	for _, i := range t.key {
		name, my := t.columns[i].name, myCodecOf(&t.columns[i])
		isExact := strings.HasSuffix(my.collation, "_nopad_bin") || strings.HasSuffix(my.collation, "_0900_bin")
		if my.collation != "" && my.labels == nil && !isExact {
			note(fmt.Sprintf("the collation %s of column %q", my.collation, name), "change it to "+c.exactCollation())
		}
		if slices.ContainsFunc(indexParts, func(r []string) bool { return r[1] == name && r[2] != "" }) {
			note(fmt.Sprintf("the index on a prefix of column %q", name), "index the whole column")
		}
	}
}

// warnOfSurrogate warns of an AUTO_INCREMENT column that no known field fills, and that is smaller
// than a bigint. An upsert uses up a value even if it only updates a row, so an int lasts 25 days
// at 1,000 updates a second.
func warnOfSurrogate(t *table) {
	for i := range t.columns {
		c := &t.columns[i]
		if my := myCodecOf(c); my.autoIncrement && !c.known && my.name != "bigint" {
			const message = "each update uses up an AUTO_INCREMENT value, and writes fail when none is left"
			t.warnings[message] = fmt.Sprintf("change column %q to bigint", c.name)
		}
	}
}
