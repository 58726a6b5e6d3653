package sourceclock

import (
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/record"
)

// move restarts the job in other processes after a pause.
func (s *simulation) move(pause int64) {
	positions := map[record.SourcePartition]record.Position{}
	for _, p := range s.partitions {
		positions[p.at] = record.Position{Offset: p.polled}
	}

	var sent, received []Idleness
	for _, sub := range s.subtasks {
		sent = append(sent, sub.clock.Suspend(positions)...)
	}
	text, err := json.Marshal(sent)
	if err != nil {
		s.t.Fatal(err)
	}
	if err := json.Unmarshal(text, &received); err != nil {
		s.t.Fatal(err)
	}

	s.now += pause
	s.restart()
	for _, sub := range s.subtasks {
		sub.clock.Resume(received)
	}
}

func TestAQuietPartitionFollowsSoonAfterAMove(t *testing.T) {
	eachSeed(t, 3, false, func(t *testing.T, s *simulation) {
		busy, table := s.partitions[0], s.partitions[s.first[1]]
		produce := func() { busy.log = append(busy.log, logged{time: simEpoch + s.now, arrived: s.now}) }
		watermark := func() int64 { return s.subtasks[table.owner].clock.byAt[table.at].watermark() }

		s.run(3*simIdle, produce)
		for move := range 3 {
			before := watermark()
			s.move(500)
			s.run(simIdle/2, produce)
			if got := watermark() - before; got < 1000 {
				t.Errorf("the watermark has risen by %d ms since move %d", got, move)
			}
		}
	})
}

// The simulation checks each late record. With agreeing wall clocks, a pause counts as an outage.
func TestMovesKeepThePromise(t *testing.T) {
	late := 0
	eachSeed(t, 4, false, func(_ *testing.T, s *simulation) {
		s.rough = s.random.IntN(2) == 0
		a, b := s.producer(9, 2*simIdle, 0), s.producer(9, 2*simIdle, 1)
		for range 8 {
			s.run(s.random.Int64N(3*simIdle), func() { a.produce(); b.produce() })

			pause := s.random.Int64N(simIdle)
			for _, p := range s.partitions {
				if !s.rough {
					p.faults = append(p.faults, fault{kind: outage, from: s.now, to: s.now + pause})
				}
			}
			s.move(pause)
		}
		late += s.late
	})

	if late == 0 {
		t.Error("no record was late, so the promise was never checked")
	}
}
