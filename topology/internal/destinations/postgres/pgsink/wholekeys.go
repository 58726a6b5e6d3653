package pgsink

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/weirstream/weir/internal/remote/postgres"
)

// wholeKey is the text of a key such as {"id":"x"} whose text column gets only the x. Release
// 23b9540 stored the whole text, so the table may have the row under that.
type wholeKey struct {
	text cell
	// cell is the index in batch.cells of the row's key column.
	cell int
}

// setNamedTextKey fills the only key column of the batch's last row from a key that names it.
func (b *batch) setNamedTextKey(t *table, row []cell, key []byte) error {
	column := t.key[0]
	if bytes.Equal(b.textOf(row[column]), key) { // the value asks for the whole key
		if b.askedWhole == nil {
			b.askedWhole = map[string]bool{}
		}
		b.askedWhole[string(key)] = true
		return nil
	}
	if b.askedWhole[string(key)] { // the row is not in the table yet
		return b.setKeyCell(&t.columns[column], &row[column], append(b.text, key...))
	}

	if err := b.setJSONKey(t, row, key); err != nil {
		return err
	}

	text := b.keep(append(b.text, key...))
	b.wholeKeys = append(b.wholeKeys, wholeKey{text: text, cell: len(b.cells) - len(row) + column})
	return nil
}

// useWholeKeys points the changes of c.batch at the rows that exist under their whole keys. It locks
// those rows, so that an administrator can convert the keys while the job runs.
func useWholeKeys(ctx context.Context, c *conn, t *table) error {
	b := &c.batch
	if len(b.wholeKeys) == 0 {
		return nil
	}

	texts := make([]string, len(b.wholeKeys))
	for i, k := range b.wholeKeys {
		texts[i] = string(b.textOf(k.text))
	}
	list, err := json.Marshal(texts)
	if err != nil {
		return err
	}

	column := &t.columns[t.key[0]]
	find := fmt.Sprintf(`SELECT k.n - 1 FROM json_array_elements_text($1::json) WITH ORDINALITY AS k(whole, n)
		JOIN %s AS t ON t.%s = k.whole::%s FOR KEY SHARE OF t`, t.name, postgres.Quote(column.name), column.cast)
	rows, err := c.query(ctx, find, string(list))
	if err != nil {
		return err
	}

	for _, r := range rows {
		i, _ := strconv.Atoi(r[0]) // an ordinality
		b.cells[b.wholeKeys[i].cell] = b.wholeKeys[i].text
	}
	b.usedWholeKeys = len(rows) > 0
	return nil
}

func (s *Sink) warnOfWholeKeys(t *table) {
	s.keepingWholeKeys.Do(func() {
		s.logger.Warn("existing rows keep a whole JSON object in their key column, but new rows get only its member; "+
			"convert the existing keys with an UPDATE",
			"table", t.name.String(), "column", t.columns[t.key[0]].name)
	})
}
