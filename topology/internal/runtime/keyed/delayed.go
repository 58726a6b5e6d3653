package keyed

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/verb"
)

// A record can wait for a time on the wall clock. It is then an item among the alarms, with the
// stored form of a record in the queue. Its order is its class and a sequence number, so the records
// of one key and time leave as they have arrived.

// DelayTable is AlarmTable for an operator that calls Call.Delay. in describes its records.
func DelayTable(in Input) verb.TableSpec { return shownTable(alarmTable, []Input{in}) }

// Delay stores r, the record of the call, and passes it to Options.Release once the wall clock has
// reached the given time. It requires Options.Alarms, and an input without event time.
func (c *Call) Delay(r *record.Record, at int64) error {
	o := c.op
	o.order = binary.BigEndian.AppendUint64(append(o.order[:0], recordClass), o.alarms.Sequence())
	o.value = appendRecordHead(appendProgress(o.value[:0], 0, nil), r, o.ctx.Sources)
	return o.alarms.PushParts(at, c.Group, c.Key, o.order, o.value, r.Value)
}

// VisitDelayed visits the key and the time of each record in a stored entry of DelayTable. It ignores
// the entries of other tables.
func VisitDelayed(e verb.Entry, visit func(key []byte, until int64)) error {
	if e.Table != alarmTable {
		return nil
	}
	items, err := queue.Items(e)
	for i := 0; i < len(items) && err == nil; i++ {
		key, _ := items[i].Parts()
		visit(key, items[i].Time)
	}
	return err
}

// WithDelayed returns a migration that rewrites the records in QueueTable and in DelayTable.
func (f Rewrite) WithDelayed() verb.Migration {
	queued, delayed := f.Migration(nil), queue.NewRewriter(alarmTable, f.item)
	return verb.Migration{
		Value: func(e verb.Entry) ([]byte, bool, error) {
			if e.Table == alarmTable {
				return delayed.Value(e)
			}
			return queued.Value(e)
		},
		Finish: func(emit func(verb.Entry) error) error {
			if err := queued.Finish(emit); err != nil {
				return err
			}
			return delayed.Finish(emit)
		},
	}
}
