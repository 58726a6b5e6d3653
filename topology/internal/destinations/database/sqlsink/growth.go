package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// predecessors returns the ends of the partitions that may hold older values of the keys in the
// partition of p. While the topic had n partitions, those keys were in partition p mod n. Kafka does
// not tell the earlier counts, so each divisor of the present one is assumed.
func predecessors(p record.Position, ends []int64) (list []record.Position) {
	for n := int32(1); n <= p.Partition; n++ {
		end := p
		end.Partition, end.Offset = p.Partition%n, ends[p.Partition%n]
		if len(ends)%int(n) == 0 && end.Offset > 0 && !slices.Contains(list, end) {
			list = append(list, end)
		}
	}
	return list
}

// reached returns destination.ErrWaiting unless the stored offsets are at or after all of ends.
func (o offsets) reached(ctx context.Context, ends []record.Position) error {
	for _, end := range ends {
		stored, err := o.load(ctx, end)
		if err != nil && !errors.Is(err, destination.ErrMoved) {
			return err
		}
		if err != nil || stored.Offset < end.Offset || end.TopicID.Replaces(stored.TopicID) {
			return destination.ErrWaiting
		}
	}
	return nil
}

// checkGrowth refuses a partition count that is not a multiple of the earlier ones. Keys then move
// between partitions in both directions, so no order of the partitions is right.
func (o offsets) checkGrowth(ctx context.Context, p record.Position, partitions int) error {
	rows, err := o.query(ctx, "SELECT partitions FROM "+o.name()+o.ofTable()+
		" AND topic = $3 AND topic_id = $4 AND $5 % partitions <> 0 LIMIT 1", o.topic, p.TopicID, partitions)
	if err != nil || len(rows) == 0 {
		return err
	}
	return fmt.Errorf("topic %s has %d partitions, expected a multiple of the earlier %s: an old value of a key could "+
		"overwrite a newer one, now and whenever a table is filled from this topic; if the sink had no lag when the "+
		"job last stopped, continue with: UPDATE %s SET partitions = %[2]d WHERE table_name = %[5]s AND topic = %[6]s",
		p.Topic, partitions, rows[0][0], o.shownName(), o.literal(o.of.Table), o.literal(o.topic))
}
