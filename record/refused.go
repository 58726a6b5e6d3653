package record

import "fmt"

// RefusalReason classifies why a topic does not take a record.
type RefusalReason uint8

// The reasons.
const (
	// RefusedInvalid is any reason that the others do not name, such as broker-side schema validation.
	RefusedInvalid RefusalReason = iota
	// RefusedSize means that the record exceeds max.message.bytes.
	RefusedSize
	// RefusedKey means that the topic is compacted and the record has no key.
	RefusedKey
	// RefusedTimestamp means that the timestamp is outside the range that the topic allows.
	RefusedTimestamp
)

// RefusedError is returned by a sink for a record that its topic does not take. The sink has
// written the records before Index, and none from Index on.
type RefusedError struct {
	Topic  string
	Index  int
	Reason RefusalReason
	// Detail states the cause and the fix.
	Detail string
}

// Error names the topic, the cause and the fix.
func (e *RefusedError) Error() string {
	return fmt.Sprintf("topic %s refuses the result: %s", e.Topic, e.Detail)
}
