package lsm

import (
	"bytes"
	"context"
	"errors"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/blob"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// The files of a store can be much larger than its live entries, because of deleted and expired
// ones. A survey measures that, so that the store can decide whether to reclaim the space.

// One step of a survey examines stepBytes of state. An entry counts as at least leastEntry bytes,
// so a step has at most 65,536 entries.
const stepBytes, leastEntry = 32 << 20, 512

var errStepEnds = errors.New("the step of the survey is complete")

// Survey measures the live entries of a Set, in steps. It does not see pending SSTables.
type Survey struct {
	// Thresholds has, by table ID, the TTL stamp below which entries have expired, or 0 for a table
	// without a TTL. The stamp is the number at the start of each value (layout.StampSize).
	Thresholds []int64

	// at is the table and key group in which the next step begins. from is the key at which it
	// begins, or nil for the first one.
	at   expiryCursor
	from []byte
	// left is the bytes that the current step may still examine.
	left int64
	// entries is the number of live entries, and bytes is their size. expired is the size of the
	// expired entries.
	entries, bytes, expired int64
}

// Done reports whether all entries are counted.
func (v *Survey) Done() bool { return v.at.table == len(v.Thresholds) }

// MostlyExpired reports whether most of the data so far has expired.
func (v *Survey) MostlyExpired() bool { return v.expired > v.bytes }

// LiveBytes returns the uncompressed size of the live entries. deleted is the number of keys that
// are deleted in memory but still in the databases. The survey has counted those as live, so that
// many entries of the mean size are subtracted.
func (v *Survey) LiveBytes(deleted int64) int64 {
	if deleted >= v.entries {
		return 0
	}
	return v.bytes - v.bytes/v.entries*deleted
}

// Step counts some more entries, unless the survey is done. No flush may be running.
func (v *Survey) Step(ctx context.Context, s *Set) error {
	for v.left = stepBytes; !v.Done(); {
		err := v.countGroup(s)
		if errors.Is(err, errStepEnds) {
			return nil
		}
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}

		v.from = nil
		v.at.group++
		if v.at.group == s.config.Groups {
			v.at = expiryCursor{table: v.at.table + 1}
		}
	}
	return nil
}

// countGroup counts the entries of the key group at the cursor. If the step's budget of bytes runs
// out first, it saves the next key and returns errStepEnds.
func (v *Survey) countGroup(s *Set) error {
	table, group := uint32(v.at.table), record.KeyGroup(v.at.group)
	d := s.at(group)
	if !d.groups.Has(group) { // another subtask owns the key group
		return nil
	}

	lower := append(layout.AppendPrefix(nil, table, group), v.from...)
	return d.scan(lower, layout.UpperBound(table, group), func(key, entry []byte) (err error) {
		if v.left <= 0 {
			v.from = bytes.Clone(key[layout.PrefixSize:])
			return errStepEnds
		}
		size := int64(len(key)+len(entry)) + blob.RecordBytes(entry)
		v.left -= max(size, leastEntry)

		expired := false
		if before := v.Thresholds[table]; before != 0 {
			expired, _, err = d.blobs.Expired(key, entry, before)
		}
		if expired {
			v.expired += size
		} else {
			v.entries++
			v.bytes += size
		}
		return err
	})
}
