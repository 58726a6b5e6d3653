package stored

import (
	"time"

	"github.com/weirstream/weir/internal/formats/readmark"
	"github.com/weirstream/weir/record"
)

// ReadMarks returns a mark for each position of a checkpoint or a savepoint. from may be nil.
func ReadMarks(from State) readmark.List {
	switch s := from.(type) {
	case Checkpoint:
		return completeMarks(s.Marks, s.Positions, s.Created)
	case Savepoint:
		return completeMarks(s.Marks, s.Positions, s.Taken)
	}
	return nil
}

// completeMarks gives the time of the checkpoint to each position without a mark, as to those of an
// earlier release. The true time cannot be later, so this never stops a job that has lost nothing.
func completeMarks(marks readmark.List, positions []record.Position, taken time.Time) (all readmark.List) {
	for _, p := range positions {
		m, found := marks.Of(p.Source, p.Topic, p.Partition)
		if !found {
			m = readmark.Mark{
				Source: p.Source, Topic: p.Topic, Partition: p.Partition, Since: taken, FirstEnd: p.Clock.InitialEnd,
			}
		}
		all = append(all, m)
	}
	return all
}
