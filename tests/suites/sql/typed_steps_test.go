package sql

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/format"
)

// jsonWriters has the start of the description of each operator that may write JSON. Checkpoints hold
// their results, so rows in their place need a migration. The list must not grow.
var jsonWriters = []string{unnestWriter, `map sql("VERSION_ROW(`}

const unnestWriter = `flat_map sql("UNNEST_ROWS(`

func TestRandomPlansPassTypedRows(t *testing.T) {
	fused := 0
	for seed := range testrun.Number(t, "WEIR_SEEDS", 100) {
		script := newDialectCase(seed).onKafka(intoResults)
		c, err := config.Parse("job.sql", []byte(script), nil)
		if err != nil {
			continue // TestWeirAcceptsWhatFlinkAccepts counts the refusals
		}

		for _, o := range c.Graph.Operators {
			does := func(start string) bool { return strings.HasPrefix(o.Does, start) }
			if o.Out.Format != format.Row && o.Verb != "filter" && !slices.ContainsFunc(jsonWriters, does) {
				t.Errorf("%s writes %s with %s in\n%s", o.Name, o.Out.Format, o.Does, script)
			}
			if does(unnestWriter) && !o.In.Table {
				fused += expectFusedReaders(t, c.Graph, o.Name, topology.Fuse(operatorOf(t, o.New)))
			}
		}
	}
	if fused == 0 {
		t.Error("no step reads an UNNEST from registers")
	}
}

func operatorOf(t *testing.T, build func(topology.OperatorContext) (topology.Operator, error)) topology.Operator {
	op, err := build(topology.OperatorContext{})
	must(t, err)
	return op
}

// expectFusedReaders requires that a run takes the filters behind an operator, and the first map behind
// those. It returns their number.
func expectFusedReaders(t *testing.T, g *topology.Graph, name string, started any) (fused int) {
	run, ok := started.(interface{ Add(topology.Operator) bool })
	if !ok {
		t.Fatalf("%s starts no run", name)
	}

	for _, o := range g.Operators {
		if slices.Contains(o.From, name) && o.In.Format == format.JSON && (o.Verb == "filter" || o.Verb == "map") {
			if !run.Add(operatorOf(t, o.New)) {
				t.Fatalf("%s parses the JSON of %s for %s", o.Name, name, o.Does)
			}
			name = o.Name
			fused++
		}
	}
	return fused
}
