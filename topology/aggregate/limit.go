package aggregate

import (
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/verb"
)

// admit returns an error if f.args would take a list or a percentile of a stored entry beyond its
// limit. It must precede any change of the entry, so that a refused record does not even renew the
// TTL. next has the times of the record for a TTL by event time.
func (f *fold) admit(group record.KeyGroup, entry []byte, next expiry.Use) error {
	if f.uptime != nil {
		next.Last = f.uptime.Now(group)
	}
	if f.horizon != nil && f.horizon.Expired(group, expiry.ReadUse(entry), next) {
		return nil
	}
	return f.accumulators.AdmitLimits(entry[f.header.size:], f.args)
}

// ExactCheck returns the check of the stored entries for the fields that become exact, or nil. It
// skips the keys that have expired, as currentRows does.
func (l *Layout) ExactCheck(stored verb.State) func(verb.Entry) error {
	was, ok := stored.(*Layout)
	if !ok {
		return nil
	}
	check := l.shared().ExactCheck(was.shared())
	if check == nil {
		return nil
	}

	live := NewMigration(was, was)
	return func(e verb.Entry) error {
		if isSeenTable(e.Table) {
			return nil
		}
		entry, exists, err := live.Value(e.Table, e.Group, e.Key, e.Value)
		if err != nil || !exists || e.Table != valuesTable {
			return err
		}
		if err := check(entry[live.after.header.size:]); err != nil {
			return fmt.Errorf("key %q: %w", e.Key, err)
		}
		return nil
	}
}
