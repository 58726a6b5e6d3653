package render

import (
	"fmt"
	"io"
	"time"
)

// Progress shows the progress of a long operation. On a terminal it updates one line. Otherwise it
// prints a new line periodically.
type Progress struct {
	screen Screen
	// last is the time of the last update, or of the start. shown is true once a text has been
	// written.
	last  time.Time
	shown bool
}

const (
	// The least time between two updates.
	progressOnTerminal = 200 * time.Millisecond
	progressElsewhere  = 10 * time.Second
)

// NewProgress returns a progress line on w.
func NewProgress(w io.Writer) *Progress { return &Progress{screen: NewScreen(w), last: time.Now()} }

// Show displays text, unless the last update was too recent. On a terminal, the escape sequence
// first erases the previous text. Show ignores write errors, so that the work goes on.
func (p *Progress) Show(text string) {
	every, form := progressElsewhere, "%s\n"
	if p.screen.Terminal {
		every, form = progressOnTerminal, "\r\x1b[K%s"
	}
	if time.Since(p.last) < every {
		return
	}
	p.last, p.shown = time.Now(), true
	_, _ = fmt.Fprintf(p.screen.w, form, text)
}

// End takes the line away.
func (p *Progress) End() {
	if p.shown && p.screen.Terminal {
		_, _ = io.WriteString(p.screen.w, "\r\x1b[K")
	}
}
