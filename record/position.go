package record

import (
	"encoding/hex"
	"fmt"
)

// TopicID is Kafka's id of a topic: it differs when a topic is deleted and created again under its old name.
type TopicID [16]byte

// String is the id as 32 hexadecimal digits.
func (t TopicID) String() string { return hex.EncodeToString(t[:]) }

// MarshalText writes the id as 32 hexadecimal digits.
func (t TopicID) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText reads what MarshalText writes.
func (t *TopicID) UnmarshalText(text []byte) error {
	if len(text) != hex.EncodedLen(len(t)) {
		return fmt.Errorf("topic id %q: want %d hexadecimal digits", text, hex.EncodedLen(len(t)))
	}
	if _, err := hex.Decode(t[:], text); err != nil {
		return fmt.Errorf("topic id %q: %w", text, err)
	}
	return nil
}

// Position is the point at which a source resumes reading one partition.
type Position struct {
	Source    string  `json:"source"`
	Topic     string  `json:"topic"`
	TopicID   TopicID `json:"topic_id"`
	Partition int32   `json:"partition"`
	// Offset is the next offset to read.
	Offset int64 `json:"offset"`
	// LeaderEpoch is the epoch of the last record batch read, -1 where none was read.
	LeaderEpoch int32 `json:"leader_epoch"`
	// Clock has the partition's watermark and related progress. It is zero unless the source has
	// event time or is a table.
	Clock Clock `json:"clock,omitzero"`
	// ClusterID is empty for a topic of the job's own Kafka cluster. A topic of another cluster is
	// named in the form CLUSTER:TOPIC, and ClusterID is then the ID of that cluster.
	ClusterID string `json:"cluster_id,omitempty"`
}
