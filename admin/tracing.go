package admin

// Tracing counts the spans of one instance.
type Tracing struct {
	// Exported counts the spans that the collector has accepted.
	Exported int64 `json:"exported"`
	// Dropped counts the spans that found the queue full, or whose request failed.
	Dropped int64 `json:"dropped"`
}

func tracingSeries() []series {
	return []series{{
		name: "weir_trace_spans_total", counter: true, labels: []string{"outcome"},
		help: "Spans that the trace collector has accepted (exported) or that are lost (dropped); absent without tracing.",
		read: func(s *Status, emit emit) {
			if t := s.Tracing; t != nil {
				emit(float64(t.Exported), "exported")
				emit(float64(t.Dropped), "dropped")
			}
		},
	}}
}
