// Package window assigns records to event-time windows and closes those windows. A verb supplies
// the [Contents] of a window, such as accumulators or the best rows.
//
// Fixed windows have consecutive numbers. A record counts in a range of them, and all records of a
// key with the same range share a [Pane]. A record therefore changes one entry of the state,
// however many hopping windows it belongs to.
//
// Take windows of an hour that start every 10 minutes. The records of a key from 10:20 to 10:30 all
// count in the six windows that start from 09:30 to 10:20, so they form one pane. The stored value
// of a pane, such as its count, is called its cell. A pane is sealed once its first window has
// closed, because it then gets no more records. The result of a window merges six cells.
//
// Each kind of window has a handler: fixed for tumbling windows, packed for hopping windows,
// cumulative, and sessions. A provisional row is a result that is emitted before its window closes.
package window

import (
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/formats/zone"
	"github.com/weirstream/weir/topology/internal/eval/recipe"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Option is the name of the operator's key that defines its windows.
const Option = "window"

// The columns that hold the bounds of a window, in epoch milliseconds.
const (
	StartColumn = "window_start"
	EndColumn   = "window_end"
)

const (
	// maxOverlap is the greatest number of windows that one record may belong to.
	maxOverlap = 10_000
	// maxMonths limits each length and offset that is given in months.
	maxMonths = 1200
	// day and week are in milliseconds.
	day  = 24 * 60 * 60 * 1000
	week = 7 * day
)

// Property returns the definition of the option window.
func Property() verb.Property {
	return verb.Property{
		Name: Option, Form: verb.Section,
		Doc: "Groups the records of a key into windows of event time: fixed windows with size, or sessions with gap. " +
			"Each result has the fields window_start and window_end in epoch milliseconds.",
		Keys: []verb.Property{
			{
				Name: "size", Doc: "Length of a fixed window, such as 10m, 1d, or 1mo for a calendar month. " +
					"A window includes its start and excludes its end.",
			},
			{
				Name: "every", Doc: "Distance between the starts of hopping windows; size by default. " +
					"It is at most size, and at least 1/10000 of it.",
			},
			{
				Name: "step", Doc: "Makes cumulative windows, which share their start and grow by this much until " +
					"they reach size, such as 1h for a running daily total. It divides size into at most 10000 steps.",
			},
			{
				Name: "offset", Doc: "Shifts all fixed windows, which are otherwise counted from 1970-01-01 00:00. " +
					"It may be negative.",
			},
			{
				Name: "zone", Doc: "IANA time zone, such as Europe/Berlin, whose calendar the windows follow. " +
					"size and every must then be whole days, weeks or months. Weeks start on Monday.",
			},
			{
				Name: "gap", Doc: "Makes sessions. A session continues while neighbouring records are at most this " +
					"far apart, such as 30m.",
			},
		},
	}
}

// Spec defines the windows of an operator. It is part of the stored description of the state.
type Spec struct {
	// Size and Every are milliseconds, or months if Months is true. They are 0 for sessions.
	Size   int64 `json:"size,omitempty"`
	Every  int64 `json:"every,omitempty"`
	Months bool  `json:"months,omitempty"`
	// Offset is in milliseconds, which are measured on the wall clock if there is a Zone.
	Offset       int64  `json:"offset,omitempty"`
	OffsetMonths int64  `json:"offset_months,omitempty"`
	Zone         string `json:"zone,omitempty"`
	// Gap is in milliseconds. It is 0 for fixed windows.
	Gap int64 `json:"gap,omitempty"`
	// Step is in milliseconds, or in months if StepMonths is true. It is 0 unless the windows are
	// cumulative. Every then equals Size.
	Step       int64 `json:"step,omitempty"`
	StepMonths bool  `json:"step_months,omitempty"`
}

// Sessions reports whether the windows are sessions.
func (s *Spec) Sessions() bool { return s.Gap > 0 }

// Hopping reports whether the windows overlap.
func (s *Spec) Hopping() bool { return s.Every < s.Size }

// Columns returns the columns that begin each result.
func Columns() []verb.Column {
	return []verb.Column{
		{Name: StartColumn, Type: row.Int, Origin: &verb.Origin{Means: StartColumn, Recipe: recipe.Call(StartColumn, nil)}},
		{Name: EndColumn, Type: row.Int, Origin: &verb.Origin{Means: EndColumn, Recipe: recipe.Call(EndColumn, nil)}},
	}
}

// Compile reads the option window, which must be given, and checks the operator's input.
func Compile(c *verb.Compiler) Spec {
	s := CompileSpec(c)
	checkInput(c, c.Args.Get(Option))
	return s
}

// CompileSpec reads the option window, for a verb that checks its input itself.
func CompileSpec(c *verb.Compiler) Spec {
	arg := c.Args.Get(Option)
	var s Spec
	switch gap := arg.Get("gap"); {
	case gap.Given():
		s.Gap = milliseconds(c, gap)
		for _, name := range []string{"size", "every", "step", "offset", "zone"} {
			if other := arg.Get(name); other.Given() {
				c.Errorf(other, "belongs to fixed windows, but gap makes sessions; remove one of the two")
			}
		}
	case arg.Get("size").Given():
		s = compileFixed(c, arg)
	default:
		c.Errorf(arg, "has neither size nor gap, expected fixed windows such as {size: 1h} or sessions such as {gap: 30m}")
	}
	return s
}

func checkInput(c *verb.Compiler, arg verb.Arg) {
	switch {
	case c.In.Table:
		c.Errorf(arg, `the input is a table, and windows need a stream; put window_rows in between for the rows of `+
			`each window, or an operator with filter: "true" and table: false for all changes`)
	case !c.In.Timed:
		c.Errorf(arg, "the input has no event time; add time, such as time: {disorder: "+
			"5s}, and on_late to every source upstream, and do not use emit: on_checkpoint upstream")
	}
}

// compileFixed reads and checks the keys of fixed windows: tumbling, hopping with every, or
// cumulative with step.
func compileFixed(c *verb.Compiler, arg verb.Arg) Spec {
	size, every := arg.Get("size"), arg.Get("every")
	var s Spec
	s.Size, s.Months = length(c, size)
	s.Every = s.Size
	if every.Given() {
		var months bool
		s.Every, months = length(c, every)
		switch {
		case s.Size == 0 || s.Every == 0: // length has reported the error
		case months != s.Months:
			c.Errorf(every, "only one of size and every is in months, expected both or neither, such as {size: "+
				"3mo, every: 1mo} or {size: 30d, every: 1d}")
		case s.Every > s.Size:
			c.Errorf(every, "%s is longer than the size %s, so records between two windows would be lost; "+
				"expected at most %[2]s", every.Text, size.Text)
		case (s.Size+s.Every-1)/s.Every > maxOverlap:
			c.Errorf(every, "%s puts each record into up to %d windows of %s, expected at most %d; "+
				"make every longer or size shorter",
				every.Text, (s.Size+s.Every-1)/s.Every, size.Text, maxOverlap)
		}
	}
	s.compileStep(c, arg)
	s.compileOffset(c, arg.Get("offset"))
	s.compileZone(c, arg)
	return s
}

// length reads a positive duration or a number of months. It returns 0 after an error.
func length(c *verb.Compiler, a verb.Arg) (n int64, months bool) {
	digits, months := strings.CutSuffix(a.Text, "mo")
	if !months {
		return milliseconds(c, a), false
	}
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || n < 1 || n > maxMonths {
		c.Errorf(a, "%q is not a number of months, expected 1mo to %dmo", a.Text, maxMonths)
		return 0, true
	}
	return n, true
}

// milliseconds reads a positive duration. It returns 0 after an error.
func milliseconds(c *verb.Compiler, a verb.Arg) int64 {
	d, err := duration.Parse(a.Text)
	switch {
	case err != nil || d <= 0:
		c.Errorf(a, "%q is not a duration of at least 1ms, expected one such as 90s, 24h or 7d", a.Text)
	case d%time.Millisecond != 0:
		c.Errorf(a, fractionMessage, a.Text)
	default:
		return d.Milliseconds()
	}
	return 0
}

const fractionMessage = "%q has a fraction of a millisecond, expected whole milliseconds, the unit of event time"

// compileOffset reads the key offset. It may be in months only if the size is, so s.Months must be
// set.
func (s *Spec) compileOffset(c *verb.Compiler, a verb.Arg) {
	if !a.Given() {
		return
	}
	if digits, months := strings.CutSuffix(a.Text, "mo"); months {
		var err error
		s.OffsetMonths, err = strconv.ParseInt(digits, 10, 64)
		if !s.Months {
			c.Errorf(a, "is in months but size is not, expected a duration such as 15m or -6h")
		} else if err != nil || s.OffsetMonths < -maxMonths || s.OffsetMonths > maxMonths {
			c.Errorf(a, "%q is not a number of months, expected -%dmo to %[2]dmo", a.Text, maxMonths)
		}
		return
	}
	d, err := duration.Parse(a.Text)
	if err != nil {
		c.Errorf(a, "%q is not a duration, expected one such as 15m or -6h", a.Text)
	} else if d%time.Millisecond != 0 {
		c.Errorf(a, fractionMessage, a.Text)
	}
	s.Offset = d.Milliseconds()
}

// compileZone reads the key zone. s must already have its size and its distance between windows.
func (s *Spec) compileZone(c *verb.Compiler, arg verb.Arg) {
	name := arg.Get("zone")
	s.Zone = name.Text
	if s.Zone == "" {
		return
	}
	if _, err := zone.Load(s.Zone); err != nil {
		c.Errorf(name, "%v", err)
	} else if !s.Months && (s.Size%day != 0 || s.Every%day != 0) {
		c.Errorf(name, "requires size and every in whole days, weeks or months, "+
			"because a change of the clocks skips or repeats hours; "+
			"for shorter windows, remove zone and align them with offset, such as offset: 30m")
	}
}
