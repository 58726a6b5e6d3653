package backup

import (
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

func TestAutomaticSavepointsStayForAWeekWithinTheBudget(t *testing.T) {
	for name, c := range map[string]struct {
		taken, want int
		apart, stop time.Duration
		bytes       int64
	}{
		"recent":     {taken: 10, want: 10, apart: time.Hour},
		"daily":      {taken: 10, want: 7, apart: 25 * time.Hour},
		"long stop":  {taken: 5, want: 5, stop: 2 * automaticPeriod},
		"old":        {taken: 5, want: 3, apart: 2 * automaticPeriod},
		"large":      {taken: 10, want: 5, bytes: automaticBytes / 5},
		"very large": {taken: 5, want: 3, bytes: 2 * automaticBytes},
		"many":       {taken: maxAutomatic + 2, want: maxAutomatic},
	} {
		t.Run(name, func(t *testing.T) {
			withJob(t, settings.SavepointSchedule{}, func(t *testing.T, j *job) {
				var all []string
				j.next.States = []record.StateHandle{{Blobs: []record.Blob{{Name: "state", Size: c.bytes}}}}
				for i := range c.taken {
					j.next.Checkpoint++
					j.next.Created = time.Now()
					if i == 0 {
						time.Sleep(c.stop)
					}
					name, err := j.catalog.KeepAutomatic(t.Context(), &j.next, "revision")
					j.must(err)
					all = slices.Insert(all, 0, name)
					time.Sleep(c.apart)
				}

				j.must(PruneAutomatic(t.Context(), j.catalog, nil, j.settings.Logger))
				if left, err := j.catalog.AutomaticNames(t.Context()); !slices.Equal(left, all[:c.want]) {
					t.Errorf("%v are left (%v), want the newest %d", left, err, c.want)
				}
			})
		})
	}
}
