package outputs

import (
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/topology"
)

// Widths returns, for each output topic that has gained partitions since checkpoint m, the number
// of partitions that the job goes on writing. A key that moved to another partition would lose its
// order, and its tombstone would not delete its earlier records. A topic without an entry is
// written in all its partitions. The parameter now describes the current topics.
func Widths(g *topology.Graph, m *checkpoint.Manifest, now []checkpoint.Topic) topology.Partitions {
	widths := topology.Partitions{}
	for _, was := range m.Outputs {
		i := slices.IndexFunc(now, func(t checkpoint.Topic) bool { return t.Topic == was.Topic })
		switch {
		// The topic is no output any more, has not grown, or was recreated and has no earlier
		// records.
		case i < 0, now[i].Partitions <= was.Partitions, now[i].ID.Replaces(was.ID):
		// A job writes only to a number of partitions that divides its number of key groups. If the
		// former count did not, the topic only matched the pattern of a sink with topic_from, and the
		// job could not write to it. There is then no order to keep.
		case was.Partitions < 1, m.Groups%was.Partitions != 0:
		// No sink keeps a key in one partition, and the key groups fit the new count, so all can be
		// used.
		case ignoresKeys(g, was.Topic) && m.Groups%now[i].Partitions == 0:
		default:
			widths[was.Topic] = was.Partitions
		}
	}
	return widths
}

// ignoresKeys reports whether sinks write to a topic, and none chooses the partition by the key.
func ignoresKeys(g *topology.Graph, topic string) bool {
	writes := func(s topology.SinkNode) bool { return s.Writes(topic) }
	byKey := func(s topology.SinkNode) bool { return s.Writes(topic) && s.KeepsKeysTogether() }
	return slices.ContainsFunc(g.Sinks, writes) && !slices.ContainsFunc(g.Sinks, byKey)
}
