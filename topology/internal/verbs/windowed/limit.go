package windowed

import (
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/verb"
)

// HasLimits implements window.Admitter.
func (w *contents) HasLimits() bool { return w.accumulators.HasLimits() }

// Admit implements window.Admitter.
func (w *contents) Admit(cell []byte) error { return w.accumulators.AdmitLimits(cell, w.values) }

// ExactCheck returns the check of the stored panes for the fields that become exact, or nil.
func (s *State) ExactCheck(stored verb.State) func(verb.Entry) error {
	was, ok := stored.(*State)
	if !ok {
		return nil
	}
	check := s.Fields.ExactCheck(was.Fields)
	if check == nil {
		return nil
	}

	return func(e verb.Entry) error {
		_, err := window.RewriteCells(e, func(dst, cell []byte) ([]byte, error) {
			return append(dst, cell...), check(cell)
		})
		return err
	}
}
