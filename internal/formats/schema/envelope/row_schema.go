package envelope

import "bytes"

// RowSchema tells what the schema inside a key or a value has done to its columns.
type RowSchema struct {
	present   bool
	converter *converter
}

// ValueSchema returns a RowSchema that follows the calls of Value.
func (u *Unwrapper) ValueSchema() *RowSchema { return &u.values.schema }

// KeySchema returns a RowSchema that follows the calls of Key.
func (u *Unwrapper) KeySchema() *RowSchema { return &u.keys.schema }

// HasSchema reports whether there is a schema.
func (s *RowSchema) HasSchema() bool { return s.present }

// HasTimes reports whether the schema turns numbers in a column into the text of times.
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
	return bytes.TrimSuffix(bytes.TrimPrefix(u.values.prefix, []byte(`{"schema":`)), []byte(`,"payload":`))
}
