package waiting

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// These are the graph searches for rewired.go, which finds the readers that would miss or repeat
// waiting records. A reader can get a record once for each path. If a sink reads both orders and
// unique, and unique reads orders, then the path count of orders is 2, and that of unique is 1. The
// direct edge from orders is a bypass of unique.

// wiring tells which streams the operators of a pipeline read. It has no stages.
type wiring struct {
	// operators lists each operator after its inputs.
	operators []string
	// inputs has the streams that each operator reads. A source has no element.
	inputs map[string][]string
}

// wiringOf returns the wiring of b, with rename applied to every name.
func wiringOf(b *blueprint.Blueprint, rename func(string) string) wiring {
	w := wiring{inputs: map[string][]string{}}
	for i := range b.Operators {
		if o := &b.Operators[i]; !stage.IsKind(o.StateKind) {
			name := rename(o.Name)
			w.operators, w.inputs[name] = append(w.operators, name), diff.RenameAll(o.From, rename)
		}
	}
	return w
}

// pathCounts returns the number of paths from each source and operator to a reader of streams. A
// path may start at one of stops, but not pass it. The counts can exceed the range of an integer.
func (w wiring) pathCounts(streams []string, stops ...string) map[string]float64 {
	counts := map[string]float64{}
	for _, name := range streams {
		counts[name]++
	}
	for _, name := range slices.Backward(w.operators) {
		if counts[name] > 0 && !slices.Contains(stops, name) {
			for _, input := range w.inputs[name] {
				counts[input] += counts[name]
			}
		}
	}
	return counts
}

// bypass returns the edges on which records get from origins to a reader of streams without passing
// the operator avoid. origins has the path counts of the streams upstream of avoid. An edge is
// {from, to}, where to is "" for the reader.
func (w wiring) bypass(origins map[string]float64, avoid string, streams []string) (edges [][2]string) {
	// reached has the operators that get records from origins on a path around avoid.
	reached := map[string]bool{}
	connect := func(inputs []string, to string) {
		for _, from := range inputs {
			if from != avoid && (reached[from] || origins[from] > 0) {
				reached[to], edges = true, append(edges, [2]string{from, to})
			}
		}
	}
	upstream := w.pathCounts(streams, avoid)
	for _, name := range w.operators {
		if name != avoid && upstream[name] > 0 {
			connect(w.inputs[name], name)
		}
	}
	connect(streams, "")
	return edges
}
