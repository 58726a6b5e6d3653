package check

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/row"
)

// cutKeyType splits a key such as "shop as int". It returns any other key whole, with an empty type.
// No expression consists of three such names.
func cutKeyType(source string) (key, typeName string) {
	words := strings.Fields(source)
	if len(words) == 3 && dag.IsName(words[0]) && words[1] == "as" && dag.IsName(words[2]) {
		return words[0], words[2]
	}
	return source, ""
}

// compileKey compiles a key with an optional type. It returns nil after a fault.
func (c *compilation) compileKey(path string, scope *expression.Scope, source string) *expression.Program {
	key, typeName := cutKeyType(source)
	program := c.compile(path, scope, key)
	switch known := []string{"int", "float", "decimal", "bool"}; {
	case program == nil || typeName == "":
		return program
	case !slices.Contains(known, typeName):
		c.fault(path, "%q is not a type of a key%s", typeName, args.OneOf(typeName, known))
	case expression.Attribute(key) || program.Constant():
		c.fault(path, "%s is not a field, expected the name of a field before as; a map can copy it into one", key)
	default:
		t, _ := row.ParseType(typeName)
		return program.As(t)
	}
	return nil
}
