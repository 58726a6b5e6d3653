package admin

import (
	"fmt"
	"time"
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
	state := fmt.Sprintf("last %v ago", now.Sub(t.Until).Round(time.Second))
	if t.Until.After(now) {
		state = fmt.Sprintf("waiting %v more", t.Until.Sub(now).Round(time.Second))
	}
	return fmt.Sprintf("%s requests, by quota %s on %s: %.1fs in total, %s", t.Request, t.Quota, t.Broker, t.Seconds, state)
}

func throttleSeries() []series {
	each := func(value func(Throttle) float64) func(*Status, emit) {
		return func(s *Status, emit emit) {
			values := map[string]float64{"produce": 0, "fetch": 0, "other": 0}
			for _, t := range s.Throttles {
				values[t.Request] = value(t)
			}
			for request, v := range values {
				emit(v, request)
			}
		}
	}
	return []series{
		{name: "weir_kafka_throttled_responses_total", counter: true, labels: []string{"request"},
			help: "Responses in which a broker imposed a wait because of a quota, by request: produce, fetch or other.",
			read: each(func(t Throttle) float64 { return float64(t.Responses) })},
		{name: "weir_kafka_throttle_seconds_total", counter: true, labels: []string{"request"},
			help: "Waits that the brokers imposed because of a quota, summed over all connections.",
			read: each(func(t Throttle) float64 { return t.Seconds })},
	}
}
