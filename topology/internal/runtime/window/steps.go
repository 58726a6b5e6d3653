package window

import "github.com/weirstream/weir/topology/verb"

// With {size: 1d, step: 1h}, the cumulative windows of a day all start at midnight, and end at 1:00,
// 2:00 and so on. Windows with the same start form a period, here the day. The number of a window
// is that of its period, followed by stepBits bits that count its steps from 1.
//
// A period normally has at most maxOverlap steps, but a change of the time zone's offset can make a
// day longer. stepBits leaves room for a day of twice the normal length. Most numbers are unused.
const stepBits = 15

// longestMonth is in milliseconds.
const longestMonth = 31 * day

func periodOf(window int64) int64 { return window >> stepBits }

// stepZero returns the number before the first window of the same period. That number stands for an
// empty window, which ends at the start of the period.
func stepZero(window int64) int64 { return periodOf(window) << stepBits }

// Cumulative reports whether the windows grow in steps from a common start.
func (s *Spec) Cumulative() bool { return s.Step > 0 }

// compileStep reads and checks the YAML key "step", which makes the windows cumulative. A step must
// divide the size. If the size is in months and the step is not, the step must divide a day, and the
// limit on the number of steps assumes months of 31 days.
func (s *Spec) compileStep(c *verb.Compiler, arg verb.Arg) {
	a, size := arg.Get("step"), arg.Get("size").Text
	if !a.Given() {
		return
	}
	step, months := length(c, a)
	longest := s.Size
	if s.Months && !months {
		longest *= longestMonth
	}
	switch {
	case step == 0 || s.Size == 0: // length has reported the error
	case arg.Get("every").Given():
		c.Errorf(a, "makes cumulative windows, but every makes hopping windows; remove one of the two")
	case months && !s.Months:
		c.Errorf(a, "is in months but size is not, expected windows such as {size: 12mo, step: 1mo}")
	case months != s.Months && day%step != 0:
		c.Errorf(a, "%s does not divide every month, expected months, 1d, or a part of a day such as 6h", a.Text)
	case longest%step != 0:
		c.Errorf(a, "%s does not divide the size %s, expected windows such as {size: 1d, step: 1h}", a.Text, size)
	case longest/step > maxOverlap:
		c.Errorf(a, "%s divides %s into %d steps, expected at most %d; make step longer or size shorter",
			a.Text, size, longest/step, maxOverlap)
	case step < longest: // a single step is a tumbling window
		s.Step, s.StepMonths = step, months
	}
}

// stepEnd returns the end of a cumulative window. Steps of whole days follow the calendar. Other
// steps are elapsed time, and the end of the period may cut the last one short.
//
// g.wall turns a distance from the start of window 0 into a local time, g.instant turns a local
// time into epoch milliseconds, and g.at does both.
func (g *grid) stepEnd(window int64) int64 {
	start, length := periodOf(window)*g.Size, (window-stepZero(window))*g.Step
	switch {
	case g.StepMonths:
		return g.at(start + length)
	case g.Step%day == 0:
		return g.instant(g.wall(start) + length)
	}
	return min(g.at(start)+length, g.at(start+g.Size))
}

// stepAt returns the first window that ends after t, which must lie in the period.
func (g *grid) stepAt(period, t int64) int64 {
	length := g.Step
	if g.StepMonths {
		length *= averageMonth
	}
	window := period<<stepBits + (t-g.at(period*g.Size))/length // never too high, and low by two at most
	for g.stepEnd(window) <= t {
		window++
	}
	return window
}

// lastStep returns the last window of the same period.
func (g *grid) lastStep(window int64) int64 {
	period := periodOf(window)
	return g.stepAt(period, g.at((period+1)*g.Size)-1)
}
