package life

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// knownDamage is what the job should remember of its incidents.
type knownDamage struct {
	// skips are the values of --seek that nobody has acknowledged. rounds counts all of them.
	skips  []string
	rounds int
	// lostInput is true once input was deleted, compacted or left behind. Only then may the job know
	// of further damage.
	lostInput bool
	// dropsLate is true once a script without a policy for late records may have dropped some.
	dropsLate bool
}

func TestLivesWithDamage(t *testing.T) { runTheme(t, "damage", 1, 2) }

// skip asks the job to skip an order that it has read already. That changes no result, but the job
// cannot know that, and no repair covers it.
func (l *life) skip(o operation) {
	l.services.orderInEachPartition()
	l.change(func() {
		l.damage.rounds++
		request := fmt.Sprintf("orders@%d=skip:0:0", l.damage.rounds+1)
		l.damage.skips = append(l.damage.skips, request)
		l.deploy(o, l.script, "--seek="+request)
	})
}

// acknowledge requires that each instance knows exactly the damage that the life has done, and then
// acknowledges it.
func (l *life) acknowledge() {
	l.t.Helper()
	var ids []string
	for _, i := range l.job.instances {
		l.job.await(func() error {
			s, err := l.job.status(l.t.Context(), i)
			if err != nil {
				return err
			}
			if c := s.Checkpoints.Committed; s.State != jobstatus.Running || c == nil || c.Restored {
				return fmt.Errorf("%s knows of no commit of the running attempt", i.name)
			}
			ids, err = l.damage.check(s.Damage)
			return err
		})
	}
	if len(ids) == 0 {
		return
	}

	l.counts["acknowledged incidents"] += len(ids)
	args := slices.Concat([]string{"acknowledge", "--output=json"}, ids, []string{"--file"})
	l.decode(l.job.weir(l.job.instances[0], l.t.TempDir(), l.script, args...), new(any))
	l.damage.skips = nil
	time.Sleep(2 * watchInterval)
}

// check compares the damage in a status with d, and returns its IDs.
func (d *knownDamage) check(shown []jobstatus.Damage) (ids []string, _ error) {
	var skips []string
	for _, e := range shown {
		ids = append(ids, e.ID)
		if words := strings.Fields(e.Text); words[0] == "--seek" {
			skips = append(skips, words[1])
		} else if !d.lostInput && (e.LateRecords == 0 || !d.dropsLate) {
			return nil, fmt.Errorf("the life has lost no input, but the job has the damage %s", e.Describe())
		}
	}
	if !slices.Equal(skips, d.skips) {
		return nil, fmt.Errorf("the job remembers the skips %v, want %v", skips, d.skips)
	}
	return ids, nil
}
