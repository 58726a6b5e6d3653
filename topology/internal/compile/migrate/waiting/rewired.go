package waiting

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// A record that waits in an operator has reached the other readers of that operator's input, but
// not the readers downstream of the operator. A reader that trades a path through the operator for
// a path around it therefore misses the record. After the opposite trade it gets the record twice.
// A reader that only gains or only loses a path gets what the old or the new pipeline would give
// it.
//
// Here an edit takes a sink off a deduplication, in which orders wait for the watermark:
//
//	stored:  orders -> unique -> sink
//	now:     orders -+-> unique -> ...
//	                 +-> sink
//
// This file finds such readers, and moved_readers.go refuses the edit if records do wait.
//
// ../../doc.go defines "transition" and "blueprint".

// rewiring compares the wiring of two pipelines. Both use the names of the checkpoint.
type rewiring struct {
	before, now wiring
	// current maps the stored name of each continuing operator to its new name. stored is the inverse.
	current, stored map[string]string
}

func newRewiring(before, now *blueprint.Blueprint, transitions decision.List) *rewiring {
	r := &rewiring{current: map[string]string{}, stored: map[string]string{}}
	for _, t := range transitions.Continuing() {
		was, is := stepname.Owner(t.From), stepname.Owner(t.To)
		r.current[was], r.stored[is] = is, was
	}
	r.before, r.now = wiringOf(before, func(name string) string { return name }), wiringOf(now, r.storedName)
	return r
}

// readers returns the inputs of the continuing operators and the output topics. All their streams
// have the names of the checkpoint.
func (r *rewiring) readers(before, now *blueprint.Blueprint) []streamReader {
	all := slices.Concat(r.operatorReaders(before, now), sinkReaders(before, now))
	for i := range all {
		all[i].now = diff.RenameAll(all[i].now, r.storedName)
	}
	return all
}

// storedName returns the name that a stream of the new pipeline has in the checkpoint. A new
// operator that reuses the name of a renamed one gets a prefix, which keeps the two apart.
func (r *rewiring) storedName(name string) string {
	if was, ok := r.stored[name]; ok {
		return was
	}
	if _, taken := r.current[name]; taken { // the operator that had this name was renamed
		return "new " + name
	}
	return name
}

// streamReader is an output topic or one input of an operator, with its streams in both pipelines.
// name is that of the sink or the operator, and topic is empty for an operator.
type streamReader struct {
	name, topic string
	// before and now are the streams that the reader takes in the stored and the new pipeline.
	before, now []string
}

// operatorReaders returns two readers for each continuing operator, one for each side. The right
// one has no streams unless the operator has two inputs.
func (r *rewiring) operatorReaders(before, now *blueprint.Blueprint) (readers []streamReader) {
	for i := range now.Operators {
		is := &now.Operators[i]
		if was := before.Operator(r.stored[is.Name]); was != nil {
			wasLeft, wasRight := inspect.JoinSides(was)
			left, right := inspect.JoinSides(is)
			readers = append(readers, streamReader{is.Name, "", wasLeft, left}, streamReader{is.Name, "", wasRight, right})
		}
	}
	return readers
}

// sinkReaders returns a reader for each output topic, because a sink may be renamed or split
// freely.
func sinkReaders(before, now *blueprint.Blueprint) (readers []streamReader) {
	seen := map[string]bool{}
	for _, s := range now.Sinks {
		if !seen[s.Topic] {
			readers = append(readers, streamReader{
				s.Name, s.Topic, inspect.WrittenTo(before, s.Topic), inspect.WrittenTo(now, s.Topic),
			})
		}
		seen[s.Topic] = true
	}
	return readers
}

// moved reports whether the nearest continuing operators before a reader have changed. If they have
// not, any rewiring lies further upstream. Those operators are readers too, and are judged by
// themselves.
//
// pathCounts gives the number of paths from each source and operator to the reader. A path may start
// at one of stops, but not pass it.
func (r *rewiring) moved(reader streamReader) bool {
	stops := slices.Collect(maps.Keys(r.current))
	was, is := r.before.pathCounts(reader.before, stops...), r.now.pathCounts(reader.now, stops...)
	return slices.ContainsFunc(stops, func(name string) bool { return was[name] != is[name] })
}

// crossed returns the continuing operators whose waiting records a reader misses, and those whose
// records it repeats.
//
// A reader misses them if it has fewer paths through the operator than before, and a new edge around
// it. It repeats them if it has more paths through the operator, and has lost an edge around it.
//
// In the example, the sink had one path through unique, and now has none. Its edge from orders is
// new. So it misses the orders that wait in unique.
func (r *rewiring) crossed(reader streamReader) (missed, repeated []string) {
	was, is := r.before.pathCounts(reader.before), r.now.pathCounts(reader.now)
	equal := func(a, b [2]string) bool { return a == b }
	for _, name := range r.before.operators {
		if r.current[name] == "" || was[name] == is[name] {
			continue
		}
		// origins has the streams upstream of name. had and has are the edges {from, to} by which their
		// records reach the reader around name. EachMatches(a, b) is true if each edge of a is in b.
		origins := r.before.pathCounts(r.before.inputs[name])
		had, has := r.before.bypass(origins, name, reader.before), r.now.bypass(origins, name, reader.now)
		switch {
		case r.sameFraction(name, origins, was, is): // the same share of the paths passes name
		case is[name] < was[name] && !diff.EachMatches(has, had, equal):
			missed = append(missed, name)
		case is[name] > was[name] && !diff.EachMatches(had, has, equal):
			repeated = append(repeated, name)
		}
	}
	return missed, repeated
}

// sameFraction reports whether the edit keeps the fraction of the paths from each source that pass
// an operator. Reading both branches of a new route, for example, turns 1 of 2 paths into 2 of 4,
// and changes no record. origins has the streams upstream of the operator. The parameters was and
// is hold the reader's path counts before and after the edit. The fractions are compared by
// cross-multiplication.
func (r *rewiring) sameFraction(operator string, origins, was, is map[string]float64) bool {
	for name := range origins {
		if isSource := r.before.inputs[name] == nil; isSource && was[operator]*is[name] != is[operator]*was[name] {
			return false
		}
	}
	return true
}
