package window

import (
	"time"

	"github.com/weirstream/weir/internal/formats/zone"
	"github.com/weirstream/weir/internal/testhook/planted"
)

// grid numbers fixed windows. A window with a greater number never starts or ends earlier. steps.go
// has the numbers of cumulative windows. A wall time here is a local date and time, counted in
// milliseconds as if it were UTC.
type grid struct {
	Spec
	// zone is nil if the windows follow UTC.
	zone *time.Location
	// origin is the wall time at which window 0 starts, unless the windows are months.
	origin int64
	// recent caches the last results of windowsOf, and newest is the index of the latest. One entry
	// would not suffice, because records that are out of order alternate between a few panes.
	recent [4]span
	newest uint
}

// span tells that the times in [from, to) are in the windows numbered first to last.
type span struct {
	from, to    int64
	first, last int64
	// opens and closes are the start and the end of the window first.
	opens, closes int64
	// name is the name of the pane of those windows.
	name []byte
}

// firstMonday is 1970-01-05.
const firstMonday = 4 * day

// averageMonth is the length of a Gregorian month in milliseconds.
const averageMonth = 2_629_746_000

func newGrid(s Spec) (g *grid, err error) {
	g = &grid{Spec: s, origin: s.Offset}
	if s.Zone == "" {
		return g, nil
	}
	// With a zone, weeks start on Monday, but 1970-01-01 was a Thursday.
	if !s.Months && s.Every%week == 0 {
		g.origin += firstMonday
	}
	g.zone, err = zone.Load(s.Zone)
	return g, err
}

func (g *grid) start(window int64) int64 {
	if g.Cumulative() {
		return g.at(periodOf(window) * g.Size)
	}
	return g.at(window * g.Every)
}

func (g *grid) end(window int64) int64 {
	if g.Cumulative() {
		return g.stepEnd(window)
	}
	return g.at(window*g.Every + g.Size)
}

// at returns the time that is n milliseconds or months after the start of window 0.
func (g *grid) at(n int64) int64 { return g.instant(g.wall(n)) }

// wall returns the local time that is n milliseconds or months after the start of window 0.
func (g *grid) wall(n int64) int64 {
	if g.Months {
		return time.Date(1970, time.Month(1+g.OffsetMonths+n), 1, 0, 0, 0, 0, time.UTC).UnixMilli() + g.Offset
	}
	return g.origin + n
}

// instant converts a wall time to epoch milliseconds.
func (g *grid) instant(wall int64) int64 {
	if g.zone == nil {
		return wall
	}
	return zone.Instant(g.zone, wall)
}

// after returns the first window that starts after t if shift is 0, and the first that ends after t
// if shift is Size. For cumulative windows, it returns the number of a period instead, which is the
// group of windows with one start.
func (g *grid) after(t, shift int64) int64 {
	n := t - g.origin
	if g.Months {
		n = n/averageMonth - g.OffsetMonths
	}
	i := (n - shift) / g.Every // an estimate, which is off by a few windows at most
	for g.at(i*g.Every+shift) > t {
		i--
	}
	for g.at(i*g.Every+shift) <= t {
		i++
	}
	return i
}

// firstOpen returns the first window that ends after t.
func (g *grid) firstOpen(t int64) int64 {
	if g.Cumulative() {
		return g.stepAt(g.after(t, g.Size), t)
	}
	return g.after(t, g.Size)
}

// windowsOf returns the windows that contain t. The result is valid until the next call.
func (g *grid) windowsOf(t int64) *span {
	const n = uint(len(g.recent))
	for age := range n {
		if s := &g.recent[(g.newest-age)%n]; t >= s.from && t < s.to {
			return s
		}
	}
	g.newest = (g.newest + 1) % n
	g.locate(&g.recent[g.newest], t)
	return &g.recent[g.newest]
}

// locate sets s to the windows that contain t, and to the range of times that have the same
// windows. That range is bounded by the nearest start or end of a window on each side of t.
func (g *grid) locate(s *span, t int64) {
	s.first, s.last = g.firstOpen(t), g.after(t, 0)-1
	if g.Cumulative() {
		s.last = g.lastStep(s.first)
	}
	s.opens = g.start(s.first)
	s.closes, s.name = g.end(s.first), (&Pane{First: s.first, Last: s.last}).AppendName(s.name[:0])
	s.from, s.to = max(g.end(s.first-1), g.start(s.last)), s.closes
	if g.Hopping() {
		s.to = min(s.to, g.start(s.last+1))
	}
	// A deliberate bug that can be switched on to check that the tests find it.
	if planted.Is(planted.WindowEndInclusive) {
		s.to, s.closes = s.to+1, s.closes+1
	}
}
