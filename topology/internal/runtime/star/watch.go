package star

import "github.com/weirstream/weir/internal/report/notice"

// A wasteful star is unfolded only at an edit or an upgrade (census.go). Until then, a watch tells the
// user what the star costs. It counts the facts that records touch, so it needs no stored count, and
// works after a restore too.

// A dimension that is still loading also leaves most facts without a match, but those then find one. So
// a watch reports only if the star was wasteful for a whole period of barriers, in which the late matches
// were fewer than one in lateShare of the dropped facts.
const periodBarriers, lateShare = 20, 100

// watch belongs to one subtask.
type watch struct {
	// joins are all but the last.
	joins   []Join
	notices *notice.Counters
	// touched counts a fact once for each record that has changed it since the start.
	touched tally
	// wasDropped is true if the current fact was a dropped one before the current record.
	wasDropped bool

	// late counts the dropped facts that have found their matches in this period. wasWasteful is the
	// verdict at its beginning.
	late, barriers        int
	wasWasteful, reported bool
}

// begin gets the entry of a fact before a record changes it.
func (w *watch) begin(e *entry) {
	if w.reported {
		return
	}
	w.wasDropped = e.count(w.joins).dropped > 0
}

// end gets the changed entry.
func (w *watch) end(e *entry) {
	if w.reported {
		return
	}
	one := e.count(w.joins)
	w.touched.add(one)
	if w.wasDropped && one.facts > one.dropped {
		w.late++
	}
}

// barrier counts the changes of dropped facts as a notice, once.
func (w *watch) barrier() {
	w.barriers++
	if w.reported || w.barriers < periodBarriers {
		return
	}

	isWasteful := w.touched.IsWasteful()
	if w.wasWasteful && isWasteful && lateShare*w.late < w.touched.dropped {
		w.notices.Add(notice.StarUnmatched, int64(w.touched.dropped))
		w.reported = true
	}
	w.late, w.barriers, w.wasWasteful = 0, 0, isWasteful
}
