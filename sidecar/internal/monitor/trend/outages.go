package trend

import (
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// inputOutages remembers the last time at which an instance could not read its input for long.
type inputOutages struct {
	// lasting is true from the moment that an outage counts for the verdict until nothing fails.
	lasting bool
	ended   time.Time
}

// restart prolongs a recent outage until the new attempt has fetched. An outage often ends the
// attempt, and the first checkpoint of the next one can come before its first fetch.
func (o *inputOutages) restart(now time.Time) { o.lasting = o.lasting || o.isRecent(now) }

func (o *inputOutages) isRecent(now time.Time) bool {
	return !o.ended.IsZero() && now.Sub(o.ended) <= jobstatus.Recently
}

// observe returns the value for Recent.SinceOutageSeconds.
func (o *inputOutages) observe(now time.Time, own *jobstatus.Status) *float64 {
	failing, long := own.InputFailures()
	if o.lasting || long {
		o.lasting, o.ended = failing, now
	}
	if !o.isRecent(now) {
		return nil
	}
	return new(now.Sub(o.ended).Seconds())
}
