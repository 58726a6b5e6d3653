package restore

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/topology"
)

// A mark tells how old the unread records of a partition can be; see package readmark. It belongs to
// the state that was read up to its position, so it is restored together with that state.

// findMarks sets at.Marks.
func (p *phases) findMarks(context.Context) error {
	at, last := p.at, p.requests.last
	if at.Marks == nil {
		at.Marks = stored.ReadMarks(at.entries.State)
	}
	// The checkpoints of a replay, and the substitute of a lost one, say nothing about the job's rows.
	if !at.FromSavepoint && last != nil && last.Lost == nil && !last.Repair.In(checkpoint.Replaying) {
		adoptMarks(at.Marks, last)
	}
	for i, m := range at.Marks {
		if isEmptyTable(p.Settings.Graph, m.Source, at.Base.Positions) {
			at.Marks[i].Since = time.Time{}
		}
	}
	return nil
}

// adoptMarks gives a repair that starts from an older state the marks of the job's last checkpoint.
// Its command has checked the offsets up to that checkpoint, or compares the tables there.
func adoptMarks(marks readmark.List, last *checkpoint.Manifest) {
	for i, later := range stored.ReadMarks(stored.Checkpoint{Manifest: last}) {
		k := slices.IndexFunc(marks, func(m readmark.Mark) bool {
			return m.Partition == later.Partition && m.Source == later.Source && m.Topic == later.Topic
		})
		if k >= 0 && later.Since.After(marks[k].Since) {
			marks[k] = later
			marks[k].From = max(later.From, last.Positions[i].Offset)
		}
	}
}

// isEmptyTable reports whether a source is a table that has read no record, and so has no row to lose.
func isEmptyTable(g *topology.Graph, source string, positions []record.Position) bool {
	node := inputs.Node(g, source)
	return node != nil && node.Shape.Table && !slices.ContainsFunc(positions, func(p record.Position) bool {
		return p.Offset > 0 && subscription.SourceOf(p.Source) == node.Name
	})
}

// mergeMarks returns the marks for the result of mergePositions.
func mergeMarks(former, replayed stored.Checkpoint, d topology.Division) readmark.List {
	marks, earlier := stored.ReadMarks(replayed), stored.ReadMarks(former)
	for i, m := range marks {
		if was, found := earlier.Of(m.Source, m.Topic, m.Partition); found && d.Keeps(subscription.SourceOf(m.Source)) {
			marks[i] = was
		}
	}
	return marks
}
