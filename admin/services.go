package admin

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

func callFailures() []CallFailure { return []CallFailure{CallNotNow, CallMisconfigured, CallFailed} }

// Service describes the calls of an operator with call, or of a sink with deliver.
type Service struct {
	// Operator is the name of the operator, or SINK.deliver.
	Operator string `json:"operator"`
	// Calls and Events count the attempts that had events, including the failed ones.
	Calls  int64 `json:"calls"`
	Events int64 `json:"events"`
	// Retries and Failures include the calls with no keys, which are the only ones during an outage.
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

func (b BatchSizes) histogram(events int64) Histogram {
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

// AddService adds the calls of one subtask or instance. It changes no memory that part shares.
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
	batches := all.Batches.histogram(0).plus(part.Batches.histogram(0))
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

// serviceSeries are the metrics of calls to services.
func serviceSeries() []series {
	labels := []string{"operator"}
	all := group[Service]{items: func(s *Status) []Service { return s.Services }, labels: func(s Service) []string { return []string{s.Operator} }}
	histograms := func(of func(Service) Histogram) func(*Status, func(Histogram, ...string)) {
		return func(s *Status, emit func(Histogram, ...string)) {
			for _, service := range s.Services {
				emit(of(service), service.Operator)
			}
		}
	}
	return []series{
		{name: "weir_service_calls_total", counter: true, labels: labels,
			help: "Calls with events that an operator or a delivering sink has made to its service, including failed ones.",
			read: all.sum(func(s Service) int64 { return s.Calls })},
		{name: "weir_service_events_total", counter: true, labels: labels, help: "Events in those calls. A repeated event counts again.",
			read: all.sum(func(s Service) int64 { return s.Events })},
		{name: "weir_service_retries_total", counter: true, labels: labels, help: "Calls that repeat a failed call, including the calls without events during an outage.",
			read: all.sum(func(s Service) int64 { return s.Retries })},
		{name: "weir_service_failures_total", counter: true, labels: []string{"operator", "kind"},
			help: "Failed calls, by kind: not_now, misconfigured or failed.", read: emitCallFailures},
		{name: "weir_service_unavailable_seconds", labels: labels,
			help: "How long the service has been unavailable to this instance; 0 while it is available.", read: emitOutages},
		{name: "weir_service_batch_events", labels: labels, help: "Events in one call.",
			histograms: histograms(func(s Service) Histogram { return s.Batches.histogram(s.Events) })},
		{name: "weir_service_call_duration_seconds", labels: labels, help: "Time from the start of a call to the end of its reply.",
			histograms: histograms(func(s Service) Histogram { return s.Latency })},
	}
}

func emitCallFailures(s *Status, emit emit) {
	for _, service := range s.Services {
		for _, kind := range callFailures() {
			emit(float64(service.Failures[kind]), service.Operator, string(kind))
		}
	}
}

func emitOutages(s *Status, emit emit) {
	for _, service := range s.Services {
		var longest float64
		for _, o := range service.Outages {
			longest = max(longest, o.Seconds)
		}
		emit(longest, service.Operator)
	}
}
