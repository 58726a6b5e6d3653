package blueprint

import "slices"

// A topic with net changes gets only the last record of each key in a checkpoint. Package netting
// decides that from the graph, which a stored blueprint lacks. So the blueprint lists those topics,
// so that a later plan can tell which of them had net changes before.

// SetNetted stores the topics that get net changes. Plan version 2 and earlier ones lack that list.
func (b *Blueprint) SetNetted(topics []string) { b.nettedTopics = topics }

// IsNetted reports whether the pipeline of b writes net changes to a topic.
func (b *Blueprint) IsNetted(topic string) bool { return slices.Contains(b.nettedTopics, topic) }
