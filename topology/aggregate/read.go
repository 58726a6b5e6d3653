package aggregate

import (
	"fmt"
	"time"
)

// The methods here read stored entries without a running operator, as "weir state" does.

// ValuesTable is the table that has an entry for each key.
const ValuesTable = valuesTable

// AppendJSON appends the results of a key to dst, as an object with the fields in their order.
// stored is its entry in ValuesTable.
func (l *Layout) AppendJSON(dst, stored []byte) ([]byte, error) {
	if !l.hasKnownForm() {
		return nil, fmt.Errorf("the state has form %d, and this version of Weir reads forms 1 to %d", l.Form, thirdForm)
	}
	entries, err := l.entries()
	if err != nil {
		return nil, err
	}
	acc, err := entries.accumulator(stored)
	if err != nil {
		return nil, err
	}
	return entries.AppendJSON(dst, acc)
}

// LastRecord returns the timestamp of a key's last record, given its entry. Only an aggregate with
// emit: on_checkpoint stores that, so the result is zero for any other.
func (l *Layout) LastRecord(value []byte) time.Time {
	h := l.header()
	if !l.Time || len(value) < h.size {
		return time.Time{}
	}
	return time.UnixMilli(h.timestamp(value)).UTC()
}

// Clock returns the table that stores the processing-time TTL clock under the empty key of each key
// group. It returns "" without a TTL. It also does for a TTL by event time, where no stored clock
// tells whether a key has expired: only the next record of that key does.
func (l *Layout) Clock() string {
	if l.Life == nil || l.Life.By == EventTime {
		return ""
	}
	return clockTable
}

// Over reports whether a key has expired by processing time. value is the key's entry, which begins
// with the time from which its TTL runs. clock is its key group's entry in the table that Clock
// names, which begins with the time of the key group. If clock is nil, the result is false.
func (l *Layout) Over(value, clock []byte) bool {
	return len(clock) >= timeSize && len(value) >= timeSize && readInt(clock)-readInt(value) >= l.Life.TTL.Milliseconds()
}
