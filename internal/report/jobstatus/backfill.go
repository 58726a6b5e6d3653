package jobstatus

import (
	"cmp"
	"fmt"
	"slices"
)

// An edit can add or change an operator that reads a table. That operator needs the rows that the
// table has stored already, so the job scans them and passes them on. This is called a backfill,
// and the new or changed operators are the readers.

// WaitBackfill means that new or changed readers are being computed from a stored table.
const WaitBackfill WaitReason = "backfill"

// Backfill is the progress of a table whose rows are passed to new or changed readers.
type Backfill struct {
	// KeysLeft is the number of keys that are not scanned yet. It grows while the table itself is
	// being computed.
	KeysLeft int64 `json:"keys_left"`
}

// plus returns the progress of two parts of a table. Either may be nil.
func (b *Backfill) plus(other *Backfill) *Backfill {
	if b == nil || other == nil {
		return cmp.Or(b, other)
	}
	return &Backfill{KeysLeft: b.KeysLeft + other.KeysLeft}
}

// backfillWait returns nil unless a backfill is scanning o itself, or an earlier table that is fed
// by one of the sources of o. It names the first such table, because the later ones may be waiting
// for it.
func (s *Status) backfillWait(o *Operator) *Wait {
	for _, table := range s.Operators {
		shared := slices.IndexFunc(table.Sources, func(name string) bool { return slices.Contains(o.Sources, name) })
		// The backfill concerns o if the table has a source in common with o, or is o itself.
		if table.Backfill != nil && (shared >= 0 || table.Operator == o.Operator) {
			w := &Wait{Reason: WaitBackfill, Partition: -1, Text: fmt.Sprintf(
				"A recomputation is passing the rows of %s to its new and changed readers: %d keys are left.",
				s.StepName(table.Operator), table.Backfill.KeysLeft)}
			if shared >= 0 {
				w.Source = table.Sources[shared]
			}
			return w
		}
		if table.Operator == o.Operator { // the remaining steps are not upstream of o
			break
		}
	}
	return nil
}
