package ahead

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/scan"
)

// A dry run compares with a topic as of the job's checkpoint, while the job goes on. If the job
// replaces a row meanwhile, compaction can remove the record from before the checkpoint, and the row
// then seems to be missing. weir verify must not report such a row. So it remembers the keys that
// seem to be missing, and looks for them among the records after the checkpoint. If the job held
// results back at that checkpoint, it does the same for all keys that differ.

// errOwnRecord ends the scan of withForeignTail.
var errOwnRecord = errors.New("the record is from the job")

// withForeignTail returns the offsets up to which a topic is compared. ends are those after the
// job's last records at its checkpoint. If the replay verifies, they are moved past the records that
// other producers have added. The job would otherwise cover those only with its next result.
//
// A record that was stable before the checkpoint was read is not from a later checkpoint. own, the
// job's producer IDs, is still tested, because a commit does not reach all partitions at once.
func (r *Replay) withForeignTail(
	ctx context.Context, c *checkpoint.Correction, ends, own []int64,
) ([]int64, error) {
	stable := r.opts.Stable[c.Topic]
	if len(stable) < len(ends) {
		return ends, nil
	}
	client, err := scan.Open(ctx, r.env.Settings.Kafka)
	if err != nil {
		return nil, err
	}
	defer client.Close()

	ends = slices.Clone(ends)
	for p := range int32(len(ends)) {
		tail := scan.Only(p, scan.Span{From: max(ends[p], stable[p].From), To: stable[p].To})
		err := client.Each(ctx, &scan.Topic{Name: c.Topic, ID: c.TopicID}, tail, func(next *scan.Record) error {
			if slices.Contains(own, next.ProducerID) {
				return errOwnRecord
			}
			ends[p] = next.Offset + 1
			return nil
		})
		if err != nil && !errors.Is(err, errOwnRecord) {
			return nil, err
		}
	}
	return ends, nil
}

// maxSuspects limits the remembered keys of all topics. Each takes about 30 bytes.
const maxSuspects = 1 << 20

// keySets has the hashes of some differing keys of each topic, each with the count that includes it.
type keySets struct {
	seed      maphash.Seed
	byTopic   map[string]map[uint64]*int64
	size      int
	unsettled []string
}

func newKeySets(unsettled []string) *keySets {
	return &keySets{seed: maphash.MakeSeed(), byTopic: map[string]map[uint64]*int64{}, unsettled: unsettled}
}

func (s *keySets) isUnsettled(topic string) bool { return slices.Contains(s.unsettled, topic) }

// add does nothing once the sets have maxSuspects keys.
func (s *keySets) add(topic string, key []byte, count *int64) {
	if s.size == maxSuspects {
		return
	}
	if s.byTopic[topic] == nil {
		s.byTopic[topic] = map[uint64]*int64{}
	}
	s.byTopic[topic][maphash.Bytes(s.seed, key)] = count
	s.size++
}

// remove takes a key out of its set and its count, and reports whether the set had it.
func (s *keySets) remove(topic string, key []byte) bool {
	hash := maphash.Bytes(s.seed, key)
	count, found := s.byTopic[topic][hash]
	if found {
		*count--
		delete(s.byTopic[topic], hash)
	}
	return found
}

// dropReplaced takes the suspects that have a record after the checkpoint out of the differences in d.
// It does nothing unless the replay verifies.
func (r *Replay) dropReplaced(ctx context.Context, c *checkpoint.Correction, d *Difference) error {
	suspects := r.outputs.suspects
	if suspects == nil || len(suspects.byTopic[c.Topic]) == 0 {
		return nil
	}
	client, err := scan.Open(ctx, r.env.Settings.Kafka)
	if err != nil {
		return err
	}
	defer client.Close()

	t, err := client.Describe(ctx, c.Topic)
	if err != nil {
		return err
	}
	for p, end := range c.To[:min(len(c.To), len(t.Spans))] {
		t.Spans[p].From = max(t.Spans[p].From, end)
	}

	var replaced int64
	err = client.Each(ctx, t, t.Spans, func(later *scan.Record) error {
		if suspects.remove(c.Topic, later.Key) {
			replaced++
			isReplaced := func(e Example) bool { return bytes.Equal(e.Correction.Key, later.Key) }
			d.Examples = slices.DeleteFunc(d.Examples, isReplaced)
		}
		return nil
	})
	switch {
	case replaced == 0:
	case suspects.isUnsettled(c.Topic):
		d.Shortfalls = append(d.Shortfalls, fmt.Sprintf("the job has held results back at each checkpoint, and has "+
			"written %d keys only during the comparison", replaced))
	default:
		d.Shortfalls = append(d.Shortfalls, fmt.Sprintf("the job has written %d keys during the comparison "+
			"whose earlier records were not found; %s keeps compaction from removing those", replaced, scan.LagSetting))
	}
	return err
}
