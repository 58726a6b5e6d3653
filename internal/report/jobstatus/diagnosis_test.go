package jobstatus

import (
	"strings"
	"testing"
	"time"
)

// flowing is a job without a bottleneck: a source, a call, and a sink for each of its two outputs.
func flowing() Status {
	s := Status{State: Running, Subtasks: []Subtask{{Subtask: 0, Busy: 0.2}, {Subtask: 1, Busy: 0.3}}}
	s.Graph = &Graph{
		Nodes: []GraphNode{
			{ID: "in", Name: "in", Kind: SourceNode}, {ID: "score", Name: "score", Kind: OperatorNode},
			{ID: "sink/good", Name: "good", Kind: SinkNode}, {ID: "sink/bad", Name: "bad", Kind: SinkNode},
		},
		Edges: []GraphEdge{
			{From: "in", To: "score", Kind: RecordEdge}, {From: "score", To: "sink/good", Kind: RecordEdge},
			{From: "score", To: "sink/bad", Kind: RecordEdge, Branch: "bad"},
		},
	}
	for _, n := range s.Graph.Nodes {
		s.AddLoad(Load{Node: n.ID, Subtasks: 2, InPerSecond: 100, OutPerSecond: 100, Busy: 0.1})
	}
	s.Sources = []SourcePartition{{Source: "in", Topic: "orders", HighWatermark: 50}}
	return s
}

