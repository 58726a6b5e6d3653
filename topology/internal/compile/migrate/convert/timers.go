package convert

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// Some edits need work for each stored key, although no new record may come for it. After a change
// of WHERE, for example, a join must compare its stored rows again. The restore cannot emit
// results. It adds a timer for each key instead, and the running job does the work when those fire.
//
// Timers are stored in the step's queue. A TimerWriter makes such entries for the new number of key
// groups, c.to. mergeIntoQueue combines them with the stored queue.

// wakeKeys emits a timer with k.Tag for each key in k.Table, a named part of the stored step's
// state.
func wakeKeys(k action.WakeKeys, step string, c *Converter, walk Walk, emit func(verb.Entry) error) error {
	timers := keyed.NewTimerWriter(c.to, c.mergeIntoQueue(emit))
	err := walk(step, func(e verb.Entry) error {
		if e.Table != k.Table {
			return nil
		}
		return timers.Set(e.Key, []byte(k.Tag))
	})
	if err != nil {
		return err
	}
	return timers.Finish()
}

// wakeToRevise adds the timers that make a stored join match its rows again.
func wakeToRevise(a action.RevisePairs, step string, c *Converter, walk Walk, emit func(verb.Entry) error) error {
	timers := keyed.NewTimerWriter(c.to, c.mergeIntoQueue(emit))
	if err := walk(step, func(e verb.Entry) error { return a.Join.WakeToRevise(e, timers) }); err != nil {
		return err
	}
	return timers.Finish()
}

// keepStream is for a join that keeps the rows of its stream while a backfill replaces its table.
// A row of the stream may have a result although nothing matches it, as in an outer join or an anti
// join. The backfill scans the table, and each scanned row triggers only the results of its
// matches. So keepStream emits timers that make the join emit the results of the unmatched rows.
//
// The migration of such a join (Rejoiner.KeepStream) keeps only the stored rows of the stream, and
// so drops the queue with all other entries. No scan would bring back a record of the stream that
// waits in the queue, so keepStream fails if there is one.
func keepStream(k *action.KeepStream, step string, c *Converter, walk Walk, emit func(verb.Entry) error) error {
	timers := keyed.NewTimerWriter(c.to, emit)
	err := walk(step, func(e verb.Entry) error {
		if err := refuseWaiting(step, k.Side, e); err != nil {
			return err
		}
		return k.Join.WakeUnmatched(e, timers)
	})
	if err != nil {
		return err
	}
	return timers.Finish()
}

// refuseWaiting returns an error if a stored entry of a join has a waiting record of the side.
// Timers, for which r is nil, do not count.
func refuseWaiting(step string, side int, e verb.Entry) error {
	waits := false
	err := keyed.Pending(e, func(_ int64, r *record.Record) { waits = waits || r != nil && int(r.Side) == side })
	if waits {
		return PrematureError{Operator: step}
	}
	return err
}
