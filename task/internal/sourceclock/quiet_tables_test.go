package sourceclock

import (
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// useDefaults starts a job whose sources have no idle timeout.
func (s *simulation) useDefaults() {
	s.use(planWithTime(s.t, topology.Partitions{"a": 3, "b": 2, "c": 1}, s.plan.Subtasks))
}

// Each source has a producer of its own, and the two are far apart.
func TestAProducerThatPausesHasNoLateRecords(t *testing.T) {
	eachSeed(t, 4, true, func(t *testing.T, s *simulation) {
		s.useDefaults()
		a, b := s.producer(9, simIdle-simStep, 0), s.producer(9, simIdle-simStep, 1)
		s.run(150_000, func() { a.produce(); b.produce() })
		s.rough = false
		s.run(9*simIdle, func() { a.deliver(); b.deliver() })

		if s.late > 0 {
			t.Errorf("%d records were late", s.late)
		}
		for _, p := range []*producer{a, b} {
			if got := s.watermark(p.partitions); got != p.time-simDisorder {
				t.Errorf("the watermark is %d ms behind the last record of its source, want the disorder", p.time-got)
			}
		}
	})
}

func TestAQuietSourcePausesNoOther(t *testing.T) {
	eachSeed(t, 2, false, func(t *testing.T, s *simulation) {
		s.useDefaults()
		busy := s.of(0)
		s.run(3*simIdle, func() {
			for _, p := range busy {
				for range 10 {
					s.write(p, simEpoch+s.now)
				}
				if unread := int64(len(p.log)) - p.polled; unread > 2000*10/simStep {
					t.Fatalf("at %d, a partition has %d unread records", s.now, unread)
				}
			}
		})
		if got := s.watermark(s.of(1)); got != record.NoTime {
			t.Errorf("the source without records has the watermark %d", got)
		}
	})
}
