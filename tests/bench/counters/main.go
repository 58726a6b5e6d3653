// Command counters is Weir with a keyed count as a Go function. The Python files beside it are the same
// count with the SDK and with Quix Streams. TestCalls in tests/bench runs them.
package main

import "github.com/weirstream/weir"

type view struct {
	Status int `json:"status"`
}

type total struct {
	Count int64 `json:"count"`
}

func count(c *weir.Context[int64, total], _ weir.Event[view]) error {
	n, _ := c.State()
	c.SetState(n + 1)
	c.Emit(total{n + 1})
	return nil
}

func main() { weir.Main(weir.WithFunc("count", count)) }
