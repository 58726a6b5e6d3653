package jobstatus

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// WatermarkState tells whether a watermark is a time.
type WatermarkState string

// The states of a watermark, from the lowest to the highest.
const (
	// WatermarkNone means that nothing is known yet.
	WatermarkNone WatermarkState = "none"
	// WatermarkBeginning is before every event time.
	WatermarkBeginning WatermarkState = "beginning"
	// WatermarkTime is a time in the years 1 to 9999.
	WatermarkTime WatermarkState = "time"
	// WatermarkEnd is after every event time, so it holds no other input back.
	WatermarkEnd WatermarkState = "end"
)

// Watermark is a position in event time.
type Watermark struct {
	State WatermarkState `json:"state"`
	// Time is set if State is WatermarkTime.
	Time *time.Time `json:"time,omitempty"`
}

// WatermarkOf converts milliseconds since the Unix epoch, including the special values that package
// record defines.
func WatermarkOf(millis int64) Watermark {
	const firstOfYear1, lastOfYear9999 = -62135596800000, 253402300799999
	switch {
	case millis == math.MinInt64:
		return Watermark{State: WatermarkNone}
	case millis < firstOfYear1:
		return Watermark{State: WatermarkBeginning}
	case millis > lastOfYear9999:
		return Watermark{State: WatermarkEnd}
	}
	t := time.UnixMilli(millis).UTC()
	return Watermark{State: WatermarkTime, Time: &t}
}

// String returns the time in RFC 3339, or words for a watermark that is not a time.
func (w Watermark) String() string {
	switch {
	case w.Time != nil:
		return w.Time.Format(time.RFC3339Nano)
	case w.State == WatermarkBeginning:
		return "before all times"
	case w.State == WatermarkEnd:
		return "unbounded"
	}
	return "none yet"
}

func (w Watermark) compare(other Watermark) int {
	if w.Time != nil && other.Time != nil {
		return w.Time.Compare(*other.Time)
	}
	order := []WatermarkState{WatermarkNone, WatermarkBeginning, WatermarkTime, WatermarkEnd}
	return cmp.Compare(slices.Index(order, w.State), slices.Index(order, other.State))
}
