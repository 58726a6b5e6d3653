package weir_test

import (
	"fmt"
	"os"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// maxSize is a verb that drops the records whose value is longer than a number of bytes.
var maxSize = verb.Verb{
	Property: verb.Property{Name: "max_size", Doc: "Size in bytes of the largest value that passes."},
	Compile: func(c *verb.Compiler) verb.Compiled {
		limit := int(c.Int(c.Args.Get("max_size"), 1, 1<<30))
		fits := verb.Func(func(_ *record.Batch, r *record.Record) (bool, error) { return len(r.Value) <= limit, nil })
		return verb.Compiled{
			PassesValues: true,
			New:          func(ctx *verb.Context) (verb.Operator, error) { return ctx.Each(fits), nil },
		}
	},
}

// The main function of a weir binary that has one more verb.
func ExampleMain() {
	weir.Main(weir.WithVerb(maxSize))
}

// WithVerb gives a verb to every command. A test can load a pipeline with the same verb.
func ExampleWithVerb() {
	verbs, err := topology.NewRegistry(maxSize)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return
	}
	c, err := config.Load(config.Options{File: "testdata/max-size.yaml", Verbs: verbs})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return
	}
	fmt.Println(c.Graph.Operators[0].Does)
	// Output: max_size 1024
}
