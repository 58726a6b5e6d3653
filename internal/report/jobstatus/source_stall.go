package jobstatus

import (
	"fmt"
	"slices"
)

// stallSeconds is how long requests to a broker must have failed before a check reports it. An
// ordinary change of a partition's leader takes less time, and so causes no finding.
const stallSeconds = 10

// longestStall returns the partition that has been stalled longest, as measured by the function
// seconds. The first one wins a tie. It returns the zero value if no partition is stalled.
func longestStall(s *Status, seconds func(SourcePartition) int64) (worst SourcePartition) {
	for _, p := range s.Sources {
		if seconds(p) > seconds(worst) {
			worst = p
		}
	}
	return worst
}

// unavailableSource finds the partition whose fetches have failed for longest. Each instance sets
// Error only on its partition with the longest outage. The others are skipped, because the finding
// quotes that error.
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

// openTransaction finds the partition that has waited longest for a producer's open transaction. A
// bounded run, which cannot end meanwhile, reports the wait after stallSeconds. Any other job
// reports it after inputWaitSeconds.
func openTransaction(s *Status) *Diagnosis {
	p := longestStall(s, func(p SourcePartition) int64 { return p.TransactionWaitSeconds })
	if p.TransactionWaitSeconds < stallSeconds || s.Bounded == nil && p.TransactionWaitSeconds < inputWaitSeconds {
		return nil
	}
	return &Diagnosis{Level: Degraded,
		Advice: "Let its producer commit or abort. The brokers abort it at the producer's transaction.timeout.ms.",
		Text: fmt.Sprintf("Partition %d of %s has waited at offset %d for an open transaction for %v.",
			p.Partition, p.Topic, p.Position, rounded(float64(p.TransactionWaitSeconds)))}
}

// hangingTransactionSeconds is how long a partition must have waited for an open transaction before
// the job gets VerdictInputWaiting instead of VerdictWarning. It is long because a healthy producer,
// such as a Flink job, keeps each transaction open for a whole checkpoint interval.
const hangingTransactionSeconds = 600

func hasHangingTransaction(s *Status) bool {
	return slices.ContainsFunc(s.Sources, func(p SourcePartition) bool {
		return p.TransactionWaitSeconds >= hangingTransactionSeconds
	})
}

// unservedSource finds a partition whose broker responds to fetches, but does not return the
// committed records that it has.
func unservedSource(s *Status) *Diagnosis {
	p := longestStall(s, func(p SourcePartition) int64 { return p.UnservedSeconds })
	if p.UnservedSeconds < inputWaitSeconds {
		return nil
	}
	return &Diagnosis{Level: Degraded, Advice: "Check the log of its broker, and its tiered storage.",
		Text: fmt.Sprintf("Partition %d of %s has records from offset %d on, but its broker has returned none for %v.",
			p.Partition, p.Topic, p.Position, rounded(float64(p.UnservedSeconds)))}
}
