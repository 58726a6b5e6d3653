package sql

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/verb"
)

// regroupedRow begins the description of the only step of these scripts that may write JSON. It follows the
// aggregate that gives ranked rows the key of their sink, whose state has each row as JSON.
const regroupedRow = `map sql("VERSION_ROW(`

func TestRandomPlansPassTypedRows(t *testing.T) {
	fused := 0
	for seed := range testrun.Seeds(t, 100) {
		script := newDialectCase(seed).onKafka(intoResults)
		c, err := config.Parse("job.sql", []byte(script), nil)
		if err != nil {
			continue // TestWeirAcceptsWhatFlinkAccepts counts the refusals
		}

		for _, o := range c.Graph.Operators {
			if o.Out.Format != format.Row && o.Verb != "filter" && !strings.HasPrefix(o.Does, regroupedRow) {
				t.Errorf("%s writes %s with %s in\n%s", o.Name, o.Out.Format, o.Does, script)
			}
			if o.Verb == "flat_map" && !o.In.Table {
				fused += expectFusedReaders(t, c.Graph, o.Name, topology.Fuse(operatorOf(t, o.New)))
			}
		}
	}
	if fused == 0 {
		t.Error("no step reads an UNNEST from registers")
	}
}

func operatorOf(t *testing.T, build func(topology.OperatorContext) (verb.Operator, error)) verb.Operator {
	op, err := build(topology.OperatorContext{})
	must(t, err)
	return op
}

// expectFusedReaders requires that a run takes the filters behind an operator, and the first map behind
// those. It returns their number.
func expectFusedReaders(t *testing.T, g *topology.Graph, name string, started any) (fused int) {
	run, ok := started.(interface{ Add(verb.Operator) bool })
	if !ok {
		t.Fatalf("%s starts no run", name)
	}

	for _, o := range g.Operators {
		if slices.Contains(o.From, name) && (o.Verb == "filter" || o.Verb == "map") {
			if !run.Add(operatorOf(t, o.New)) {
				t.Fatalf("%s reads the encoded rows of %s for %s", o.Name, name, o.Does)
			}
			name = o.Name
			fused++
			if o.Verb == "map" {
				break
			}
		}
	}
	return fused
}
