package decode

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/record"
)

// The old row of a delete cannot show that it is whole, because the default of a column looks like any
// other value. This file looks for two other proofs:
//
//   - The event is from MySQL or MariaDB, whose connectors refuse to run unless whole rows are logged.
//   - An update has a whole old row although its key stays. A database that logs only the key, as
//     PostgreSQL does by default, gives such an update no old row.
//
// The setting of a table can change, and only the events of one partition have an order. So a proof
// holds for its partition, until an event lacks its old row. It is not stored, because a delete without
// a proof is merely counted.

type sourcePartition struct{ source, partition int }

func partitionOf(r *record.Record) sourcePartition {
	return sourcePartition{int(r.Source), int(r.Partition)}
}

// noteOldRow updates the proof for the partition of r, which the envelope has just read.
func (o *Operator) noteOldRow(r *record.Record) {
	event := o.envelope.Event()
	if !event.Updates() && !event.Deletes() {
		return
	}

	p := partitionOf(r)
	switch before, after := event.Rows(); {
	case before == nil:
		delete(o.logsWholeRows, p)
	case o.logsWholeRows[p]:
	case o.isFromMySQL(r), event.Updates() && isWholeOldRow(before, after, o.keyColumnsOf(r)):
		o.logsWholeRows[p] = true
	}
}

func (o *Operator) isFromMySQL(r *record.Record) bool {
	if o.marks == nil {
		return o.envelope.Event().FromMySQL()
	}
	marked, err := o.marks.Decode(o.marked[:0], r)
	o.marked = marked
	return err == nil && envelope.FromMySQL(marked)
}

// isWholeOldRow reports whether the old row of an update has the key of the new row, lacks none of its
// values, and shares one with it outside the key.
func isWholeOldRow(before, after []byte, key []string) bool {
	old := map[string][]byte{}
	err := lazyjson.Members(before, func(name, value []byte) error {
		old[string(name)] = value
		return nil
	})
	if err != nil || key == nil || after == nil {
		return false
	}

	shares, lacks := false, false
	err = lazyjson.Members(after, func(name, value []byte) error {
		was := old[string(name)]
		if slices.Contains(key, string(name)) {
			lacks = lacks || !bytes.Equal(was, value)
		} else if isFilled(value) {
			shares, lacks = shares || bytes.Equal(was, value), lacks || !isFilled(was)
		}
		return nil
	})
	return err == nil && shares && !lacks
}
