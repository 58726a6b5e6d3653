package check

import (
	"slices"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/row"
)

// A key is stored as text. So after an operator with "key: shop", later operators read shop as a
// string, unless its source declares a type. With "key: shop as int", the operator states the type
// itself, and they get a number.

// compileKey compiles a key with an optional type. It returns nil after an error.
func (c *compilation) compileKey(path string, scope *expression.Scope, source string) *expression.Program {
	key, typeName := dag.CutKeyType(source)
	program := c.compile(path, scope, key)
	switch known := []string{"int", "float", "decimal", "bool"}; {
	case program == nil || typeName == "":
		return program
	case !slices.Contains(known, typeName):
		c.fault(path, "%q is not a type of a key%s", typeName, args.OneOf(typeName, known))
	// An attribute is a part of the Kafka record, such as offset.
	case expression.Attribute(key) || program.Constant():
		c.fault(path, "%s is not a field, expected the name of a field before as; a map can copy it into one", key)
	default:
		t, _ := row.ParseType(typeName)
		return program.As(t)
	}
	return nil
}
