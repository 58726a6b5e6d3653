package upgrade

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

// If Kafka has deleted old input, a rebuild from an empty state loses history. A rebuild from a
// savepoint can avoid that, because it needs only the input after the savepoint. This file searches
// the job's savepoints for one that would work, so that the command can suggest it; see remedy.go.
//
// Errors during the search go to Rebuild.passes, which reports whether an error is nil. It keeps
// one that leaves the question open, such as a timeout, to tell the user.

// candidate is a savepoint from which a rebuild might start.
type candidate struct {
	stored.State
	name       string
	checkpoint record.CheckpointID
	taken      time.Time
	outputs    []checkpoint.Topic
	// saved is the savepoint, or a description of an automatic one that has no files yet.
	saved *checkpoint.Saved
	// sameQuery has the output topics whose query in the savepoint is the same as in the rebuild.
	sameQuery map[string]bool
}

// remedyFinder looks for the savepoint of a Remedy.
type remedyFinder struct {
	*Rebuild
	last *checkpoint.Manifest
	// candidates are sorted by age, oldest first.
	candidates []candidate
}

// fromSavepoint returns a rebuild from a savepoint for the outputs that r leaves wrong, or nil. It
// chooses the best savepoint for each of those outputs, and takes the oldest of them. refused is
// true if r could not be planned.
func (r *Rebuild) fromSavepoint(ctx context.Context, last *checkpoint.Manifest, refused bool) *Remedy {
	topics := r.uncorrected(refused)
	if len(topics) == 0 {
		return nil
	}

	f := remedyFinder{Rebuild: r, last: last, candidates: r.readCandidates(ctx)}
	remedy := Remedy{BeforeEdit: true}
	var oldest *candidate
	for _, topic := range topics {
		c := f.choose(ctx, topic)
		// The savepoint that r starts from is no remedy, unless r keeps the topic: the remedy then
		// adds --also for it.
		if c == nil || c.name == r.options.From && !slices.Contains(r.selection.Keep, topic) {
			continue
		}
		if oldest == nil || c.taken.Before(oldest.taken) {
			oldest = c
		}
		remedy.BeforeEdit = remedy.BeforeEdit && c.checkpoint <= last.Written.Query(topic).Edited
		remedy.Topics = append(remedy.Topics, topic)
	}
	if oldest == nil {
		return nil
	}
	remedy.Savepoint, remedy.Taken = oldest.name, oldest.taken
	return r.try(ctx, last, remedy, oldest.saved)
}

// choose returns the best savepoint from which a topic can be rebuilt, or nil.
//
// Suppose that the job ran query A, then the wrong query B, and is now rebuilt with A. The best
// savepoint is the last one with A, because its state is still right. If the rebuild changes the
// query, the other savepoints are tried too: first those from before the query's last edit, newest
// first, and then the later ones, oldest first.
func (f *remedyFinder) choose(ctx context.Context, topic string) *candidate {
	history, isUnchanged := f.last.Written.Query(topic), slices.Contains(f.selection.Unchanged, topic)
	// beforeOther has the preferred savepoints: each has the rebuild's query, and the job changed
	// to another query right after it. It is left out if a repair has since replaced the results
	// that followed it.
	var beforeOther, beforeEdit, later []*candidate
	for i := range f.candidates {
		c := &f.candidates[i]
		// staysSame is true if the next savepoint has the rebuild's query. After the newest
		// savepoint, the running job takes that place.
		staysSame := isUnchanged
		if i+1 < len(f.candidates) {
			staysSame = f.candidates[i+1].sameQuery[topic]
		}
		_, isRepaired := history.RepairOf(c.checkpoint + 1)
		switch {
		case c.sameQuery[topic] && !staysSame && !isRepaired:
			beforeOther = append(beforeOther, c)
		case isUnchanged: // the other savepoints are tried only if the rebuild changes the query
		case c.checkpoint <= history.Edited:
			beforeEdit = slices.Insert(beforeEdit, 0, c)
		default:
			later = append(later, c)
		}
	}

	for _, c := range slices.Concat(beforeOther, beforeEdit, later) {
		if f.works(ctx, c, topic) {
			return c
		}
	}
	return nil
}

