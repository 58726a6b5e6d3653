package checkpoint

import "github.com/weirstream/weir/record"

// Cuts tells where settled checkpoints end in the topic of a database table with a key. Each
// transaction of the database ends at one of them.
type Cuts struct {
	Topic   string         `json:"topic"`
	TopicID record.TopicID `json:"topic_id"`
	// Ends has the cuts that the table may still need, oldest first. A cut has an offset for each
	// written partition, as WrittenTopic.Ends does. In a long backlog, some checkpoints are left out.
	Ends [][]int64 `json:"ends,omitempty"`
	// Unsettled is true if results of the job follow the last cut.
	Unsettled bool `json:"unsettled,omitempty"`
}
