package task

import (
	"math"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/planted"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task/internal/rounds"
	"github.com/weirstream/weir/topology"
)

// If a service writes a customer and then an order, a lookup must find that customer for the order.
// So the job holds the records of a stream back until it has read the table to its current end.
// Each such wait is a numbered round, and package rounds has the protocol. This file finds the
// sources and steps that take part, and passes the number of the round along with their watermarks.

// allRounds is the round number in the watermarks of a stream for which no lookup waits. It is
// greater than every real number, so such a stream never delays a round.
const allRounds = math.MaxInt64

// holdingSource is a Source that can make streams wait for the tables of their lookups.
type holdingSource interface {
	rounds.Input
	// HoldStreams tells for each source whether it waits, and whether others wait for it.
	HoldStreams(streams, tables []bool)
	// Awaits reports whether a round needs further records of a partition.
	Awaits(at record.SourcePartition) bool
}

// lookups connects package rounds to the sources and the watermarks of a subtask. It is nil if no
// stream waits. A lookup is a timed step, so Subtask.time is never nil if lookups is not.
type lookups struct {
	member *rounds.Member
	source holdingSource
	// streams tells for each source whether it waits, and tables whether others wait for it. No
	// source is in both, or it would wait for itself.
	streams, tables []bool
	// joins has the node of each lookup.
	joins []*watermarkNode
}

// newLookups finds the sources that feed the table of a lookup, and those that feed only its
// stream, and makes the latter wait. It returns nil if no source has to wait, or if Options.Source
// cannot hold records back because it is no holdingSource.
func newLookups(s *Subtask) *lookups {
	source, holds := s.opts.Source.(holdingSource)
	if !holds || planted.Is(planted.OvertakeTable) {
		return nil
	}

	l, p := &lookups{source: source}, s.opts.Plan
	for _, planned := range p.Sources {
		isTable := leadsToLookup(p, topology.LookupTable, planned.Out...)
		l.tables = append(l.tables, isTable)
		l.streams = append(l.streams, !isTable && leadsToLookup(p, topology.LookupStream, planned.Out...))
	}
	if !slices.Contains(l.streams, true) {
		return nil
	}

	source.HoldStreams(l.streams, l.tables)
	l.member = rounds.NewMember(source, s.opts.Now())
	return l
}

// leadsToLookup reports whether a part of a lookup is among the targets or downstream of them.
func leadsToLookup(p *topology.Plan, part topology.LookupPart, targets ...topology.Target) bool {
	return slices.ContainsFunc(p.Downstream(targets...), func(step int) bool { return p.Steps[step].Lookup == part })
}

// connect marks the watermark nodes that the rounds pass, and collects the nodes of the lookups. A
// step passes rounds if it is part of a lookup's table or leads to one. An edge does if it leads to
// a lookup.
func (l *lookups) connect(p *topology.Plan, nodes map[topology.Target]*watermarkNode) {
	for t, n := range nodes {
		if t.Kind == topology.ToEdge {
			n.passesRounds = leadsToLookup(p, topology.LookupJoin, t)
			continue
		}
		n.passesRounds = leadsToLookup(p, topology.LookupTable, t)
		if p.Steps[t.Index].Lookup == topology.LookupJoin {
			l.joins = append(l.joins, n)
		}
	}
}

// update gives package rounds the state of this subtask and of the others, and reports whether a
// round has made progress.
//
// The tables do not count as read while the gate holds a batch back (Undelivered), or while their
// initial rows are loading. The round would otherwise overtake those rows.
func (l *lookups) update(s *Subtask) (moved bool) {
	w := s.time
	local := rounds.Local{Passed: allRounds, Undelivered: s.gate.holds()}
	local.Loading = w.clock != nil && w.clock.LoadsLookups()
	for _, n := range l.joins {
		local.Passed = min(local.Passed, n.round)
	}
	return l.member.Update(local, w.others, w.now)
}

// roundOf returns the round number to put into the watermark of a source. A round waits only for
// the sources that feed tables, so any other source gets allRounds.
func (l *lookups) roundOf(source int) int64 {
	if l.tables[source] {
		return l.member.Read()
	}
	return allRounds
}

// roundBehind returns the round to put into the output watermark of n, which has just done a part
// of its due work. A round must not overtake the changes of a table. It therefore stays the same
// while n has more due work, or while its asynchronous step awaits replies.
func (l *lookups) roundBehind(s *Subtask, n *watermarkNode) int64 {
	switch {
	case l == nil:
		return 0
	case !n.passesRounds:
		return allRounds
	case n.more:
		return n.out.Rounds.Passed
	case n.step >= 0 && s.opts.Plan.Steps[n.step].Async:
		return s.chains[s.opts.Plan.Steps[n.step].Chain].passRound(n.round)
	}
	return n.round
}

// wait measures how long the streams have waited for their tables, which rounds.Patience limits,
// and sets an alarm for its next call. The caller must have checked that the subtask is ready to
// read. wait does nothing while the sink applies backpressure.
func (l *lookups) wait(s *Subtask) {
	if l != nil && !s.opts.Sink.Full() && l.member.Wait(s.time.now) {
		s.time.wakeAt(s.time.now.Add(rounds.Tick))
	}
}

// noteRead counts a notice for the records of b if they belong to a stream that has stopped waiting
// for its tables after rounds.Patience.
func (l *lookups) noteRead(s *Subtask, b *record.Batch) {
	if l != nil && l.member.TimedOut() && l.streams[b.At.Source] {
		name := s.opts.Plan.Sources[b.At.Source].Name
		s.stats.Notices.Of(name).Add(notice.TableBehind, int64(len(b.Records)))
	}
}

// awaits returns a function that reports whether streams wait for further records of a partition.
// The source clock then lets that partition read ahead of the others. A partition of a table source
// may do so for the whole round. A stream source from which a table is computed may have a backlog
// of any size, so its partitions may read ahead only until the round has taken rounds.Patience.
func (l *lookups) awaits(s *Subtask) func(record.SourcePartition) bool {
	if l == nil {
		return nil
	}
	return func(at record.SourcePartition) bool {
		return l.source.Awaits(at) && (s.opts.Plan.Sources[at.Source].Table || l.member.Age(s.time.now) < rounds.Patience)
	}
}

// clock returns the clock that measures for how long a lookup remembers the previous rows of its
// table.
func (l *lookups) clock(s *Subtask) func() time.Duration {
	if l == nil {
		return nil
	}
	return func() time.Duration { return l.member.Clock(s.time.now) }
}
