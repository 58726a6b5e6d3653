package sqlsink

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/base/spill"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/report/verification"
)

// This file is the last step of a comparison; see compare.go.

// The flags of a comparedRow. A row of the table has none.
const (
	// expectedRow marks the last record of a Kafka key.
	expectedRow byte = 1 << iota
	// deletedRow means that the table should have no row for the key.
	deletedRow
	// changingRow means that the key has a record that the snapshot lacks.
	changingRow
	// misfitRow means that the table cannot store the record. The row then has only its key.
	misfitRow
	// movedRow means that the key has records in several partitions.
	movedRow
)

func flagIf(condition bool, flag byte) byte {
	if condition {
		return flag
	}
	return 0
}

// comparedRow is an actual row of the table, or an expected one.
type comparedRow struct {
	flags byte
	// values is nil if not even the key fits the table.
	values values
	// unwritten is true for each column for which the record has no field. Such a column is
	// neither compared nor repaired. It is nil for an actual row.
	unwritten []bool
	// key and value are those of the record. They are nil for an actual row.
	key, value []byte
}

// is reports whether the row has any of the flags.
func (r *comparedRow) is(flags byte) bool { return r.flags&flags != 0 }

func (r *comparedRow) writes(column int) bool { return r.unwritten == nil || !r.unwritten[column] }

// The first byte of an encoded field.
const (
	nullField byte = iota
	unwrittenField
	textField
)

func appendField(dst, text []byte) []byte {
	if text == nil {
		return append(dst, nullField)
	}
	return sized.Append(append(dst, textField), text)
}

// cutField splits off a field that appendField has written.
func cutField(encoded []byte) (text, rest []byte) {
	if encoded[0] != textField {
		return nil, encoded[1:]
	}
	text, rest, _ = sized.Cut(encoded[1:])
	return text, rest
}

// addRow adds a row to c.rows. It keeps none of the row's slices.
func (c *tableComparison) addRow(r comparedRow) error {
	if c.appends != nil {
		return c.addAppended(&r)
	}
	// Only a repair and the example of a misfit need the record's value.
	if !c.options.Repair && !r.is(misfitRow) {
		r.value = nil
	}

	encoded := appendField(appendField(append(c.encoded[:0], r.flags), r.key), r.value)
	for n, text := range r.values {
		if r.writes(n) {
			encoded = appendField(encoded, text)
		} else {
			encoded = append(encoded, unwrittenField)
		}
	}
	c.encoded = encoded
	return c.rows.Add(spill.Item{Key: c.sortKey(&r), Value: bytes.Clone(encoded)})
}

func decodeRow(encoded []byte) comparedRow {
	r := comparedRow{flags: encoded[0]}
	r.key, encoded = cutField(encoded[1:])
	r.value, encoded = cutField(encoded)
	for len(encoded) > 0 {
		r.unwritten = append(r.unwritten, encoded[0] == unwrittenField)
		var text []byte
		text, encoded = cutField(encoded)
		r.values = append(r.values, text)
	}
	return r
}

// sortKey returns bytes that are equal for the actual row of a key and for all its spellings.
func (c *tableComparison) sortKey(r *comparedRow) (key []byte) {
	if r.values == nil {
		return append([]byte{unwrittenField}, r.key...)
	}

	t := c.table
	for n, i := range t.key {
		text := r.values[n]
		// An older row may have a key such as {"id":"x"} whole; see wholeKey.
		if len(t.key) == 1 && t.columns[i].takesWholeKeys && t.namesItsColumn(text) {
			text = keyParts(t, text)[0]
			if member, err := lazyjson.Unquote([]byte{}, text); text[0] == '"' && err == nil {
				text = member
			}
		}
		if t.columns[i].mergesTexts && text != nil {
			text = bytes.ToLower(text)
		}
		key = appendField(key, text)
	}
	return key
}

// compareRows judges each group of rows with the same sort key.
func (c *tableComparison) compareRows(ctx context.Context) error {
	var key []byte
	var actual, expected []comparedRow
	var count int64
	err := c.rows.Drain(func(item spill.Item) error {
		if !bytes.Equal(item.Key, key) {
			if err := c.judge(ctx, actual, expected); err != nil {
				return err
			}
			key, actual, expected = item.Key, actual[:0], expected[:0]
			count++
			c.tell("compared %d keys", count)
		}

		if row := decodeRow(item.Value); row.is(expectedRow) {
			expected = append(expected, row)
		} else if len(actual) < maxRowsOfKey {
			actual = append(actual, row)
		} else {
			c.count(verification.Foreign, nil)
		}
		return ctx.Err()
	})
	if err != nil {
		return err
	}
	return c.judge(ctx, actual, expected)
}

// maxRowsOfKey limits the actual rows with one sort key that are held in memory. A unique index
// allows any number of rows whose key is NULL, and the job has written none of them.
const maxRowsOfKey = 100

