package files

import "github.com/weirstream/weir/record"

// Period is a range of a sink's topic whose records were produced under one Layout. A new period
// begins when an edit of the pipeline changes the layout; see layout.go. It is a stored format.
type Period struct {
	Version int            `json:"version"`
	Topic   string         `json:"topic"`
	TopicID record.TopicID `json:"topic_id"`
	// Number orders the periods of a topic.
	Number int `json:"number"`
	// Starts has the first offset in each partition. The period ends where the next one starts.
	Starts []int64 `json:"starts"`
	// Mixed is true if the period can also have records of the previous layout. An unaligned
	// checkpoint from before the edit may have stored such results as in-flight records, which are
	// written after the restart.
	Mixed  bool   `json:"mixed,omitempty"`
	Layout Layout `json:"layout"`
}

// Start returns the first offset of the period in a partition.
func (p *Period) Start(partition int32) int64 {
	if int(partition) >= len(p.Starts) {
		return 0
	}
	return p.Starts[partition]
}
