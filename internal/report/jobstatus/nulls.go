package jobstatus

import "slices"

// OrEmpty returns an empty list for nil, so that a JSON document has [] and not null.
func OrEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// replaceNulls gives s empty lists and maps in place of nil ones. It copies the elements that it
// changes, because other goroutines may read them.
func (s *Status) replaceNulls() {
	s.Transactions = OrEmpty(s.Transactions)
	s.Sources, s.Outputs, s.Subtasks = OrEmpty(s.Sources), OrEmpty(s.Outputs), OrEmpty(s.Subtasks)
	s.Channels, s.States, s.Failures = OrEmpty(s.Channels), OrEmpty(s.States), OrEmpty(s.Failures)
	if s.Retries == nil {
		s.Retries = map[string]int64{}
	}
	if s.Restarts == nil {
		s.Restarts = map[Cause]int64{}
	}

	open := OrEmpty(slices.Clone(s.Checkpoints.InProgress))
	for i := range open {
		open[i].Acknowledged = OrEmpty(open[i].Acknowledged)
	}
	s.Checkpoints.InProgress = open

	s.Members = slices.Clone(s.Members)
	for i := range s.Members {
		s.Members[i].replaceNulls()
	}
}

func (m *Member) replaceNulls() {
	m.Subtasks = OrEmpty(m.Subtasks)
	if m.Preload != nil {
		preload := *m.Preload
		preload.Subtasks = OrEmpty(preload.Subtasks)
		m.Preload = &preload
	}
}
