package recompute

import (
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/verb"
)

// With the shortcut filter_fact, a join of tables skips the rows that fail seats > 100. Such a join
// is called a skipper. If it needs those rows, a backfill normally computes it again, and all its
// readers with it. Some readers rule that out: a topic with a second writer, a service, or a step
// that takes the changes as a stream.
//
// The skipper then keeps its state, and a scan sends it all rows of the side. A join by keys stores
// one row under each key, so a row that it has already changes nothing. The results of the other rows
// leave it as normal changes, which any reader can take. The conditions behind the join drop them,
// unless the edit has relaxed those.
//
// ../../doc.go defines "backfill", "shortcut" and "in-flight record".

// keepingSkippers returns a copy of list in which the skippers that need their rows keep their state.
// ok is false if there is none.
func keepingSkippers(list decision.List) (kept decision.List, ok bool) {
	kept = slices.Clone(list)
	for i := range kept {
		if verdict := kept[i].History.ApartFromRows; verdict != nil {
			kept[i], ok = *verdict, true
			kept[i].History.GetsSkippedRows = true
		}
	}
	return kept, ok
}

// withSkippedRows gives some skippers their rows back, although they do not need them yet. list has
// the transitions before any backfill, and planned has them with the backfill so far. It returns both
// unchanged if the scan is impossible, or causes more losses and warnings.
func withSkippedRows(
	before, now *blueprint.Blueprint, list, planned decision.List, skippers []string,
) (decision.List, decision.List) {
	if skippers == nil {
		return list, planned
	}
	marked := slices.Clone(list)
	for _, name := range skippers {
		marked.To(name).History.GetsSkippedRows = true
	}
	whole, blocked := bestBackfill(before, now, marked, nil)
	if blocked == nil && troubles(whole) <= troubles(planned) {
		return marked, whole
	}
	return list, planned
}

// sendSkippedRows makes the skipper o a reader of the backfill that keeps its state. It fails if the
// scanned rows could overtake a change that the shortcut has already tested, or if rows expire.
func (p *planner) sendSkippedRows(o *dag.OperatorNode) error {
	t := p.list.To(o.Name)
	was := p.before.Operator(t.From)
	// A rebuild (Saved) expects that each reader of its backfill starts empty.
	waits := p.before.InFlight || o.Out.Timed || o.Pace.Copied || was.Copied
	if waits || p.before.Saved || p.followsExpiry(p.before, t.From) || p.followsExpiry(p.now, o.Name) {
		return errors.New("the skipped rows cannot be added")
	}

	var streams []string
	for _, rows := range was.Skips {
		if rows.OfInput() {
			side := slices.Index(dag.SideNames[:], rows.Side)
			streams = dag.Union(streams, p.pastBypass(o.InputsBySide()[side]))
		}
	}
	for _, stream := range streams {
		p.scan(stream)
	}
	p.work.Readers = append(p.work.Readers, o.Name)
	t.Changes[0].Fate = verb.Migrated
	t.Note("it gets the rows that it has skipped")
	return nil
}

// pastBypass returns the streams to scan for one side of a join. A bypassed top has no rows, so the
// scan begins before it, and the top becomes a reader.
func (p *planner) pastBypass(side []string) []string {
	top := p.now.Graph().Operator(side[0])
	if top == nil {
		return side
	}
	if was := p.before.Operator(p.list.To(top.Name).From); was == nil || !was.Bypassed {
		return side
	}
	p.work.Readers = dag.AppendNew(p.work.Readers, top.Name)
	return top.From
}

// scannedSkippers returns an obstacle for each skipper that keeps its state while its own results
// are scanned. The table of a backfill's reader holds a change back until its scan has reached the
// key, so the readers without a scan would miss that change.
func (p *planner) scannedSkippers() (blocked Obstacles) {
	for i := range p.list {
		if t := &p.list[i]; t.History.GetsSkippedRows && slices.Contains(p.work.Tables, t.To+stepname.Rows) {
			blocked = append(blocked, Obstacle{t.To, fmt.Errorf("%s lacks its skipped rows", p.name(t.To))})
		}
	}
	return blocked
}

// losses counts the losses of state in list.
func losses(list decision.List) (n int) {
	for i := range list {
		n += len(list[i].Losses())
	}
	return n
}