func TestDiagnosis(t *testing.T) {
	const in, score, good, bad = 0, 1, 2, 3
	slowService := func(s *Status) { s.Loads[in].Backpressured, s.Loads[score].ServiceWait = 1, 0.96 }
	slowBroker := func(s *Status) {
		s.Loads[score].Backpressured, s.Loads[good].KafkaWait, s.Loads[bad].KafkaWait = 0.8, 0.8, 0.8
		s.Operators = []Operator{{Operator: "score.main", RecordsOut: 9000}, {Operator: "score.bad", RecordsOut: 1000}}
		s.Loads[score].RecordsOut, s.Loads[good].RecordsOut, s.Loads[bad].RecordsOut = 10000, 8990, 200
	}
	lagging := func(s *Status) { s.Sources[0].HighWatermark = 5000 }
	excluded := func(s *Status) {
		s.Members = []Member{{Instance: "a", Subtasks: []int{0, 1}}, {Instance: "b"}}
		s.Services = []Service{{Operator: "score", Outages: []Outage{{Instance: "b", Seconds: 12, Error: "refused"}}}}
	}
	outages := func(s *Status) {
		s.Services = []Service{
			{Operator: "score", Outages: []Outage{{Instance: "a", Seconds: 2}, {Instance: "b", Seconds: 31, Error: "refused"}}},
		}
		s.Subtasks[0].Waiting, s.Subtasks[1].Waiting = 4000, 900
	}
	unavailable := func(seconds int64) func(*Status) {
		return func(s *Status) { s.Sources[0].UnavailableSeconds, s.Sources[0].Error = seconds, "no leader" }
	}
	hidden := func(seconds int64) func(*Status) {
		return func(s *Status) { s.Sources[0].TransactionWaitSeconds = seconds }
	}
	type changes = []func(*Status)
	for _, c := range []struct {
		name       string
		changes    changes
		level      Level
		node, says string
	}{
		{"flowing", nil, Healthy, "", "records are flowing"},
		{"idle", changes{func(s *Status) { s.Loads = []Load{{Node: "in", Subtasks: 2}} }}, Healthy, "", "waiting for input"},
		{
			"a peer without a report", changes{func(s *Status) { s.Loads[in].Subtasks = 1 }}, Healthy, "",
			"in the 1 of 2 subtasks",
		},
		{"a short wait", changes{func(s *Status) { s.Loads[score].ServiceWait = 0.3 }}, Healthy, "", "No bottleneck"},
		{"backpressure of mixed causes",
			changes{func(s *Status) { s.Loads[in].Backpressured, s.Loads[score].ServiceWait = 0.6, 0.4 }},
			Degraded, "score", "computes or waits 50% of the time"},
		{
			"a slow service", changes{slowService, lagging}, Degraded, "score",
			"The bottleneck is score: it waits for its service 96% of the time.",
		},
		{"a service that is down", changes{slowService, func(s *Status) {
			s.Services = []Service{
				{Operator: "score", Outages: []Outage{{Instance: "b", Seconds: 12.3, Error: "status 503:\nlater"}}},
			}
		}}, Blocked, "score", "unavailable to b for 12s: status 503: later."},
		{"a service that is down everywhere", changes{outages, func(s *Status) { s.Members = make([]Member, 2) }},
			Blocked, "score", "unavailable to all 2 instances for up to 31s: refused. Weir keeps trying, " +
				"and loses nothing. Records waiting in the job: 4,900."},
		{
			"a service that one instance reaches", changes{outages, func(s *Status) { s.Members = make([]Member, 3) }},
			Blocked, "score", "to 2 instances for up to 31s",
		},
		{
			"the service of an excluded instance", changes{excluded}, Degraded, "",
			"unavailable to b for 12s: refused. The other instances run all subtasks",
		},
		{
			"a slow service and an excluded instance", changes{slowService, lagging, excluded}, Degraded, "score",
			"it waits for its service",
		},
		{
			"a slow broker", changes{slowBroker}, Degraded, "sink/bad", "sink bad: it waits for Kafka to acknowledge writes 80%",
		},
		{"a quota", changes{slowBroker, func(s *Status) {
			s.Throttles = []Throttle{
				{Request: "produce", Quota: "producer_byte_rate", Broker: "k1", Until: time.Now().Add(time.Hour)},
			}
		}}, Degraded, "sink/bad", "raise the quota producer_byte_rate"},
		{
			"slow state", changes{func(s *Status) { s.Loads[score].StateWait = 0.7 }}, Degraded, "score",
			"state to be stored 70%",
		},
		{
			"a hot key", changes{func(s *Status) { s.Subtasks[1].Busy, s.Loads[score].Busy = 1, 0.8 }}, Degraded,
			"score", "hot key or partition in subtask 1",
		},
		{
			"too few cores", changes{
				func(s *Status) { s.Subtasks[0].Busy, s.Subtasks[1].Busy, s.Loads[in].Busy = 1, 1, 0.6 },
			}, Degraded, "in", "Add cores",
		},
		{"a leader change", changes{unavailable(3)}, Healthy, "", "No bottleneck"},
		{
			"a source that is down", changes{lagging, unavailable(30)}, Blocked, "",
			"0 of orders has been unavailable for 30s: no leader.",
		},
		{"a long transaction", changes{hidden(30)}, Healthy, "", "No bottleneck"},
		{"a hanging transaction", changes{hidden(45)}, Degraded, "", "an open transaction for 45s"},
		{
			"a transaction before the bound", changes{hidden(30), func(s *Status) { s.Bounded = &Bounded{} }}, Degraded,
			"", "an open transaction",
		},
		{
			"slow fetches", changes{lagging}, Degraded, "in",
			"source in: it lags by 5000 offsets while the subtasks wait for Kafka",
		},
		{
			"a lag with fetched records", changes{lagging, func(s *Status) { s.Subtasks[0].Prefetch.Full = true }},
			Degraded, "", "Source in lags by 5000",
		},
		{
			"a lag of a moment", changes{lagging, func(s *Status) { s.Loads[in].InPerSecond = 1e5 }},
			Healthy, "", "No bottleneck",
		},
		{
			"slow delivery", changes{func(s *Status) { s.Deliveries = []Delivery{{Sink: "good", Lag: 9000}} }},
			Degraded, "sink/good", "9000 offsets behind",
		},
		{"slow files", changes{func(s *Status) {
			s.Deliveries = []Delivery{{Sink: "good", Destination: "files", Lag: 59000, Buffered: 50000}}
		}}, Degraded, "sink/good", "storage is 9000 offsets behind"},
		{
			"blocked delivery", changes{
				func(s *Status) { s.Deliveries = []Delivery{{Sink: "bad", Error: "status 500"}} },
			}, Blocked, "sink/bad", "status 500",
		},
		{"several blocked partitions", changes{func(s *Status) {
			s.Deliveries = []Delivery{
				{Sink: "bad", Error: "status 500"}, {Sink: "bad", Partition: 1}, {Sink: "bad", Partition: 2, Error: "status 500"},
			}
		}}, Blocked, "sink/bad", "partition 0 and 1 more: status 500"},
		{"an overdue checkpoint", changes{func(s *Status) {
			s.Checkpoints.InProgress = []InProgress{{ID: 7, Phase: "commit", Since: time.Now().Add(-time.Minute)}}
		}}, Degraded, "", "checkpoint 7 has been in the phase commit for 1m"},
		{
			"a failing store", changes{
				slowService, func(s *Status) { s.Store = Store{FailingSince: time.Now(), Error: "disk full"} },
			}, Blocked, "", "disk full",
		},
		{
			"expiring input", changes{
				func(s *Status) { s.Inputs = []InputRisk{{Topic: "orders", Level: InputUrgent}} },
			}, Blocked, "", "orders is about to delete",
		},
		{
			"recovering", changes{slowService, func(s *Status) { s.State = Recovering }}, Degraded, "", "The job is recovering.",
		},
		{
			"failed", changes{func(s *Status) { s.State, s.Reason = Failed, strings.Repeat("panic\n", 1000) }}, Blocked,
			"", "The job has failed: panic panic",
		},
		{"no graph", changes{slowBroker, func(s *Status) { s.Graph = nil }}, Degraded, "sink/good", "waits for Kafka"},
	} {
		s := flowing()
		for _, change := range c.changes {
			change(&s)
		}
		d := Complete(s).Diagnosis
		if d.Level != c.level || d.Node != c.node || !strings.Contains(d.Text+" "+d.Advice, c.says) || len(d.Text) > 400 {
			t.Errorf("%s: %+v, want %s at %q with %q", c.name, *d, c.level, c.node, c.says)
		}
	}
}

