package jobstatus

import "fmt"

// Bounded is the progress of a bounded run, as of its last committed checkpoint.
type Bounded struct {
	// Until is "end" or a time.
	Until string `json:"until"`
	// Phase is reading, closing (the last windows) or delivering.
	Phase string `json:"phase"`
	// Offsets is the size of the whole input, and Remaining that of its unread part. Both include
	// transaction markers and compacted records.
	Offsets   int64 `json:"offsets"`
	Remaining int64 `json:"remaining"`
}

// String describes the progress in one line.
func (b Bounded) String() string {
	read, percent := max(0, b.Offsets-b.Remaining), int64(100)
	if b.Offsets > 0 {
		percent = read * 100 / b.Offsets
	}
	return fmt.Sprintf("%s, %d of %d offsets read (%d%%)", b.Phase, read, b.Offsets, percent)
}
