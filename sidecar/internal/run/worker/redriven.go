package worker

import (
	"slices"
	"sync/atomic"

	"github.com/weirstream/weir/internal/contracts/redrive"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// redriveFilter makes a replay count each redriven record once. Any goroutine may use it.
//
// Suppose that a record has failed and become a dead letter, and that weir dlq redrive has later
// appended a copy of it to the input. The job has counted only the copy. A replay with the fixed
// pipeline would count both, so it leaves out each copy whose original it reads. It keeps the
// original and not the copy, because the copy was appended later and may be behind the watermark.
//
// A copy can fail and be redriven too. The header of the second copy then names the first copy as its
// original. Of such a chain, the replay counts the earliest record that is still in the topic.
type redriveFilter struct {
	// sources are those of the plan.
	sources []replayedSource
	// skipped reports whether an administrator has told the job to skip an input record. The replay
	// does not read such a record, so its copy must count.
	skipped func(*record.Record) bool
	// crossed is the result of Crossed.
	crossed atomic.Bool
}

// replayedSource is what the filter knows about one source of the plan.
type replayedSource struct {
	topic string
	table bool
	// starts and ends have the offsets of the replay, by partition.
	starts, ends map[int32]int64
	// outputs are those that the records of the source reach.
	outputs []topology.Target
}

// newRedriveFilter returns the filter of a replay between two lists of positions. skipped is
// described at the field of that name.
func newRedriveFilter(
	plan *topology.Plan, starts, ends []record.Position, skipped func(*record.Record) bool,
) *redriveFilter {
	f := &redriveFilter{skipped: skipped}
	for _, s := range plan.Sources {
		f.sources = append(f.sources, replayedSource{
			topic: s.Topic, table: s.Table, starts: offsetsOf(&s, starts), ends: offsetsOf(&s, ends),
			outputs: outputsOf(plan, s.Out),
		})
	}
	return f
}

// offsetsOf returns the offsets that positions has for the source s, by partition.
func offsetsOf(s *topology.Source, positions []record.Position) map[int32]int64 {
	offsets := map[int32]int64{}
	for _, p := range positions {
		if p.Source == s.Name && p.Topic == s.Topic {
			offsets[p.Partition] = p.Offset
		}
	}
	return offsets
}

// outputsOf returns the outputs that records sent to targets can reach, through any steps and
// edges.
func outputsOf(plan *topology.Plan, targets []topology.Target) (outputs []topology.Target) {
	pending := slices.Clone(targets)
	for _, step := range plan.Downstream(targets...) {
		pending = append(pending, plan.Steps[step].Out...)
	}
	for i := 0; i < len(pending); i++ {
		switch t := pending[i]; t.Kind {
		case topology.ToEdge:
			pending = append(pending, plan.Edges[t.Index].Out...)
		case topology.ToOutput:
			outputs = append(outputs, t)
		}
	}
	return outputs
}

// Omits reports whether the replay leaves r out, because r is a copy whose original it also reads.
// A copy in the topic of a table is never left out. It only replaces a row, as it did in the job, and
// compaction may have removed its original. A record beyond the end of the replay is new input, and
// is kept too.
func (f *redriveFilter) Omits(r *record.Record) bool {
	original, isCopy := originalOf(r)
	own := &f.sources[r.Source]
	if !isCopy || own.table || r.Offset >= own.ends[r.Partition] {
		return false
	}
	// Within one topic, only an earlier record of the same partition counts as the original.
	if original.Topic == own.topic {
		return original.Partition == r.Partition && original.Offset < r.Offset && f.reads(r.Source, original)
	}

	// The original is in another topic. It stands in for the copy only if a source reads it whose
	// records reach one of the same outputs.
	isShared := func(output topology.Target) bool { return slices.Contains(own.outputs, output) }
	for i := range f.sources {
		if f.reads(int32(i), original) && slices.ContainsFunc(f.sources[i].outputs, isShared) {
			f.crossed.Store(true)
			return true
		}
	}
	return false
}

// originalOf returns the position of the record of which r is a copy, from a header of r.
func originalOf(r *record.Record) (_ redrive.Original, isCopy bool) {
	for _, h := range r.Headers {
		if string(h.Key) == redrive.Header {
			return redrive.Parse(string(h.Value))
		}
	}
	return redrive.Original{}, false
}

// reads reports whether a source reads an original during the replay.
func (f *redriveFilter) reads(source int32, o redrive.Original) bool {
	s := &f.sources[source]
	return s.topic == o.Topic && s.starts[o.Partition] <= o.Offset && o.Offset < s.ends[o.Partition] &&
		!f.skipped(&record.Record{Source: source, Partition: o.Partition, Offset: o.Offset})
}

// Crossed reports whether a copy was left out whose original is in another topic. The original
// takes another path through the pipeline, on which it may still fail, so that neither record
// counts. The repair therefore reports a risk that the user must accept. f may be nil.
func (f *redriveFilter) Crossed() bool { return f != nil && f.crossed.Load() }