func TestBackpressureReachesFromTheSourcesToTheNodeThatWaits(t *testing.T) {
	s := flowing()
	s.Loads[0].Backpressured, s.Loads[3].KafkaWait = 0.7, 0.9
	loads := Complete(s).Loads
	if loads[1].Backpressured != 0.7 || loads[2].Backpressured != 0 || loads[3].Backpressured != 0 ||
		s.Loads[1].Backpressured != 0 {
		t.Errorf("%+v became %+v", s.Loads, loads)
	}
}

func TestLoadsOfInstancesAddUp(t *testing.T) {
	own, other, earlier := flowing(), flowing(), Status{Subtasks: []Subtask{{Subtask: 4}}}
	other.Loads[1].ServiceWait = 0.9
	own.AddShare(&other)
	own.AddShare(&earlier)
	if want := (Load{
		Node: "score", Subtasks: 4, InPerSecond: 200, OutPerSecond: 200, Busy: 0.1, ServiceWait: 0.9,
	}); own.Loads[1] != want {
		t.Errorf("got %+v, want %+v", own.Loads[1], want)
	}
}

func TestWorkerOfAnEarlierCoordinatorShowsItsOwnLoad(t *testing.T) {
	own := flowing()
	job := Complete(own.Within(&Status{State: Running, Subtasks: make([]Subtask, 6)}))
	if job.Graph == nil || !strings.Contains(job.Diagnosis.Text, "2 of 6 subtasks") {
		t.Errorf("graph %v, diagnosis %+v", job.Graph, *job.Diagnosis)
	}
}

func TestAQuotedCauseEndsWithOneMark(t *testing.T) {
	for cause, want := range map[string]string{"gone": "gone.", "gone.": "gone.", `is it "a"?`: `is it "a"?`} {
		if got := quoted(cause); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
