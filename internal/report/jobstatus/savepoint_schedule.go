package jobstatus

// SavepointSchedule is the state of scheduled savepoints.
type SavepointSchedule struct {
	IntervalSeconds float64 `json:"interval_seconds"`
	Store           string  `json:"store"`
	// Failures counts the failed rounds of this instance.
	Failures int64 `json:"failures"`
	// Active is true at the coordinator. The other fields are set only there.
	Active bool `json:"active"`
	// Newest names the newest scheduled savepoint, and Creating the one in progress.
	Newest   string `json:"newest,omitempty"`
	Creating string `json:"creating,omitempty"`
	// AgeSeconds is the time since Newest was last known to hold the last committed checkpoint.
	// Without Newest it is the time since the instance began to coordinate.
	AgeSeconds float64 `json:"age_seconds"`
	// Error is the failure of the latest round.
	Error string `json:"error,omitempty"`
}
