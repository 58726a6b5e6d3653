package sidecar

import "github.com/weirstream/weir/admin"

// fillThrottles adds the waits that the brokers' quotas have imposed on this instance.
func (j *Job) fillThrottles(s *admin.Status) {
	j.mu.Lock()
	connected := j.mu.connected
	j.mu.Unlock()
	if !connected {
		return
	}
	for _, t := range j.cluster.Throttles() {
		s.Throttles = append(s.Throttles, admin.Throttle{
			Request: t.Request, Quota: t.Quota, Responses: t.Responses, Seconds: t.Total.Seconds(), Broker: t.Broker, Until: t.Until,
		})
	}
}
