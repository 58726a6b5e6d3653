package blueprint

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// Records may wait for a slow service when the job stops. If an edit changes the steps upstream of
// the call, the job can discard those records and read their input from Kafka again. That is safe
// if only a map is upstream, but a count there would count them twice. The old graph is gone by
// then, so its blueprint notes which parts are safe. migrate/inflight/reread.go uses that.
//
// ../doc.go defines "in-flight record".

// repeatable lists the parts of a pipeline that an input record may pass a second time. They store
// nothing, and emit at most one result for each input record.
type repeatable struct {
	// Sources has the event time of each such source, or nil if it has none.
	Sources   map[string]*clock `json:"sources,omitempty"`
	Operators []string          `json:"operators,omitempty"`
	Floors    Floors            `json:"floors,omitempty"`
}

// Floors has the first offset that may be read again, by source and partition. The in-flight records
// below it were made by an earlier pipeline, which the blueprint no longer describes.
type Floors map[string]map[int32]int64

// Floors returns the floors of the in-flight records that are stored with b.
func (b *Blueprint) Floors() Floors { return b.repeatable.Floors }

// SetFloors makes b store the offsets below which no record may be read again.
func (b *Blueprint) SetFloors(f Floors) { b.repeatable.Floors = f }

// repeatableOf returns the zero value unless records can wait for a service. A graceful stop of any
// other pipeline leaves no in-flight records.
func repeatableOf(g *dag.Graph) (r repeatable) {
	// Records wait for a service in an operator that calls it asynchronously, or retries a call.
	if !slices.ContainsFunc(g.Operators, func(o dag.OperatorNode) bool { return o.Compiled.Async || o.Compiled.Retries }) {
		return r
	}

	r.Sources = streamClocks(g)
	for i := range g.Operators {
		o := &g.Operators[i]
		// A table as input, or one of the stages Order, Rows and Sequence, counts as state too.
		stores := o.Keyed || o.In.Table || o.Order != nil || o.Rows != nil || o.NeededSequence() != nil
		traits := &o.Compiled.Traits
		// Idempotent promises that a repeated record has no further effect on a service. Retimes is
		// set if the verb changes event times.
		if !stores && traits.Results == verb.OneAtMost && traits.Idempotent && o.Compiled.Retimes == nil {
			r.Operators = append(r.Operators, o.Name)
		}
	}
	return r
}

// streamClocks returns the clock of each source that could be read again: it is no table or file,
// and has no primary key. The clock is nil if the source has no event time.
func streamClocks(g *dag.Graph) map[string]*clock {
	clocks := map[string]*clock{}
	for i := range g.Sources {
		switch s := &g.Sources[i]; {
		case s.Rows != nil, s.File != nil, s.Decoding.PrimaryKey() != nil:
		case s.Time.IsEventTime():
			clocks[s.Name] = new(clockOf(s))
		default:
			clocks[s.Name] = nil
		}
	}
	return clocks
}

// Repeatable reports whether a record may pass an operator of b a second time.
func (b *Blueprint) Repeatable(operator string) bool {
	return slices.Contains(b.repeatable.Operators, operator)
}

// Rereadable reports whether the new graph g may read records of a source a second time. b
// describes the pipeline that has read them first. The source must be a stream with the same event
// time in both.
func (b *Blueprint) Rereadable(g *dag.Graph, source string) bool {
	was, had := b.repeatable.Sources[source]
	is, has := streamClocks(g)[source]
	// A nil clock is a stream without event time, which matches only another such stream.
	if was == nil || is == nil {
		return had && has && was == is
	}
	return was.equals(*is)
}

// AllowsRereads reports whether any source of b can be Rereadable.
func (b *Blueprint) AllowsRereads() bool { return len(b.repeatable.Sources) > 0 }
