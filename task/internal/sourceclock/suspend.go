package sourceclock

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/fifo"
	"github.com/weirstream/weir/record"
)

// Suppose that a partition has an idle period of ten minutes, and has been quiet for nine when the
// job restarts. Counting from zero again would delay its watermark, and frequent restarts would
// stop it. This file exports the measurements at a checkpoint, so that the next attempt can
// continue them.

// Idleness is how long a partition had been quiet at a checkpoint, in a form that another process
// can continue. All its ages count back from At.
//
// The wall clocks of two processes may differ. The difference between At and the wall clock of the
// next attempt is therefore used only as the length of the outage, which can only delay watermarks.
// It is not added to the ages of records, which could advance a watermark too early.
type Idleness struct {
	Source    string `json:"source"`
	Partition int32  `json:"partition"`
	// Offset, Greatest and Period must be the same in the attempt that continues.
	Offset   int64         `json:"offset"`
	Greatest int64         `json:"greatest"`
	Period   time.Duration `json:"period"`
	At       time.Time     `json:"at"`
	// Age is how long ago the last record with an event time came. Silence is for how long the
	// partition has been in sight since then.
	Age     time.Duration `json:"age"`
	Silence time.Duration `json:"silence"`
	// Views are the latest periods in which the partition was in sight (silence.go). Trails has the
	// state of each trail of the partition (trail.go).
	Views  []suspendedView  `json:"views,omitempty"`
	Trails []suspendedTrail `json:"trails,omitempty"`
}

// suspendedView is one period in which the partition was in sight. Age is how long ago it began.
type suspendedView struct {
	Age    time.Duration `json:"age"`
	Length time.Duration `json:"length"`
}

// suspendedTrail is the state of one trail. Age is trail.age, which identifies it among those of the partition.
type suspendedTrail struct {
	Age      time.Duration   `json:"age"`
	Greatest int64           `json:"greatest"`
	Resumed  int64           `json:"resumed"`
	Marks    []suspendedMark `json:"marks,omitempty"`
}

// suspendedMark is one mark of a trail, without its offset. It says that records up to the event
// time Greatest were in Kafka Age ago.
type suspendedMark struct {
	Age      time.Duration `json:"age"`
	Greatest int64         `json:"greatest"`
}

// Suspend returns the idleness of the partitions with event time. positions are those of the
// checkpoint that is taken now.
func (c *Clock) Suspend(positions map[record.SourcePartition]record.Position) (all []Idleness) {
	wall, watch := c.now()
	for _, p := range c.partitions {
		if !p.source.timed() {
			continue
		}

		saved := Idleness{
			Source: p.source.name, Partition: p.at.Partition, Offset: positions[p.at].Offset, Greatest: p.clock.Greatest,
			Period: p.quiet.idle, At: wall, Age: watch.Sub(p.quiet.since), Silence: p.quiet.length,
		}
		for _, v := range p.quiet.views.All() {
			saved.Views = append(saved.Views, suspendedView{watch.Sub(v.from), v.length})
		}
		for i := range p.quiet.trails {
			saved.Trails = append(saved.Trails, p.quiet.trails[i].suspend(watch))
		}
		all = append(all, saved)
	}
	return all
}

// suspend exports the trail. It leaves out the marks that would not raise its greatest time.
func (t *trail) suspend(now time.Time) suspendedTrail {
	saved := suspendedTrail{Age: t.age, Greatest: t.greatest, Resumed: t.resumed}

	greatest := t.greatest
	for _, m := range t.marks.All() {
		if m.greatest > greatest {
			greatest = m.greatest
			saved.Marks = append(saved.Marks, suspendedMark{now.Sub(m.seen), m.greatest})
		}
	}
	return saved
}

// Resume continues the idleness that the subtasks had at the restored checkpoint. It must be called
// right after New.
func (c *Clock) Resume(all []Idleness) {
	own := map[partitionName]*partition{}
	for _, p := range c.partitions {
		own[partitionName{p.source.name, p.at.Partition}] = p
	}

	wall, _ := c.now()
	for _, saved := range all {
		p := own[partitionName{saved.Source, saved.Partition}]
		if p == nil || !p.source.timed() {
			continue
		}
		// The measurements are void if the partition starts elsewhere, or its idle period was
		// edited.
		if p.offset == saved.Offset && p.clock.Greatest == saved.Greatest && p.quiet.idle == saved.Period {
			p.quiet.resume(saved, max(wall.Sub(saved.At), 0))
		}
	}
}

// resume restores the measurements of a partition. outage is the time since they were saved. Only
// the views move back by it, so that it counts as time out of sight.
func (q *quiet) resume(saved Idleness, outage time.Duration) {
	now := q.checked
	q.since, q.length = now.Add(-saved.Age), saved.Silence
	for _, v := range saved.Views {
		q.remember(view{from: now.Add(-v.Age - outage), length: v.Length})
	}

	for i := range q.trails {
		t := &q.trails[i]
		if at := slices.IndexFunc(saved.Trails, func(s suspendedTrail) bool { return s.Age == t.age }); at >= 0 {
			t.resume(saved.Trails[at], now)
		}
	}
}

// resume restores a trail that has just been created, and so has one mark for its start offset. The
// saved marks are older, and go before that one. Their records are all read, so they need no end
// offset, and get -1.
func (t *trail) resume(saved suspendedTrail, now time.Time) {
	start, _ := t.marks.First()
	t.greatest, t.resumed = saved.Greatest, saved.Resumed

	t.marks = fifo.Queue[mark]{}
	for _, m := range saved.Marks {
		t.marks.Push(mark{seen: now.Add(-m.Age), end: -1, greatest: m.Greatest})
	}
	t.marks.Push(start)
}
