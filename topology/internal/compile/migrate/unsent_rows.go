package migrate

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// A job can stop before it has written all rows that resendRows has scheduled. The next edit must
// not drop those timers. It must not add a table either, because the rows of a new table count as
// written.

// guardUnsentRows makes the restore of such an edit look for the timers.
func (c *comparison) guardUnsentRows() {
	for _, t := range continuing(c.list) {
		was, is := c.before.Operator(t.From), c.now.Operator(t.To)
		if was == nil || is == nil || !keysExpire(was) || drainsAtOnce(was) {
			continue
		}
		t.needsRowsSent = c.omitted[t.From+stepname.Rows] != nil || !keysExpire(is) || drainsAtOnce(is)
	}
}

// refuseUnsentRows fails if t would lose such a row. stored has the entries before any conversion.
func (t *Transition) refuseUnsentRows(stored Walk) error {
	if !t.needsRowsSent {
		return nil
	}
	return stored(StoredAs(t), func(e verb.Entry) error {
		unsent, err := keyed.HasTimer(e, stage.ResendTag)
		if unsent {
			return backlogError{step: t.From, obstacle: "the previous edit has yet to write them"}
		}
		return err
	})
}
