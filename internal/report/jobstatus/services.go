package jobstatus

import (
	"maps"
	"slices"
)

// CallFailure is the kind of a failed call to a service.
type CallFailure string

// The kinds.
const (
	// CallNotNow means that no connection could be made, or that the status was 429, 502 or 503.
	CallNotNow CallFailure = "not_now"
	// CallMisconfigured is status 401, 403 or 404, a redirect, or an unusable certificate or file.
	CallMisconfigured CallFailure = "misconfigured"
	// CallFailed is any other status, a timeout, a broken connection or an invalid reply.
	CallFailed CallFailure = "failed"
)

// CallFailures lists the ways in which a call can fail.
func CallFailures() []CallFailure { return []CallFailure{CallNotNow, CallMisconfigured, CallFailed} }

// Service describes the requests to an external service that an operator with "call:" or a sink with
// "deliver:" makes. An event is one record or timer that such a request carries.
type Service struct {
	// Operator is the name of the operator, or SINK.deliver.
	Operator string `json:"operator"`
	// Calls counts the calls that carried events, including the failed ones. Events counts their
	// events.
	Calls  int64 `json:"calls"`
	Events int64 `json:"events"`
	// Retries and Failures also count the empty calls ("keys":[]) with which Weir checks whether a
	// service works. During an outage, those are the only calls.
	Retries  int64                 `json:"retries"`
	Failures map[CallFailure]int64 `json:"failures"`
	Batches  BatchSizes            `json:"batches"`
	Latency  Histogram             `json:"latency"`
	// Outages has an element for each instance whose service is unavailable.
	Outages []Outage `json:"outages,omitempty"`
}

// BatchSizes counts calls by their number of events.
type BatchSizes struct {
	// Bounds are the upper bounds of the buckets. Counts has one more element, for the rest.
	Bounds []float64 `json:"bounds"`
	Counts []int64   `json:"counts"`
}

// BatchHistogram converts b to a Histogram. The fields named ...Seconds then count events instead.
// events is the total number of events in all calls, and becomes the histogram's sum.
func BatchHistogram(b BatchSizes, events int64) Histogram {
	return Histogram{BoundsSeconds: b.Bounds, Counts: b.Counts, SumSeconds: float64(events)}
}

// Outage tells that an instance cannot use a service.
type Outage struct {
	Instance string `json:"instance"`
	// Seconds is how long the outage has lasted. Unlike a time, it does not depend on whose clock is right.
	Seconds float64 `json:"seconds"`
	// Kind and Error describe the latest failure.
	Kind  CallFailure `json:"kind"`
	Error string      `json:"error"`
}

// AddService adds the calls of one subtask or instance. It clones maps and slices before it changes
// them, because they may still belong to a part that was added earlier.
func (s *Status) AddService(part Service) {
	i := slices.IndexFunc(s.Services, func(have Service) bool { return have.Operator == part.Operator })
	if i < 0 {
		s.Services = append(s.Services, part)
		return
	}
	all := &s.Services[i]
	all.Calls, all.Events, all.Retries = all.Calls+part.Calls, all.Events+part.Events, all.Retries+part.Retries
	failures := map[CallFailure]int64{}
	maps.Copy(failures, all.Failures)
	for kind, n := range part.Failures {
		failures[kind] += n
	}
	all.Failures, all.Latency = failures, all.Latency.plus(part.Latency)
	batches := BatchHistogram(all.Batches, 0).plus(BatchHistogram(part.Batches, 0))
	all.Batches = BatchSizes{batches.BoundsSeconds, batches.Counts}
	all.Outages = slices.Clone(all.Outages)
	for _, o := range part.Outages {
		all.addOutage(o)
	}
}

// addOutage keeps the longest outage of each instance.
func (s *Service) addOutage(o Outage) {
	switch i := slices.IndexFunc(s.Outages, func(have Outage) bool { return have.Instance == o.Instance }); {
	case i < 0:
		s.Outages = append(s.Outages, o)
	case o.Seconds > s.Outages[i].Seconds:
		s.Outages[i] = o
	}
}
