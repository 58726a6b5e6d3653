package window

import (
	"fmt"

	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
)

// lateError explains why a record is late. It holds only numbers, and Error formats them on demand,
// so that on_late: drop does not pay for the text.
type lateError struct {
	time, watermark int64
	// start and end are those of the first window that the record has missed.
	start, end int64
	// The record belongs to "of" windows, and "missed" of them have closed. Both are 0 for sessions.
	missed, of int64
}

// Error implements error.
func (e *lateError) Error() string {
	text := fmt.Sprintf("the record is late: its event time is %s, and the watermark of its partition was %s",
		eventtime.Format(e.time), eventtime.Format(e.watermark))
	switch e.of {
	case 0:
		return text + ", so it belongs to no session"
	case 1:
		return text + ", so its window " + describe(e.start, e.end) + " had closed"
	}
	return fmt.Sprintf("%s, so %d of its %d windows had closed, starting with %s",
		text, e.missed, e.of, describe(e.start, e.end))
}

// Unused reports whether the record has missed all of its windows; see verb.Context.Late.
func (e *lateError) Unused() bool { return e.missed == e.of }
