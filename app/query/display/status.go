package display

import (
	"fmt"
	"io"
	"time"
)

// statusDelay keeps the status of a short query from flashing up.
const statusDelay = time.Second

// Status is a line on a terminal that each new text replaces.
type Status struct {
	terminal io.Writer
	started  time.Time
	visible  bool
}

// NewStatus returns a status that shows nothing if terminal is nil.
func NewStatus(terminal io.Writer) *Status { return &Status{terminal: terminal, started: time.Now()} }

// Show replaces the text.
func (s *Status) Show(text string) {
	if s.terminal != nil && time.Since(s.started) >= statusDelay {
		s.visible = true
		fmt.Fprint(s.terminal, "\r", text, clearRight)
	}
}

// Clear removes the text.
func (s *Status) Clear() {
	if s.visible {
		s.visible = false
		fmt.Fprint(s.terminal, "\r", clearRight)
	}
}

// Before returns a writer that clears the status before it writes to out.
func (s *Status) Before(out io.Writer) io.Writer { return clearing{s, out} }

type clearing struct {
	status *Status
	out    io.Writer
}

func (c clearing) Write(p []byte) (int, error) {
	c.status.Clear()
	return c.out.Write(p)
}
