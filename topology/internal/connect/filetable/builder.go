package filetable

import (
	"bytes"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/textfile"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// builder makes the table of one text.
type builder struct {
	*Source
	text  []byte
	table *Table
	// size is the number of bytes in the keys and rows so far, which maxTableBytes limits.
	size int
	// object is the row that is being read, without its closing brace.
	object []byte
}

// errorAt returns an error about the byte at offset.
func (b *builder) errorAt(offset int, format string, args ...any) error {
	before := b.text[:min(offset, len(b.text))]
	column := 1 + utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:])
	return &Error{
		fmt.Sprintf("%s:%d:%d", b.Path, textfile.LineAt(before, len(before)), column), fmt.Errorf(format, args...),
	}
}

// build checks that b.text is UTF-8 text, and reads its rows into b.table.
func (b *builder) build() error {
	// These are the signatures of a ZIP archive, such as .xlsx, and of the older .xls.
	if bytes.HasPrefix(b.text, []byte("PK\x03\x04")) || bytes.HasPrefix(b.text, []byte("\xd0\xcf\x11\xe0")) {
		return b.errorAt(0, "the file is a workbook or an archive; save the sheet as CSV UTF-8")
	}
	for at := 0; at < len(b.text); {
		r, size := utf8.DecodeRune(b.text[at:])
		// A NUL is valid UTF-8, but is taken as a sign of a binary file or another encoding.
		if r == 0 || r == utf8.RuneError && size == 1 {
			return b.errorAt(at, "the byte %#02x is not UTF-8 text; save the file as UTF-8", b.text[at])
		}
		at += size
	}
	b.text = bytes.TrimSuffix(b.text, []byte("\x1a")) // the Windows command copy appends Ctrl-Z
	switch {
	case len(bytes.TrimSpace(b.text)) == 0:
		return b.errorAt(0, "the file is empty")
	case b.CSV != nil:
		return b.readCSV()
	}
	return b.readJSON()
}

// add adds b.object to the table. offset is where the row begins in the text. A row that repeats an
// earlier one exactly is ignored, and a different row with the same key is an error.
func (b *builder) add(offset int) error {
	object := slices.Clip(slices.Concat(b.object, []byte("}")))
	key, err := b.keyOf(object)
	if err != nil {
		return b.errorAt(offset, "%w", err)
	}
	if first, taken := b.table.rows[string(key)]; taken {
		if bytes.Equal(first.object, object) {
			return nil
		}
		return b.errorAt(offset, "the key %.80q has a different row in line %d; remove one of them, or add a column to key",
			key, textfile.LineAt(b.text, first.offset))
	}
	b.size += len(key) + len(object)
	if b.size > maxTableBytes || b.table.Len() == maxRows {
		return b.errorAt(offset, "the table exceeds %d rows, or %d MiB as JSON; %s", maxRows, maxTableBytes>>20, useTopic)
	}
	b.table.rows[string(key)] = storedRow{object, offset}
	return nil
}

// keyOf returns the key of a row. A join looks the row up with the result of a key expression, such
// as shop or [shop, day], so both must give the same bytes for the same values. A key of one string
// is that string without quotes. Any other key is canonical JSON.
func (b *builder) keyOf(object []byte) ([]byte, error) {
	parts := make([][]byte, len(b.Key))
	if err := lazyjson.Fields(object, b.Key, parts); err != nil {
		return nil, err
	}
	for i, part := range parts {
		if part == nil || string(part) == "null" {
			return nil, fmt.Errorf("the row has no value for the key %s; fill it in, or remove the row", b.Key[i])
		}
		v, err := b.typed(b.Key[i], part)
		if err == nil && len(parts) == 1 && v.Kind() == row.IsString {
			return v.Text(), nil
		}
		if err == nil {
			parts[i], err = v.AppendCanonical(nil)
		}
		if err != nil {
			return nil, fmt.Errorf("key %s: %w", b.Key[i], err)
		}
	}
	if len(parts) == 1 {
		return parts[0], nil
	}
	return fmt.Appendf(nil, "[%s]", bytes.Join(parts, []byte(","))), nil
}

// typed converts a JSON value to the declared type of the field called name. The result is the value
// that an expression would get from that field.
func (b *builder) typed(name string, value []byte) (row.Value, error) {
	t := scalar.Storage(b.TypeOf(name))
	// A number that is declared as a decimal is parsed from its digits, so that none is lost.
	// Strings and null take the general way.
	if t == row.Decimal && value[0] != '"' && value[0] != 'n' {
		return row.ParseText(value, t)
	}
	v, err := row.FromJSON(value)
	if err != nil {
		return v, err
	}
	return v.As(t)
}
