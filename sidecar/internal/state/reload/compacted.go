package reload

import (
	"context"
	"slices"

	"github.com/weirstream/weir/sidecar/internal/topics/tombstones"
)

// A compacted topic has the last record of each key, and so describes the whole table from its
// beginning on. A job that has missed a tombstone has further rows, which a reload deletes.

// mayHaveMissedDeletes reports whether the topic should be reloaded as it is. That needs a known loss,
// or the user's request for a compacted topic.
func (s *search) mayHaveMissedDeletes(ctx context.Context) bool {
	if s.MissedDeletes || !s.Requested {
		return s.MissedDeletes
	}
	all, _ := s.events.client.Cluster.TopicSettings(ctx, []string{s.Topic}, tombstones.PolicyKey) // unknown means no
	return tombstones.IsCompacted(all[s.Topic])
}

// afterCompaction completes f for such a reload. The job must have read the whole topic: the replay
// ends at the job's offsets, and compaction may have left a live row only beyond them.
func (s *search) afterCompaction(f *Finding) *Finding {
	f.Incident, f.Proven = "compaction may have removed unread tombstones of topic "+s.Topic, true
	f.needed = s.start.Seen
	switch {
	case slices.ContainsFunc(s.partitions(), s.isTrimmed):
		f.Obstacle = "Kafka has deleted its first records"
	case s.mayLackLargeValues():
		f.Obstacle = lacksLargeValues
	}
	return f
}
