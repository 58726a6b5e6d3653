package stored

import (
	"time"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology"
)

// ReadMarks returns a mark for each position of a checkpoint or a savepoint. from may be nil.
func ReadMarks(from State) readmark.List {
	switch s := from.(type) {
	case Checkpoint:
		return completeMarks(s, s.Marks, s.Created)
	case Savepoint:
		return completeMarks(s, s.Marks, s.Taken)
	}
	return nil
}

// completeMarks gives the time of the checkpoint to each position without a mark, as in a manifest
// that lacks the supplement weir.read_marks. The true time cannot be later, so this never stops a
// job that has lost nothing.
//
// State without marks does not tell where the first read of a stream ends. Such a stream gets no
// time, so that its first read lasts up to the present end of the partition.
func completeMarks(from State, marks readmark.List, taken time.Time) (all readmark.List) {
	outdated := outdatedPlan(from)
	for _, p := range from.Offsets() {
		m, found := marks.Of(p.Source, p.Topic, p.Partition)
		if !found {
			m = readmark.Mark{Source: p.Source, Topic: p.Topic, Partition: p.Partition}
			if outdated == nil || outdated.Operator(subscription.SourceOf(p.Source)+stepname.Rows) != nil {
				m.Since, m.FirstEnd = taken, p.Clock.InitialEnd
			}
		}
		all = append(all, m)
	}
	return all
}

// markedPlanVersion is the first plan version whose jobs store marks.
const markedPlanVersion = 6

// outdatedPlan returns the plan of a state whose plan version has no marks, or else nil.
func outdatedPlan(from State) *topology.Blueprint {
	if version, err := topology.PlanVersionOf(from.Blueprint()); err != nil || version >= markedPlanVersion {
		return nil
	}
	plan, _ := topology.ParseBlueprint(from.Blueprint()) // the restore reports the error
	return plan
}
