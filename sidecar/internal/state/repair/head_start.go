package repair

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
)

// To keep the job's pause short, weir rebuild first replays most of the input beside the running
// job. The checkpoint of that replay is called the head start. This file checks whether the job can
// still continue from it, and finds the partitions that such a replay must not treat as idle.

// basis returns a digest of the job's revision, savepoint, seeks and outputs. While it stays the
// same, the job's offsets and watermarks only rise, so a head start stays valid.
func (j *Job) basis() string {
	seeks, _ := checkpoint.SeeksIn([]byte(j.Last.Plan)) // the restore reports the error
	var origin checkpoint.Origin
	if j.Last.Savepoint != nil {
		origin = checkpoint.Origin{Digest: j.Last.Savepoint.Digest, Replayed: j.Last.Savepoint.Replayed}
	}

	text, _ := json.Marshal([]any{j.Last.Written.Revision, origin, seeks, j.Outputs}) // these types always marshal
	return short(string(text))
}

// Misfit returns why the planned rebuild r cannot continue from the head start m, or "".
func (j *Job) Misfit(ctx context.Context, r *checkpoint.Repair, m *checkpoint.Manifest) (string, error) {
	if m == nil || m.Repair == nil || m.Repair.Rebuilding == nil {
		return "its files are missing or damaged", nil
	}
	if m.Repair.Rebuilding.Basis != r.Rebuilding.Basis {
		return "the job was upgraded, rewound or moved meanwhile, or an output topic has changed", nil
	}

	cut, err := j.cut(ctx, r)
	if err != nil {
		return "", err
	}
	ends := Ends(cut)
	for _, p := range m.Repair.Cut {
		if list := ends[p.Source]; int(p.Partition) >= len(list) || p.Offset > list[p.Partition] {
			return fmt.Sprintf("it has read further than the job in %s-%d", p.Topic, p.Partition), nil
		}
	}
	return "", nil
}

// quietAfter is the least time without records after which a running job takes a partition as quiet.
const quietAfter = 10 * time.Second

// Active returns the positions of a cut whose partitions have recent records, or records that the
// job has not read yet. A record is recent for quietAfter, or for the source's idle timeout or
// watermark delay if that is longer.
func (j *Job) Active(ctx context.Context, cut []record.Position) (active []record.Position, err error) {
	for _, s := range j.Sources {
		if s.Topic == "" || s.Time == nil {
			continue
		}
		period := quietAfter
		if s.Time.IsEventTime() {
			period = max(period, s.Time.Idle, s.Time.Disorder)
		}
		partitions, since := partitionsOf(s.Topic, len(s.Owner)), time.Now().Add(-period)
		ends, endsErr := j.Kafka.ListOffsets(ctx, partitions, kafka.Latest, kafka.ReadUncommitted)
		recent, err := j.Kafka.ListOffsets(ctx, partitions, since.UnixMilli(), kafka.ReadUncommitted)
		if err := cmp.Or(endsErr, err); err != nil {
			return nil, fmt.Errorf("source %s: find the active partitions: %w", s.Name, err)
		}

		positions, ofJob := positionsOf(&s, cut), positionsOf(&s, j.Last.Positions)
		for _, at := range partitions {
			p := positions[at.Partition]
			// recent[at] is negative if the partition has no record with a timestamp from since on.
			if read := cmp.Or(ofJob[at.Partition], p); read.Offset < ends[at] || recent[at] >= 0 {
				active = append(active, p)
			}
		}
	}
	return active, nil
}
