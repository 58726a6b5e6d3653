package window

import "github.com/weirstream/weir/record"

// Panes maps a record to its pane, which is the slice of time whose records all count in the same
// fixed windows. It belongs to one goroutine.
type Panes struct{ grid *grid }

// NewPanes returns the Panes of fixed windows.
func NewPanes(s Spec) (Panes, error) {
	g, err := newGrid(s)
	return Panes{g}, err
}

// Pane returns the start of the pane of r. onTime is false if r is late for one of its windows.
func (p Panes) Pane(r *record.Record) (start int64, onTime bool) {
	s := p.grid.windowsOf(r.Timestamp)
	return s.from, r.Due() < s.closes
}
