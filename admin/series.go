package admin

import (
	"slices"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// series is one metric that is rendered from a Status.
type series struct {
	name, help string
	// counter is false for a gauge.
	counter bool
	labels  []string
	// read calls emit for each sample of the metric in s.
	read func(s *jobstatus.Status, emit emit)
	// histograms replaces read in a histogram.
	histograms func(s *jobstatus.Status, emit func(h jobstatus.Histogram, labels ...string))
}

// emit reports one sample. labels are the label values, in the order of series.labels.
type emit func(value float64, labels ...string)

// table lists every metric that is rendered from a Status. Labels take their values from the
// pipeline file (names of sources, sinks, operators, edges and topics) or from short lists, never
// from data; partitions and subtasks are added up.
func table() []series {
	return slices.Concat(jobSeries(), clusterSeries(), checkpointSeries(), sourceSeries(), inputSeries(),
		outputSeries(), subtaskSeries(), channelSeries(),
		stateSeries(), operatorSeries(), clockSeries(), noticeSeries(), serviceSeries(), throttleSeries(),
		deliverySeries(), savepointSeries(), tracingSeries(),
		keyRetrySeries(),
		credentialSeries(), verdictSeries(), diskSeries())
}

// jobSeries are the metrics of the job and the process: identity, state, restarts and memory.
func jobSeries() []series {
	return []series{
		{name: "weir_info", help: "Always 1; the labels name the job, the instance and the version of the binary.",
			labels: []string{"weir_job", "weir_instance", "version"},
			read:   func(s *jobstatus.Status, emit emit) { emit(1, s.Job, s.Instance, s.Version) }},
		{name: "weir_job_state", help: "1 for the state that the job is in, 0 for the others.", labels: []string{"state"},
			read: func(s *jobstatus.Status, emit emit) {
				for _, state := range jobstatus.States() {
					emit(jobstatus.OneIf(s.State == state), string(state))
				}
			}},
		{name: "weir_job_attempt", help: "Number of the present run of the job; it goes up with every restart.",
			read: func(s *jobstatus.Status, emit emit) { emit(float64(s.Attempt)) }},
		{name: "weir_restarts_total", counter: true, help: "Attempts that ended and were followed by another, by cause.",
			labels: []string{"cause"},
			read: func(s *jobstatus.Status, emit emit) {
				for _, c := range jobstatus.Causes() {
					emit(float64(s.Restarts[c]), string(c))
				}
			}},
		{name: "weir_kafka_retries_total", counter: true, labels: []string{"code"},
			help: "Requests to Kafka that had to be repeated, by error code; connection without an answer, " +
				"no_leader without a leader.",
			read: func(s *jobstatus.Status, emit emit) { bounded(s.Retries, emit) }},
		{name: "weir_memory_bytes", help: "Memory that the process holds, without its executable.",
			read: func(s *jobstatus.Status, emit emit) { emit(float64(s.Memory.Bytes)) }},
		{name: "weir_memory_limit_bytes", help: "Memory that the process may take; absent where nothing limits it.",
			read: func(s *jobstatus.Status, emit emit) {
				if s.Memory.LimitBytes > 0 {
					emit(float64(s.Memory.LimitBytes))
				}
			}},
	}
}

// clusterSeries are the metrics of a cluster. A job of a single instance has no Status.Peers, and
// emits none of them.
func clusterSeries() []series {
	return []series{
		{name: "weir_cluster_coordinator", help: "1 at the instance that coordinates a job of several, 0 at the others.",
			read: func(s *jobstatus.Status, emit emit) {
				if s.Peers != nil {
					emit(jobstatus.OneIf(s.Peers.Coordinates))
				}
			}},
		{name: "weir_cluster_connected", help: "Instances that are connected to the coordinator; absent at the others.",
			read: func(s *jobstatus.Status, emit emit) {
				if s.Peers != nil && s.Peers.Coordinates {
					emit(float64(s.Peers.Connected))
				}
			}},
		{name: "weir_preload_bytes",
			help: "Size of the state that the instance preloads for a move or as a standby; absent without any.",
			read: func(s *jobstatus.Status, emit emit) {
				if s.Peers != nil && s.Peers.Preload != nil {
					emit(float64(s.Peers.Preload.Bytes))
				}
			}},
		{name: "weir_preload_missing_bytes",
			help: "The part of weir_preload_bytes that is not downloaded yet.",
			read: func(s *jobstatus.Status, emit emit) {
				if s.Peers != nil && s.Peers.Preload != nil {
					emit(float64(s.Peers.Preload.MissingBytes))
				}
			}},
		{name: "weir_peer_refused_total", counter: true, labels: []string{"reason"},
			help: "Connections to the port for peers that were refused: by certificate or role (tls), " +
				"no hello of Weir (hello), too many at once (handshakes, " +
				"connections), against the protocol later on (frame), and others.",
			read: func(s *jobstatus.Status, emit emit) {
				if s.Peers != nil {
					for reason, n := range s.Peers.Refused {
						emit(float64(n), reason)
					}
				}
			}},
	}
}

// checkpointSeries are the metrics of checkpoints, the checkpoint store and Kafka transactions.
func checkpointSeries() []series {
	return []series{
		{name: "weir_checkpoint_committed_id", help: "Number of the last committed checkpoint.",
			read: func(s *jobstatus.Status, emit emit) {
				if c := s.Checkpoints.Committed; c != nil {
					emit(float64(c.ID))
				}
			}},
		{name: "weir_checkpoint_age_seconds",
			help: "Time since the last commit, or since an idle job last confirmed that it has nothing to commit. " +
				"Only the coordinator has it, from its first commit on.",
			read: func(s *jobstatus.Status, emit emit) {
				if c := s.Checkpoints.Committed; c != nil {
					emit(c.AgeSeconds)
				}
			}},
		{name: "weir_checkpoint_interval_seconds", help: "Configured time between two checkpoints.",
			read: func(s *jobstatus.Status, emit emit) { emit(s.Checkpoints.IntervalSeconds) }},
		{name: "weir_checkpoints_in_progress", help: "Checkpoints between trigger and commit.",
			read: func(s *jobstatus.Status, emit emit) { emit(float64(len(s.Checkpoints.InProgress))) }},
		{name: "weir_checkpoints_in_progress_limit",
			help: "Checkpoints in progress at which the next barrier waits for a commit.",
			read: func(s *jobstatus.Status, emit emit) { emit(float64(s.Checkpoints.MaxInFlight)) }},
		{name: "weir_checkpoints_unaligned_total", counter: true,
			help: "Checkpoints whose barrier was unaligned, from the start or after checkpoint.alignment_timeout.",
			read: func(s *jobstatus.Status, emit emit) { emit(float64(s.Checkpoints.Unaligned)) }},
		{name: "weir_checkpoint_in_flight_bytes",
			help: "Size of the in-flight records that the last complete checkpoint stores.",
			read: func(s *jobstatus.Status, emit emit) { emit(float64(s.Checkpoints.InFlightBytes)) }},
		{name: "weir_store_retries_total", counter: true,
			help: "Writes to the checkpoint store that failed and were tried again.",
			read: func(s *jobstatus.Status, emit emit) { emit(float64(s.Store.Retries)) }},
		{name: "weir_store_cleanup_failing_seconds",
			help: "How long the removal of old files from the checkpoint store has been failing; 0 while it works.",
			read: func(s *jobstatus.Status, emit emit) {
				if s.Store.CleanupFailingSince.IsZero() {
					emit(0)
					return
				}
				emit(max(0, s.Time.Sub(s.Store.CleanupFailingSince).Seconds()))
			}},
		{name: "weir_store_failing_seconds",
			help: "How long the checkpoint store has not taken a write; 0 while it takes all.",
			read: func(s *jobstatus.Status, emit emit) {
				if s.Store.FailingSince.IsZero() {
					emit(0)
					return
				}
				emit(max(0, s.Time.Sub(s.Store.FailingSince).Seconds()))
			}},
		{name: "weir_transactions_open", help: "Transactions of the job that are open on the brokers.",
			read: func(s *jobstatus.Status, emit emit) { emit(float64(len(s.Transactions))) }},
		{name: "weir_transaction_oldest_seconds",
			help: "Age of the oldest open transaction, without the time in which the job was idle. Absent if none is open.",
			read: func(s *jobstatus.Status, emit emit) {
				if len(s.Transactions) > 0 {
					oldest := slices.MinFunc(s.Transactions, func(a, b jobstatus.Transaction) int { return a.Since.Compare(b.Since) })
					emit(max(0, s.Time.Sub(oldest.Since).Seconds()-oldest.IdleSeconds))
				}
			}},
		{name: "weir_transaction_timeout_seconds",
			help: "Age at which the broker aborts a transaction; absent without transactions.",
			read: func(s *jobstatus.Status, emit emit) {
				if s.TransactionTimeoutSeconds > 0 {
					emit(s.TransactionTimeoutSeconds)
				}
			}},
	}
}
