package probe

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// drawStatus returns the status of a job in which each kind of trouble is rare.
func drawStatus(r *rand.Rand, now time.Time) jobstatus.Status {
	rarely := func() int64 { return int64(r.IntN(12) / 11 * (1 + r.IntN(5))) }
	text := func() string { return "failed"[:rarely()] }
	s := jobstatus.Status{
		Time: now, State: jobstatus.Running, Members: []jobstatus.Member{{Instance: "a", Subtasks: []int{0, 1}}},
		Recent: &jobstatus.Recent{NoProgressSeconds: float64(rarely()) / 2},
	}
	s.Checkpoints.Committed = &jobstatus.Committed{Time: now, AgeSeconds: float64(rarely()), Restored: rarely() > 0}
	s.Checkpoints.InProgress = []jobstatus.InProgress{{Since: now}}
	for i := range 2 {
		s.Subtasks = append(s.Subtasks, jobstatus.Subtask{Subtask: i, Waiting: r.Int64N(2)})
		s.Sources = append(s.Sources, jobstatus.SourcePartition{
			Source: fmt.Sprint(i), HighWatermark: r.Int64N(2), Error: text(), FetchOverdue: rarely() > 0,
			TransactionWaitSeconds: rarely(), UnservedSeconds: rarely(), UnavailableSeconds: rarely(),
		})
		s.Deliveries = append(s.Deliveries, jobstatus.Delivery{
			Destination: text(), Error: text(), Refused: text(), WaitSeconds: float64(rarely()) / 2,
		})
		s.Services = append(s.Services, jobstatus.Service{Outages: make([]jobstatus.Outage, rarely())})
	}
	return s
}

// A follower gets only the brief each second.
func TestABriefLeadsToTheSameDecisionsAsItsStatus(t *testing.T) {
	decisions := func(s jobstatus.Status) string {
		return fmt.Sprint(s.Ready(time.Second), s.InputWaits(), s.WaitsForService(), commitIsLate(&s),
			slices.ContainsFunc(s.Sources, sourceStalls), slices.ContainsFunc(s.Deliveries, deliveryStalls),
			slices.ContainsFunc(s.Deliveries, destinationStalls))
	}
	r := rand.New(rand.NewPCG(1, 0))
	for range 2000 {
		s := drawStatus(r, time.Now().Add(time.Duration(2*r.IntN(2)-1)*time.Hour))
		if got, want := decisions(s.Brief()), decisions(s); got != want {
			t.Fatalf("got %s, want %s for %+v", got, want, s)
		}
	}
}
