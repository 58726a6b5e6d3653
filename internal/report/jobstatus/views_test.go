package jobstatus

import (
	"testing"
	"time"
)

func TestAStaleViewOfAnyInstanceIsNotHealthy(t *testing.T) {
	for _, c := range []struct {
		view      View
		commitAge time.Duration
		want      VerdictKind
	}{
		{View{State: ViewReady, AgeSeconds: 287}, 0, VerdictViewStale},
		{View{State: ViewFailed}, 0, VerdictViewStale},
		{View{State: ViewReady, AgeSeconds: 20}, 0, VerdictHealthy},
		{View{State: ViewLoading}, 0, VerdictHealthy},
		{View{State: ViewReady, AgeSeconds: 287}, 287 * time.Second, VerdictNotCommitting},
	} {
		s := Status{State: Running, Time: time.Now()}
		s.Checkpoints.Committed = &Committed{Time: s.Time.Add(-c.commitAge)}
		s.AddShare(&Status{Views: []View{c.view}})
		if got := judge(&s); got.Kind != c.want || len(got.Findings) > 1 {
			t.Errorf("%+v gives %+v", c.view, got)
		}
	}
}
