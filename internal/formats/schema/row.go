package schema

// Form tells how a Cell holds its value.
type Form uint8

// The forms. All but JSONForm spare an encoder the parsing of the value.
const (
	// JSONForm has valid JSON without surrounding space in Cell.Text. A nil text is an absent value.
	JSONForm Form = iota
	// StringForm has the characters of a string in Cell.Text, as valid UTF-8.
	StringForm
	// IntForm has an int64 in Cell.Bits.
	IntForm
	// FloatForm has the bits of a finite float64 other than zero in Cell.Bits.
	FloatForm
)

// Cell is the value of one column of a row, or of one member of an object. In any form it stands for
// a JSON value, and is encoded as that would be. The zero Cell is an absent value.
type Cell struct {
	Text []byte
	Bits uint64
	Form Form
}

// IsAbsent reports whether c has no value, not even null.
func (c *Cell) IsAbsent() bool { return c.Form == JSONForm && c.Text == nil }

// IsNull reports whether c is null.
func (c *Cell) IsNull() bool { return c.Form == JSONForm && string(c.Text) == "null" }

// RowEncoder is an Encoder that also takes the members of an object as typed cells.
type RowEncoder interface {
	// Bind sets the names of the cells of each row. It reports false if the message is no plain record,
	// or lacks one of those fields. The caller must then use Encode.
	Bind(columns []string) bool
	// EncodeRow appends the payload that Encode gives for the JSON object of the row, which must not
	// exceed MaxDecodedBytes. If it reports false, Encode has the result or the error.
	EncodeRow(dst []byte, row []Cell) (out []byte, ok bool)
}
