package window

import (
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
)

// Admitter is a Contents whose cells can be full. With provisional rows, each window has one pane
// and each record has a result, so a record that does not fit is refused before it changes anything.
// Any other window fails when it closes.
type Admitter interface {
	// HasLimits reports whether Admit can fail.
	HasLimits() bool
	// Admit returns an error if the record of the last Read does not fit into cell.
	Admit(cell []byte) error
}

// admitProvisional returns an error if the record of the last Read does not fit into one of the
// windows from first to last.
func (s *store) admitProvisional(c *keyed.Call, first, last int64) error {
	admitter, ok := s.contents.(Admitter)
	if !ok || !admitter.HasLimits() {
		return nil
	}
	for i := first; i <= last; i++ {
		s.choose(c, i, i)
		cell, found, err := s.cells.Get(c.Group, s.key)
		if err != nil {
			return step.Fatal(err)
		}
		if !found {
			continue
		}
		if err := admitter.Admit(cell); err != nil {
			return err
		}
	}
	return nil
}
