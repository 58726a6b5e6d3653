// Command counters is Weir with a keyed count as a Go function. "counters serve ADDRESS" runs the
// same count as an HTTP service. with_sdk.py implements that count with Weir's Python SDK, and
// with_quix.py with Quix Streams. TestCalls in tests/bench runs them.
package main

import (
	"fmt"
	"os"

	"github.com/weirstream/weir"
)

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

func main() {
	if len(os.Args) == 3 && os.Args[1] == "serve" {
		fmt.Fprintln(os.Stderr, serve(os.Args[2]))
		os.Exit(1)
	}
	weir.Main(weir.WithFunc("count", count))
}
