package jobstatus

// Tracing counts the spans of one instance.
type Tracing struct {
	// Exported counts the spans that the collector has accepted.
	Exported int64 `json:"exported"`
	// Dropped counts the spans that found the queue full, or whose request failed.
	Dropped int64 `json:"dropped"`
}
