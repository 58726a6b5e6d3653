package retention

import (
	"cmp"
	"math"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
)

// judge computes the risks, and saves the observations for the next Look. For each source of a
// need, it returns the risk of the worst partition.
func (g *Guard) judge(l *look, needs []Need) []Risk {
	var risks []Risk
	paces, all := map[place]pace{}, map[place]Risk{}
	for _, n := range needs {
		worst := map[string]int{} // index in risks, by source
		for _, p := range n.Positions {
			at := place{n.Name, p.Source, partition(p)}
			r, seenBefore := g.risks[at]
			switch {
			case l.sees(at.TopicPartition):
				paces[at] = g.pace(l, at, p.Offset)
				r = g.risk(l, at, p, paces[at].slow)
			case seenBefore: // without a response, the last known risk stands
				paces[at], r.Left = g.paces[at], max(0, r.Left-l.now.Sub(g.looked))
			default:
				continue
			}
			all[at] = r
			i, have := worst[p.Source]
			switch {
			case !have:
				worst[p.Source] = len(risks)
				risks = append(risks, r)
			case r.worse(&risks[i]):
				risks[i] = r
			}
		}
	}
	g.looked, g.paces, g.risks, g.ends = l.now, paces, all, map[kafka.TopicPartition]int64{}
	for p, e := range l.extents {
		g.ends[p] = e.End
	}
	return risks
}

// worse reports whether r has the higher level, or the same level and less time left.
func (r *Risk) worse(than *Risk) bool {
	left := func(r *Risk) time.Duration {
		if !r.Known {
			return math.MaxInt64
		}
		return r.Left
	}
	return cmp.Or(cmp.Compare(than.Level, r.Level), cmp.Compare(left(r), left(than))) < 0
}

// maxSeconds caps an estimate so that it fits in a time.Duration.
const maxSeconds = 1e9

// risk assesses one partition. slow is true if the need is not catching up there; see Guard.pace. A
// need that is catching up, such as a job that starts at the oldest records, is Safe however old
// its position is, unless records are already gone.
func (g *Guard) risk(l *look, at place, p record.Position, slow bool) Risk {
	e := l.extents[at.TopicPartition]
	r := Risk{Need: at.need, Position: p, First: e.First}
	if p.Offset < e.First {
		r.Known, r.Level = true, Gone
		return r
	}
	level := Safe
	// limit takes the estimate of one kind of retention. The shortest time and the highest level
	// count.
	limit := func(left time.Duration, as Level) {
		if !r.Known || left < r.Left {
			r.Known, r.Left = true, left
		}
		level = max(level, as)
	}
	keep := l.retention[p.Topic]
	if keep.Age > 0 {
		limit(l.left(at.TopicPartition, p.Offset, keep.Age))
	}
	if keep.Bytes > 0 && e.First > 0 { // deletion has begun, so the log may be at its size limit
		near := levelOf(p.Offset-e.First, e.End-e.First)
		// If the topic also has a time limit, that may be what has deleted records, while the log
		// is far below its size limit. The position in the log alone then does not justify Urgent.
		if keep.Age > 0 {
			near = min(near, Near)
		}
		level = max(level, near) // also for an idle topic: new records could cause deletion at any time
		if grown, ok := g.growth(l, at.TopicPartition); ok {
			// A log at its size limit loses old records as fast as it gets new ones.
			seconds := min(float64(p.Offset-e.First)/grown, maxSeconds)
			limit(time.Duration(seconds*float64(time.Second)), near)
		}
	}
	if slow {
		r.Level = level
	}
	return r
}

// levelOf returns the level of a record in a log that is at its size limit. before is the record's
// distance from the log start offset.
func levelOf(before, length int64) Level {
	switch {
	case before*10 < length:
		return Urgent
	case before*4 < length:
		return Near
	}
	return Safe
}

// pace measures the progress of a need. The need is slow if it has not reached the previous log end
// offset, and either its lag has not shrunk or unread records would expire at its current rate. The
// second test matters when the input rate has dropped: the lag can then shrink while old records
// still expire.
func (g *Guard) pace(l *look, at place, offset int64) pace {
	now, before := pace{at: l.now, offset: offset, end: l.extents[at.TopicPartition].End}, g.paces[at]
	if before.at.IsZero() {
		now.slow = g.suspect && g.looked.IsZero() && offset < now.end
		return now
	}
	took := l.now.Sub(before.at)
	// Positions advance only at commits, so it is too early to call this a stall.
	if offset == before.offset && took < g.patience {
		return before
	}
	now.slow = offset < before.end && now.end-offset >= before.end-before.offset
	for i, older := range l.older[at.TopicPartition] {
		left := share(l.retention[at.Topic].Age, 100-ages[i])
		// The records below the offset older have reached this age, so they expire within the
		// duration left. Compare the number of unread ones with what the need would read in that
		// time at its current rate.
		if offset < before.end && float64(older-offset) > float64(offset-before.offset)/took.Seconds()*left.Seconds() {
			now.slow = true
		}
	}
	return now
}

// left returns the minimum time until time-based retention deletes the record at offset, and the
// resulting level.
func (l *look) left(p kafka.TopicPartition, offset int64, keep time.Duration) (left time.Duration, level Level) {
	if offset >= l.extents[p].End {
		return keep, Safe // no record has this offset yet, so the whole retention time is left
	}
	// reached is the index of the greatest age that the record has, and next is the percentage that
	// it has not reached yet.
	reached := -1
	for i, older := range l.older[p] {
		if offset < older {
			reached = i
		}
	}
	next := int64(100)
	if reached+1 < len(ages) {
		next = ages[reached+1]
	}
	switch {
	case reached >= urgentAge:
		level = Urgent
	case reached >= nearAge:
		level = Near
	}
	return share(keep, 100-next), level
}

// growth returns the growth of a log since the last Look, in offsets per second. ok is false
// without growth, when size-based retention deletes nothing.
func (g *Guard) growth(l *look, p kafka.TopicPartition) (perSecond float64, ok bool) {
	before, known := g.ends[p]
	took := l.now.Sub(g.looked).Seconds()
	if !known || took <= 0 || l.extents[p].End <= before {
		return 0, false
	}
	return float64(l.extents[p].End-before) / took, true
}
