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
	for i, c := range t.columns {
		if t.target.Open && !c.always && !c.generated && !slices.Contains(t.key, i) {
			return false
		}
	}
	return !t.needsSteps
}

// Net implements destination.JointWriter. It also nets the rows of a query without transient rows, if
// no trigger or constraint could notice it.
func (j *jointWriter) Net(ctx context.Context, records []record.Record) ([]record.Record, error) {
	err := j.sink.inspect(ctx, func(_ context.Context, _ *conn, t *table) error {
		if t.mayNet() && (j.sink.netChanges || t.grouping == byKey) {
			records = t.netted(records)
		}
		return nil
	})
	return records, err
}

// netted returns records without the values that a later record of the same Kafka key replaces. It
// keeps all tombstones: a delete resets the columns that the sink does not write, and respelled.go
// needs the provisional ones. It also keeps a value that protects its row from the repeated tombstone of
// another spelling.
func (t *table) netted(records []record.Record) []record.Record {
	// Both maps have the index of the next such record that is kept, by Kafka key and by spellingGroup.
	replacedAt, repeatedAt := map[string]int{}, map[string]int{}
	var scratch batch
	isProtecting := func(r *record.Record, until int) bool {
		if len(repeatedAt) == 0 {
			return false
		}
		at, isRepeated := repeatedAt[t.spellingGroup(&scratch, r.Key)]
		return isRepeated && at < until
	}

	isNeedless, needless := make([]bool, len(records)), 0
	for i := range slices.Backward(records) {
		r := &records[i]
		switch at, isReplaced := replacedAt[string(r.Key)]; {
		case isReplaced && r.Value != nil && !isProtecting(r, at):
			isNeedless[i] = true
			needless++
		case r.Key != nil && !deletion.IsProvisional(r, t.topic):
			replacedAt[string(r.Key)] = i
		}
		if t.mergesKeys && deletion.IsRepeated(r, t.topic) {
			repeatedAt[t.spellingGroup(&scratch, r.Key)] = i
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

// spellingGroup returns a text that is equal for all spellings of a Kafka key. If only the database can
// compare them, it is equal for all keys.
func (t *table) spellingGroup(scratch *batch, key []byte) string {
	if slices.ContainsFunc(t.key, func(i int) bool { return t.columns[i].mergesTexts }) {
		return ""
	}
	row, _ := scratch.rowOf(t, key)
	return row
}