// judge compares the rows of one key. There is more than one expected row only if several Kafka
// keys are spellings of that key. The table may then have the row of any of them.
func (c *tableComparison) judge(ctx context.Context, actual, expected []comparedRow) error {
	isChanging := slices.ContainsFunc(expected, func(r comparedRow) bool { return r.is(changingRow) })
	live := slices.IndexFunc(expected, func(r comparedRow) bool { return !r.is(deletedRow) })
	if len(expected) > 1 && !isChanging && c.only == nil {
		c.findMerged(actual, expected)
	}
	if len(actual) == 0 && live >= 0 {
		return c.found(ctx, verification.Missing, nil, &expected[live], isChanging)
	}

	for i := range actual {
		if live >= 0 && !isChanging {
			c.noteUnwritten(&actual[i], &expected[live])
		}
		var err error
		switch have := &actual[i]; {
		case slices.ContainsFunc(expected, func(want comparedRow) bool { return c.isEqual(have, &want) }):
			c.result.Equal++
		case live >= 0:
			err = c.found(ctx, verification.Different, have, &expected[live], isChanging)
		case len(expected) > 0:
			err = c.found(ctx, verification.Extra, have, &expected[0], isChanging)
		default:
			err = c.found(ctx, verification.Foreign, have, nil, false)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// findMerged counts the keys that have a row in the topic, but share it with another key in the table,
// as Ann and ann do in a citext column. One key in two notations, such as 7 and {"id":7}, has one row.
func (c *tableComparison) findMerged(actual, expected []comparedRow) {
	seen := map[string]bool{}
	var stored, others []*comparedRow
	for i := range expected {
		want := &expected[i]
		spelling := c.spellingOf(want.key)
		if want.is(deletedRow|misfitRow) || seen[spelling] {
			continue
		}
		seen[spelling] = true
		if slices.ContainsFunc(actual, func(have comparedRow) bool { return c.isEqual(&have, want) }) {
			stored = append(stored, want)
		} else {
			others = append(others, want)
		}
	}

	keys := slices.Concat(stored, others)
	for _, want := range keys[min(max(len(actual), 1), len(keys)):] {
		if c.count(verification.Merged, want) {
			e := c.example(verification.Merged, nil, want)
			e.Key = shorten(string(want.key))
			c.result.Examples = append(c.result.Examples, e)
		}
	}
}

// spellingOf returns the values in a Kafka key, without their notation.
func (c *tableComparison) spellingOf(key []byte) string {
	parts := keyParts(c.table, key)
	if parts == nil {
		return string(key)
	}
	var text []byte
	for _, part := range parts {
		text = append(append(text, bytes.Trim(part, `"`)...), 0)
	}
	return string(bytes.TrimSuffix(text, []byte{0}))
}

// noteUnwritten reports a value that the record would clear. The record may be older than the column,
// which somebody has then filled on purpose. So the value is neither right nor a difference.
func (c *tableComparison) noteUnwritten(have, want *comparedRow) {
	for n, i := range c.columns {
		if c.clearable[i] && !want.is(misfitRow) && !want.writes(n) && have.values[n] != nil {
			c.result.Skip("column %q has values in rows whose records lack that field", c.table.columns[i].name)
		}
	}
}

func (c *tableComparison) isEqual(have, want *comparedRow) bool {
	return !want.is(deletedRow|misfitRow) && len(c.differingColumns(have, want)) == 0
}

// differingColumns returns the indexes of the values outside the key that differ.
func (c *tableComparison) differingColumns(have, want *comparedRow) (list []int) {
	for n := len(c.table.key); n < len(c.columns); n++ {
		a, b := have.values[n], want.values[n]
		if want.writes(n) && ((a == nil) != (b == nil) || !bytes.Equal(a, b)) {
			list = append(list, n)
		}
	}
	return list
}

// found counts a difference, and passes it to the repair. have is nil for a missing row, and want
// for a foreign one.
func (c *tableComparison) found(
	ctx context.Context, f verification.Fault, have, want *comparedRow, isChanging bool,
) error {
	if c.only != nil && (want == nil || !c.only(want.key)) {
		return nil
	}
	if isChanging {
		c.result.Changing++
		return nil
	}
	if c.count(f, want) {
		c.result.Examples = append(c.result.Examples, c.example(f, have, want))
	}
	if c.repair == nil || want == nil || c.doubt(f, want) != "" {
		return nil
	}
	return c.repair.add(ctx, want.key, want.value)
}

// count adds a row with a fault to the result, and reports whether it should become an example.
func (c *tableComparison) count(f verification.Fault, want *comparedRow) (isExample bool) {
	if because := c.doubt(f, want); because != "" {
		return c.result.CountInDoubt(f, because)
	}
	return c.result.Count(f)
}

// example describes a difference. Of a different row, it shows only the columns that differ.
func (c *tableComparison) example(f verification.Fault, have, want *comparedRow) verification.Example {
	var all []int
	for n := range c.columns {
		all = append(all, n)
	}
	key, shown := all[:len(c.table.key)], all[len(c.table.key):]
	if f == verification.Different && !want.is(misfitRow) {
		shown = c.differingColumns(have, want)
	}

	e := verification.Example{Fault: f}
	if have != nil {
		e.Key, e.Actual = c.describe(have, key), new(c.describe(have, shown))
	} else if want.values != nil {
		e.Key = c.describe(want, key)
	} else {
		e.Key = shorten(string(want.key))
	}

	switch {
	case want == nil || want.is(deletedRow):
	case want.is(misfitRow):
		e.Expected = new(shorten(string(want.value)) + ", which does not fit the table")
	default:
		e.Expected = new(c.describe(want, shown))
	}
	return e
}

// describe returns some values of a row, as in: id = 7, name = 'Ann'.
func (c *tableComparison) describe(r *comparedRow, indexes []int) string {
	var parts []string
	for _, n := range indexes {
		column, text := &c.table.columns[c.columns[n]], string(r.values[n])
		switch {
		case !r.writes(n):
			continue
		case r.values[n] == nil:
			text = "NULL"
		case !column.isNumber() && column.class != boolClass:
			text = "'" + strings.ReplaceAll(text, "'", "''") + "'"
		}
		parts = append(parts, column.name+" = "+text)
	}
	return shorten(strings.Join(parts, ", "))
}
