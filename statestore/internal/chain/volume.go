package chain

import (
	"sync"

	"github.com/weirstream/weir/record"
)

// quietBytes is the most bytes that all stores together may change in one checkpoint for the
// process to count as quiet; see Volume.
const quietBytes = 256 << 10

// Volume adds up the changes that all stores of a process have in each checkpoint. The zero value
// is ready for use, and any goroutine may use it. A quiet process, one with few changes in all,
// puts more of them into the tails to save fsyncs (Config.tailLimit).
type Volume struct {
	mu struct {
		sync.Mutex
		// latest is the sum for checkpoint n so far, and previous is that for the checkpoint before.
		n                record.CheckpointID
		latest, previous int64
	}
}

// add counts the changes of one store in checkpoint n. v may be nil.
func (v *Volume) add(n record.CheckpointID, bytes int64) {
	if v == nil {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if n > v.mu.n {
		v.mu.n, v.mu.latest, v.mu.previous = n, 0, v.mu.latest
	}
	v.mu.latest += bytes
}

// isQuiet reports whether the current and the previous checkpoint are small. It reports false for
// nil.
func (v *Volume) isQuiet() bool {
	if v == nil {
		return false
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return max(v.mu.latest, v.mu.previous) <= quietBytes
}
