package subscription

import (
	"strings"
)

// A topic in another Kafka cluster is called CLUSTER:TOPIC in plans, positions and messages. Kafka
// permits no colon in a topic name, so it cannot be confused with a topic of the job's own cluster.

// MaxClusterName limits the name of a cluster, in bytes.
const MaxClusterName = 40

// IsClusterName reports whether name has only lowercase letters, digits and underscores, and starts
// with a letter. Such a name can be part of an environment variable.
func IsClusterName(name string) bool {
	const letters = "abcdefghijklmnopqrstuvwxyz"
	return name != "" && len(name) <= MaxClusterName && strings.Contains(letters, name[:1]) &&
		strings.Trim(name, letters+"0123456789_") == ""
}

// CutCluster splits CLUSTER:REST, where REST is a topic or a pattern. For any other text it returns
// "" and that text.
func CutCluster(text string) (cluster, rest string) {
	if cluster, rest, found := strings.Cut(text, ":"); found && IsClusterName(cluster) {
		return cluster, rest
	}
	return "", text
}

// InCluster is the inverse of CutCluster.
func InCluster(cluster, topic string) string {
	if cluster == "" {
		return topic
	}
	return cluster + ":" + topic
}

// IsRemote reports whether a topic or a pattern names another cluster.
func IsRemote(text string) bool {
	cluster, _ := CutCluster(text)
	return cluster != ""
}
