package decode

import (
	"errors"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
)

// A source with primary_key normally keys each Debezium event by those columns of its row; see
// rekey.go. But the job's state may already have its rows under their Kafka keys, and would not
// find them under other keys. Such a job goes on with the Kafka keys until it is rebuilt. This file
// has that mode, and the notice that tells the user where the two keys differ.

var errNoKeptKey = errors.New("the change event has no Kafka key, and this job stores its rows under their " +
	"Kafka keys; run weir rebuild, which takes the PRIMARY KEY from the rows")

// KeepKafkaKeys makes o ignore primary_key, because the stored rows have their Kafka keys.
func (o *Operator) KeepKafkaKeys() { o.rekeyer = nil }

// checkKeptKey checks a change event of a source whose primary_key is ignored. key is the decoded
// Kafka key, and row is the new row, or nil for a delete. An event without a Kafka key is an error.
// A notice tells the user if the primary key would give the row another key. Only one row of each
// batch is compared, because a connector makes all its keys in the same way.
func (o *Operator) checkKeptKey(r *record.Record, key, row []byte) error {
	if key == nil && r.Value != nil {
		return errNoKeptKey
	}
	if o.compared || row == nil {
		return nil
	}

	o.compared = true
	if !o.source.primaryKey.Identifies(key, row) && o.notices.Count(notice.KafkaKeyKept) {
		o.notices.Keep(notice.KafkaKeyKept, notice.Example{
			Source: r.Source, Partition: r.Partition, Offset: r.Offset, Text: "the key " + string(key),
		})
	}
	return nil
}
