package expression

import (
	"testing"

	"github.com/expr-lang/expr/builtin"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
)

// The type checker of expr skips the arguments of an unknown method, so any call can stand there.
func TestAnUnknownMethodFailsWithAnyCallAsItsArgument(t *testing.T) {
	shape := format.Shape{Format: format.JSON}
	for _, name := range builtin.Names {
		for _, arguments := range []string{"", "a", "a, a", "a, a, a, a"} {
			source := "value.unknown(" + name + "(" + arguments + "))"
			if _, err := NewScope(shape).Compile(source); err != nil {
				continue
			}
			if _, _, err := evaluate(t, shape, source, record.Record{Value: []byte(`{"a":1}`)}); err == nil {
				t.Errorf("%s has a value", source)
			}
		}
	}
}
