package render

import (
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"

	"golang.org/x/term"
)

// Table writes rows in columns. The first row is the header. Without further rows it writes
// nothing.
func Table(w io.Writer, rows [][]string) error {
	if len(rows) < 2 {
		return nil
	}
	t := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	for _, r := range rows {
		if _, err := fmt.Fprintln(t, strings.Join(r, "\t")); err != nil {
			return err
		}
	}
	return t.Flush()
}

// Screen describes what the output supports. Colors and clearing need a terminal, and NO_COLOR
// turns colors off.
type Screen struct {
	w               io.Writer
	Terminal, Color bool
}

// NewScreen finds out what w can show.
func NewScreen(w io.Writer) Screen {
	f, ok := w.(*os.File)
	terminal := ok && term.IsTerminal(int(f.Fd()))
	return Screen{w: w, Terminal: terminal, Color: terminal && os.Getenv("NO_COLOR") == ""}
}

// Clear starts a new page. On a terminal it replaces the previous one.
func (s Screen) Clear() error {
	text := "\n"
	if s.Terminal {
		text = "\x1b[H\x1b[2J"
	}
	_, err := io.WriteString(s.w, text)
	return err
}

// Colours by their number in ANSI escapes.
const (
	Red    = 31
	Green  = 32
	Yellow = 33
)

// Paint returns text in a color if the screen shows colors.
func (s Screen) Paint(color int, text string) string {
	if !s.Color {
		return text
	}
	return fmt.Sprintf("\x1b[%dm%s\x1b[0m", color, text)
}

// Count returns a number with its noun, in the plural if need be.
func Count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
