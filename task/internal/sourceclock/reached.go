package sourceclock

import (
	"time"

	"github.com/weirstream/weir/record"
)

// reachedStep is the precision of Front.Reached. Each change of it costs a message on the channels
// to the step that stores the table.
const reachedStep = 5 * time.Second

// reached returns Front.Reached for a partition. Only tables use it, to tell when they may forget a
// deleted key.
//
// The cut of a replay can lie in the middle of a backlog, so reaching it proves nothing.
func (c *Clock) reached(p *partition) int64 {
	switch {
	case !p.source.table:
		return record.EndOfTime
	case c.hasCut:
		return record.NoTime
	case p.finished:
		return record.EndOfTime
	case p.reach.complete.IsZero():
		return record.NoTime
	}
	return p.reach.complete.Truncate(reachedStep).UnixMilli()
}
