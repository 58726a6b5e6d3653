package parquetfile

import "github.com/parquet-go/parquet-go"

// Shape tells how a Node holds its values.
type Shape int

// The shapes.
const (
	Leaf Shape = iota
	Record
	List
	Map
)

// Node tells a Shredder where a value at any depth of a row goes. Nobody changes it after its first use.
type Node struct {
	Shape Shape
	// Name is the node's name in errors.
	Name string
	// The leaves at or below the node are the columns in [First, End).
	First, End int
	Required   bool
	// Children are the fields of a record, the element of a list, or the key and the value of a map.
	Children []*Node
	// Fields has the index in Children for each member that an object may have, if the node is a record.
	Fields map[string]int

	// The remaining fields describe a leaf.
	Kind  parquet.Kind
	Parse Parser
	// IsText is true if Parse returns the characters of any string.
	IsText bool
	// Misfit is the error for a value that Parse refuses.
	Misfit error
	// Default is the plain form of a missing value, or nil for null.
	Default []byte
	// FromText appends the JSON for a value that arrives as plain text, as the key of a map does. A
	// key with IsText needs none.
	FromText func(dst, text []byte) []byte
}

// Policy is what the sinks do differently when they shred a row.
type Policy struct {
	// Noun precedes the name of a Node in errors.
	Noun string
	// LeftOut is called for a member without a column, unless that is null. If LeftOut is nil, such a
	// member is an error, which ends with NoColumnHint.
	LeftOut      func(field []byte)
	NoColumnHint string
	// TooLargeHint ends the error for a row with too many values.
	TooLargeHint string
}
