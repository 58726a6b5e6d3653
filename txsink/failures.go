package txsink

import (
	"cmp"
	"fmt"
	"time"
)

// Failure describes writes that keep failing. The zero value means that writes succeed.
type Failure struct {
	Since time.Time
	// Err names the partition and its last failure. It quotes no record.
	Err error
}

// Failures returns an entry for each output, in the order of WriterOptions.Outputs. If several
// partitions of an output fail, the entry describes the one that has been failing the longest. Any
// goroutine may call it.
func (w *Writer) Failures() []Failure {
	w.mu.Lock()
	defer w.mu.Unlock()

	all := make([]Failure, len(w.opts.Outputs))
	for _, p := range w.parts {
		longest := &all[p.output]
		if !p.refusedSince.IsZero() && (longest.Err == nil || p.refusedSince.Before(longest.Since)) {
			*longest = Failure{p.refusedSince, fmt.Errorf("partition %d: %w", p.tp.Partition, w.refusalOf(p))}
		}
	}
	return all
}

// refusalOf returns why a partition takes no writes: its last produce error, or else the lack of a
// leader, or else errNoAnswer. The caller holds the writer's lock.
func (w *Writer) refusalOf(p *partition) error {
	_, _, noLeader := w.cluster.Leader(p.tp.Topic, p.tp.Partition)
	return cmp.Or(p.refusal, noLeader, errNoAnswer)
}
