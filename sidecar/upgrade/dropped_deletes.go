package upgrade

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Releases up to plan version 5 drop a tombstone that lacks the fields of a destination's key, and
// count it only at the key of a sink. A job with such tombstones would stop after the roll. This file
// finds it by that count, or by its input.

// checkDroppedDeletes warns of each key that tombstones reach or may reach. An edit may be the
// remedy, so only an unedited pipeline is refused, and only if it would stop.
func (u *Upgrade) checkDroppedDeletes(ctx context.Context) error {
	s := &u.job.Settings
	for _, path := range topology.KeylessPaths(s.Graph) {
		found, err := u.findTombstones(ctx, path)
		stops := found != "" && path.Stops
		switch {
		case err != nil && !scan.IsDenied(err):
			return fmt.Errorf("checking source %s for tombstones: %w", path.From, err)
		case found != "":
		case path.Makes || err != nil:
			found = path.From + " may have deletes"
		default:
			continue
		}

		reason := fmt.Sprintf("%s, and this release treats a tombstone at the key of %s as a record error: %v",
			found, path.To, step.ErrKeylessTombstone)
		u.Comparison.Changes = append(u.Comparison.Changes,
			topology.Change{Operator: path.To, Fate: verb.Kept, Warning: true, Reason: reason})
		if stops && u.isUnedited() {
			u.refuse(&RefusedError{reason})
		}
	}
	return nil
}

// findTombstones describes the evidence that a path has tombstones, or returns "".
func (u *Upgrade) findTombstones(ctx context.Context, path topology.KeylessPath) (string, error) {
	if dropped := u.last.Totals.Sum(notice.DeleteDropped.String()); dropped > 0 {
		return fmt.Sprintf("the job has dropped %d tombstones", dropped), nil
	}

	searched := map[string]bool{}
	for _, p := range u.last.Positions {
		if subscription.SourceOf(p.Source) != path.From || searched[p.Topic] {
			continue
		}
		searched[p.Topic] = true
		if found, err := u.job.findTombstone(ctx, p.Topic); found != "" || err != nil && !errors.Is(err, scan.ErrNoTopic) {
			return found, err
		}
	}
	return "", nil
}

// findTombstone describes a tombstone at the end of a topic, or returns "".
func (j *Job) findTombstone(ctx context.Context, topic string) (string, error) {
	return j.searchRecent(ctx, topic, func(partition int, each eachRecord) (string, error) {
		last := int64(-1)
		err := each(func(r *scan.Record) {
			if r.Value == nil {
				last = r.Offset
			}
		})
		if last < 0 {
			return "", err
		}
		return fmt.Sprintf("the input has a tombstone at offset %d of %s-%d", last, topic, partition), err
	})
}
