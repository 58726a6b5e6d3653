package envelope

import "bytes"

// RowSchema tells whether a key or a value had a schema in its Connect envelope, and in which
// columns this package has therefore rewritten numbers as dates, times or timestamps. Package
// dbcolumn needs this when it converts the row to the declared column types: if such a column is
// declared as a number, it undoes the rewrite.
type RowSchema struct {
	present   bool
	converter *converter
}

// ValueSchema returns the RowSchema of the last value. Later calls of Value update it in place.
func (u *Unwrapper) ValueSchema() *RowSchema { return &u.values.schema }

// KeySchema returns the RowSchema of the last key. Later calls of Key update it in place.
func (u *Unwrapper) KeySchema() *RowSchema { return &u.keys.schema }

// HasSchema reports whether there is a schema.
func (s *RowSchema) HasSchema() bool { return s.present }

// HasTimes reports whether the column, or a part of it, is a time by the schema, and so is
// rewritten from a number to text.
func (s *RowSchema) HasTimes(column string) bool { return s.converter.field(column).hasTimes() }

func (c *converter) hasTimes() bool {
	if c == nil {
		return false
	}
	for _, inner := range c.fields {
		if inner.hasTimes() {
			return true
		}
	}
	return c.kind == convertTime || c.element.hasTimes()
}

// SchemaText returns the schema inside the last change event, or nil.
func (u *Unwrapper) SchemaText() []byte {
	if !u.values.schema.present {
		return nil
	}
	// prefix is the text of the record up to its payload.
	return bytes.TrimSuffix(bytes.TrimPrefix(u.values.prefix, []byte(`{"schema":`)), []byte(`,"payload":`))
}
