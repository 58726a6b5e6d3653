package jobstatus

import (
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
)

// Throttle sums up the waits that the brokers' quotas have imposed on one kind of request.
type Throttle struct {
	// Request is "produce", "fetch" or "other".
	Request string `json:"request"`
	// Quota is the Kafka quota that usually throttles such requests. Brokers do not name the quota.
	Quota string `json:"quota"`
	// Responses counts throttled responses. Seconds is their throttle time, over all connections.
	Responses int64   `json:"responses"`
	Seconds   float64 `json:"seconds"`
	// Broker sent the last throttled response. Until is when the latest throttle ends or ended.
	Broker string    `json:"broker"`
	Until  time.Time `json:"until"`
}

// Text describes the throttle in one line, as of now.
func (t Throttle) Text(now time.Time) string {
	state := fmt.Sprintf("last %v ago", duration.Format(now.Sub(t.Until).Round(time.Second)))
	if t.Until.After(now) {
		state = fmt.Sprintf("waiting %v more", duration.Format(t.Until.Sub(now).Round(time.Second)))
	}
	return fmt.Sprintf("%s requests, by quota %s on %s: %.1fs in total, %s",
		t.Request, t.Quota, t.Broker, t.Seconds, state)
}
