package sqlsink

import (
	"context"
	"slices"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/record"
)

// A query may write rows that show half of a change, and replace them within the same checkpoint. A
// trigger would see those. So the joint writer leaves out each value that a later record of its key
// replaces, unless a constraint may need that step.

// mayNet reports whether t ends up with the same rows if it gets only the last value of each key. It
// does not if a constraint needs the steps, or if a record without a field keeps the value that an
// earlier one has given to the column.
func (t *table) mayNet() bool {
	keepsValue := func(c column) bool { return t.target.Open && !c.always && !c.generated && !c.known }
	return !t.needsSteps && !slices.ContainsFunc(t.columns, keepsValue)
}

// Net implements destination.JointWriter. It also nets the rows of a query without transient rows, if
// no trigger or constraint could notice it.
func (j *jointWriter) Net(ctx context.Context, records []record.Record) ([]record.Record, error) {
	err := j.sink.inspect(ctx, func(_ context.Context, _ *conn, t *table) error {
		if t.mayNet() && (j.sink.netChanges || t.grouping == byKey) {
			records = netted(records, t.topic)
		}
		return nil
	})
	return records, err
}

// netted returns records without the values that a later record of the same Kafka key replaces. It
// keeps all tombstones: a delete resets the columns that the sink does not write, and respelled.go
// needs the provisional ones.
func netted(records []record.Record, topic string) []record.Record {
	replaced := make(map[string]bool)
	isNeedless, needless := make([]bool, len(records)), 0
	for i := range slices.Backward(records) {
		r := &records[i]
		switch isReplaced := replaced[string(r.Key)]; {
		case isReplaced && r.Value != nil:
			isNeedless[i] = true
			needless++
		case !isReplaced && r.Key != nil && !deletion.IsProvisional(r, topic):
			replaced[string(r.Key)] = true
		}
	}
	if needless == 0 {
		return records
	}

	kept := make([]record.Record, 0, len(records)-needless)
	for i := range records {
		if !isNeedless[i] {
			kept = append(kept, records[i])
		}
	}
	return kept
}
