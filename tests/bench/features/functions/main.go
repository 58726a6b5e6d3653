// Command functions is Weir with the Go functions that package features calls. They do almost
// nothing, so that the benchmark measures the cost of a call.
package main

import (
	"strings"

	"github.com/weirstream/weir"
)

type arguments struct{ Text string }

func lowered(a arguments) (string, error) { return strings.ToLower(a.Text), nil }

type result struct {
	N int64 `json:"n"`
}

// numbered emits the number of each row within its key.
func numbered(c *weir.Context[int64, result], _ weir.Event[struct{}]) error {
	n, _ := c.State()
	c.SetState(n + 1)
	c.Emit(result{n + 1})
	return nil
}

func main() {
	weir.Main(weir.WithScalarFunc("lowered", lowered), weir.WithFunc("numbered", numbered))
}
