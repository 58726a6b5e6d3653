package blueprint

import "slices"

// SetNetted stores the topics that get net changes. Plan version 2 and earlier ones lack that list.
func SetNetted(b *Blueprint, topics []string) { b.nettedTopics = topics }

// IsNetted reports whether a topic is in the list of SetNetted.
func IsNetted(b *Blueprint, topic string) bool { return slices.Contains(b.nettedTopics, topic) }
