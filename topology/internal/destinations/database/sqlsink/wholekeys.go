package sqlsink

import "bytes"

// wholeKey is the complete JSON text of a key such as {"id":"x"}. If the key column id has a text
// type, the sink stores only x there. An older row may have the complete text as its key instead.
// useWholeKeys looks for such rows, and directs the changes to them.
type wholeKey struct {
	text cell
	// cell is the index in batch.cells of the row's key column.
	cell int
}

// setNamedTextKey fills the only key column of the batch's last row from a key such as {"id":"x"}.
// The column gets x, unless the field id of a value in this batch has held the key's complete text.
func (b *batch) setNamedTextKey(t *table, row []cell, key []byte) error {
	column := t.key[0]
	// The record's value has itself put the complete text of the key into the column, so that stays.
	if bytes.Equal(b.textOf(row[column]), key) {
		if b.askedWhole == nil {
			b.askedWhole = map[string]bool{}
		}
		b.askedWhole[string(key)] = true
		return nil
	}
	// An earlier record of this batch has used the complete text. Its row is not in the table yet,
	// so useWholeKeys would not find it.
	if b.askedWhole[string(key)] {
		return b.setKeyCell(&t.columns[column], &row[column], append(b.text, key...))
	}

	if err := b.setJSONKey(t, row, key); err != nil {
		return err
	}

	text := b.keep(append(b.text, key...))
	b.wholeKeys = append(b.wholeKeys, wholeKey{text: text, cell: len(b.cells) - len(row) + column})
	return nil
}

func (s *Sink) warnOfWholeKeys(t *table) {
	s.keepingWholeKeys.Do(func() {
		s.logger.Warn("existing rows keep a whole JSON object in their key column, but new rows get only its member; "+
			"convert the existing keys with an UPDATE",
			"table", t.name.String(), "column", t.columns[t.key[0]].name)
	})
}
