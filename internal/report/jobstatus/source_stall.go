package jobstatus

import "fmt"

const (
	// stallSeconds is the shortest stall of a source that is diagnosed. A leader change takes less.
	stallSeconds = 10
	// hangingSeconds is the default of the brokers' transaction.max.timeout.ms. A live job may follow
	// a producer whose transactions regularly take almost as long.
	hangingSeconds = 15 * 60
)

// longestStall returns the first partition with the most seconds, or the zero value if none has any.
func longestStall(s *Status, seconds func(SourcePartition) int64) (worst SourcePartition) {
	for _, p := range s.Sources {
		if seconds(p) > seconds(worst) {
			worst = p
		}
	}
	return worst
}

func unavailableSource(s *Status) *Diagnosis {
	p := longestStall(s, func(p SourcePartition) int64 {
		if p.Error == "" {
			return 0
		}
		return p.UnavailableSeconds
	})
	if p.UnavailableSeconds < stallSeconds {
		return nil
	}
	return &Diagnosis{Level: Blocked, Advice: "Its lag is unknown. Check its brokers; Weir keeps trying.",
		Text: fmt.Sprintf("Partition %d of %s has been unavailable for %v: %s",
			p.Partition, p.Topic, rounded(float64(p.UnavailableSeconds)), quoted(p.Error))}
}

func openTransaction(s *Status) *Diagnosis {
	p := longestStall(s, func(p SourcePartition) int64 { return p.TransactionWaitSeconds })
	if p.TransactionWaitSeconds < stallSeconds || s.Bounded == nil && p.TransactionWaitSeconds < hangingSeconds {
		return nil
	}
	return &Diagnosis{Level: Degraded, Advice: "Let its producer commit or abort; weir txn list shows open transactions.",
		Text: fmt.Sprintf("Partition %d of %s has waited at offset %d for an open transaction for %v.",
			p.Partition, p.Topic, p.Position, rounded(float64(p.TransactionWaitSeconds)))}
}
