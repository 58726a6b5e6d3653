package schema

import "slices"

// Kind is a type without its parameters. The comment of each kind gives its JSON form.
type Kind uint8

// The kinds.
const (
	// Any is any JSON value, such as that of a union of unlike types.
	Any Kind = iota
	// Bool is true or false.
	Bool
	// Int is a whole number that fits into an int64.
	Int
	// Float is a number, or one of the strings "NaN", "Infinity" and "-Infinity".
	Float
	// Decimal is a number without an exponent. Unsigned 64-bit ints are decimals of scale 0.
	Decimal
	// String is a string. The symbol of an enum is one too.
	String
	// Bytes is a string in standard base64 with padding.
	Bytes
	// UUID is a string such as "123e4567-e89b-12d3-a456-426614174000".
	UUID
	// Timestamp is an RFC 3339 string in UTC with Type.Scale digits after the seconds. Like a Date,
	// it may also be "infinity" or "-infinity".
	Timestamp
	// LocalTimestamp is a Timestamp without the final Z.
	LocalTimestamp
	// Date is a string such as "2026-01-31".
	Date
	// Time is a string such as "13:45:00.000", with Type.Scale digits after the seconds.
	Time
	// List is an array of Type.Element.
	List
	// Map is an object with any names and values of Type.Element.
	Map
	// Record is an object with Type.Fields.
	Record
)

// Type describes values in terms that all formats share. A recursive type is Any where it recurs,
// so a Type is a finite tree. Nobody changes a Type once it is built.
type Type struct {
	Kind     Kind
	Nullable bool
	// NullableIfNew marks the element type of a List or a Map. A derived Avro schema lets such an
	// element be null, unless the subject's earlier schema has it as not nullable. It then stays so,
	// because a registry or a consumer might refuse the change to nullable.
	NullableIfNew bool `json:"-"`
	// Precision is the number of digits of a Decimal, and 0 if that is not limited. Scale is the
	// number of digits after the point: 3, 6 or 9 for the kinds of time.
	Precision, Scale int
	Element          *Type   // of a List or a Map
	Fields           []Field // of a Record
	// Zoned marks a String that holds Debezium's ZonedTimestamp. Its text is that of a Timestamp of
	// scale 6, but a derived schema keeps it a string.
	Zoned bool
	// Verbatim marks an Any whose values a database stores as they are. Without it, a string that holds
	// an object or an array is parsed for a column of JSON.
	Verbatim bool `json:"-"`
	// Numeric marks an Any that is a number, of which a JSON Schema tells neither range nor scale.
	Numeric bool `json:"-"`
	// Marks names the records of an Avro union, if their fields alone do not tell them apart. A table
	// reads each as a BOOLEAN member.
	Marks []string `json:"-"`
	// Mixed marks a String that holds times of several forms. Declared lists the source fields from
	// which a time comes, as SOURCE.FIELD, if their sources declare them as times. Only the types
	// that the compiler infers have these two, and never those of a parsed schema.
	Mixed    bool
	Declared []string
	// Quotient marks a Decimal that comes from a division of decimals without a precision. The
	// compiler sets it in the types that it infers. A Parquet column with the mark rounds its
	// values to its scale.
	Quotient bool
}

// Field is a member of a record.
type Field struct {
	Name string
	Type *Type
}

// Field returns the type of the field called name, or nil if t has none.
func (t *Type) Field(name string) *Type {
	for _, f := range t.Fields {
		if f.Name == name {
			return f.Type
		}
	}
	return nil
}

// MarksOf returns the Marks of all the given types, each once.
func MarksOf(types ...*Type) (marks []string) {
	for _, t := range types {
		for _, name := range t.Marks {
			if !slices.Contains(marks, name) {
				marks = append(marks, name)
			}
		}
	}
	return marks
}
