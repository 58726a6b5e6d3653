package notice

import (
	"slices"
	"sync"
)

// Missed describes records of one source that have come too late for one step. Unless the source
// asks to drop such records, they damage the results; see package lasting.
type Missed struct {
	// Node names the step. Source is an index into the sources of the plan, or NoSource.
	Node   string
	Source int32
	Cause  Cause
	Count  int64
	// Earliest is the least event time of the records. Behind is the most by which one of them was
	// behind its watermark. Both are in milliseconds.
	Earliest, Behind int64
}

// missedList has one element for each source and cause.
type missedList struct {
	mu   sync.Mutex
	list []Missed
}

// Miss notes a record that has come too late, beside the count of its cause. due is the time at
// which the step has got it.
func (c *Counters) Miss(cause Cause, source int32, eventTime, due int64) {
	if c == nil {
		return
	}

	c.missed.mu.Lock()
	defer c.missed.mu.Unlock()
	i := slices.IndexFunc(c.missed.list, func(m Missed) bool { return m.Source == source && m.Cause == cause })
	if i < 0 {
		i = len(c.missed.list)
		c.missed.list = append(c.missed.list, Missed{Source: source, Cause: cause, Earliest: eventTime})
	}
	m := &c.missed.list[i]
	m.Count++
	m.Earliest, m.Behind = min(m.Earliest, eventTime), max(m.Behind, due-eventTime)
}

// TakeMissed returns what Counters.Miss has noted since the previous call.
func (r *Registry) TakeMissed() (all []Missed) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for node, counters := range r.nodes {
		for _, m := range counters.missed.take() {
			m.Node = node
			all = append(all, m)
		}
	}
	return all
}

func (l *missedList) take() []Missed {
	l.mu.Lock()
	defer l.mu.Unlock()
	taken := l.list
	l.list = nil
	return taken
}
