package weir_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/weirstream/weir"
)

type click struct {
	Page string `json:"page"`
}

// visit collects the pages of a user, and emits them after a minute without a click.
func visit(c *weir.Context[[]string, []string], e weir.Event[click]) error {
	pages, _ := c.State()
	switch {
	case e.Timer == "idle":
		c.Emit(pages)
		c.ClearState()
	case e.Value != nil:
		c.SetState(append(pages, e.Value.Page))
		c.SetTimer("idle", c.Now().Add(time.Minute))
	}
	return nil
}

// The main function of a weir binary whose pipelines can use "process: visit".
func ExampleWithFunc() {
	weir.Main(weir.WithFunc("visit", visit))
}

// A Go test can run the tests of a pipeline with its functions. They use a virtual clock.
func ExampleRun() {
	args := []string{"test", "--crash", "testdata/visits_test.yaml"}
	status := weir.Run(context.Background(), args, io.Discard, os.Stderr, weir.WithFunc("visit", visit))
	fmt.Println("exit status", status)
	// Output: exit status 0
}