// works reports whether a rebuild of a topic from c loses no state, no input and no later repair.
func (f *remedyFinder) works(ctx context.Context, c *candidate, topic string) bool {
	history := f.last.Written.Query(topic)
	_, undoesRepair := history.RepairOf(c.checkpoint)
	// hasMoved is true if the query read a topic at c that it has since stopped reading.
	hasMoved := slices.ContainsFunc(history.FormerInputs, func(in checkpoint.FormerInput) bool {
		return in.Until >= c.checkpoint && in.IsIn(c.Offsets())
	})
	hasQuery := slices.ContainsFunc(c.outputs, func(t checkpoint.Topic) bool { return t.Topic == topic })
	if undoesRepair || hasMoved || !hasQuery {
		return false
	}

	s := stored.Continuing(&f.job.Settings, c.State)
	list, err := stored.RebuildTransitions(s, c.State)
	kept := slices.DeleteFunc(slices.Clone(f.selection.Unchanged), func(other string) bool { return other == topic })
	loses := func(t topology.Transition) bool { return len(t.Losses())+len(t.Nulls()) > 0 }
	if err != nil || slices.ContainsFunc(repair.NeededTransitions(s.Graph, c.State, kept, list), loses) {
		return false
	}
	inputs, err := f.job.replayedInputs(ctx, c.Offsets(), f.last.Positions, kept)
	return f.passes(err) && f.job.firstGone(inputs) == nil
}

// readCandidates returns the job's readable savepoints, oldest first. It writes no files for
// automatic ones.
func (r *Rebuild) readCandidates(ctx context.Context) (list []candidate) {
	j := r.job
	written, writtenErr := j.Catalog.Savepoints(ctx)
	automatic, automaticErr := j.Catalog.AutomaticNames(ctx)
	r.passes(cmp.Or(writtenErr, automaticErr)) // the other list may still have a savepoint that works

	names := slices.Concat(written, automatic)
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if c, err := j.readCandidate(ctx, name); r.passes(failure.WrapSavepoint(name, err)) {
			c.sameQuery = topology.UnchangedOutputs(topology.GraphFor(j.Settings.Graph, c.Blueprint()), c.Blueprint())
			list = append(list, c)
		}
	}
	slices.SortStableFunc(list, func(a, b candidate) int { return cmp.Compare(a.checkpoint, b.checkpoint) })
	return list
}

// readCandidate reads the savepoint with a name. An automatic savepoint may so far be only a
// checkpoint that the job retains. It is then described from the manifest of that checkpoint.
func (j *Job) readCandidate(ctx context.Context, name string) (candidate, error) {
	s, unread := j.Catalog.Savepoint(ctx, name)
	if unread == nil {
		return candidate{
			State: stored.Savepoint{Saved: s}, name: name, checkpoint: s.Checkpoint, taken: s.Taken, outputs: s.Outputs,
			saved: s,
		}, nil
	}
	kept, err := j.Catalog.Automatic(ctx, name)
	if err != nil || kept == nil {
		return candidate{}, cmp.Or(err, unread)
	}
	m, err := j.Catalog.Read(ctx, j.Catalog.Ref(kept.Checkpoint, kept.Run).Location, "")
	if err != nil {
		return candidate{}, err
	}
	return candidate{
		State: stored.Checkpoint{Manifest: m}, name: name, checkpoint: m.Checkpoint, taken: m.Created, outputs: m.Outputs,
		saved: standInFor(name, m),
	}, nil
}

// standInFor describes the savepoint that would be written from m, without its files.
func standInFor(name string, m *checkpoint.Manifest) *checkpoint.Saved {
	s := &checkpoint.Savepoint{
		Name: name, Job: m.Job, Taken: m.Created, Checkpoint: m.Checkpoint, Groups: m.Groups, Plan: []byte(m.Plan),
		Outputs: m.Outputs, Positions: m.Positions, Cursors: m.Cursors, Written: m.Written,
	}
	if m.Written != nil {
		s.Appended = m.Written.Appended
	}
	// Entries is no true count. It only marks the operator as having state.
	for _, h := range m.States {
		if (stored.Checkpoint{Manifest: m}).Holds(h.Operator) {
			s.States = append(s.States, checkpoint.SavedState{Operator: h.Operator, Entries: 1})
		}
	}
	return &checkpoint.Saved{Savepoint: s}
}
