package over

import (
	"math"

	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// admitter is a tracker that may have no room for a value, as with a list.
type admitter interface {
	// admit returns an error if the frame has no room for v. It changes nothing.
	admit(c *keyed.Call, v row.Value) error
	// reset forgets what admit has noted about the frame.
	reset()
}

// admit returns an error if one of the calls has no room for its evaluated argument.
func (h *handler) admit(c *keyed.Call) error {
	for _, i := range h.limited {
		if err := h.trackers[i].(admitter).admit(c, h.arguments[i]); err != nil {
			return err
		}
	}
	return nil
}

// hasLimit reports whether t can refuse a value.
func hasLimit(t tracker) bool {
	switch t := t.(type) {
	case *running:
		return t.accumulators.HasLimits()
	case *blocks:
		return t.accumulators.HasLimits()
	}
	return false
}

func (r *running) admit(_ *keyed.Call, v row.Value) error {
	r.argument[0] = v
	return r.accumulators.AdmitLimits(r.accumulator(), r.argument[:])
}

func (*running) reset() {}

func (b *blocks) reset() { b.admitted = b.admitted[:0] }

func (b *blocks) admit(c *keyed.Call, v row.Value) error {
	if v.IsNull() || !b.accumulators.MayExceed(b.len()+1) {
		return nil
	}
	acc, err := b.merge(c, b.accumulators.Empty(), b.first, math.MaxInt)
	if err != nil {
		return err
	}
	b.admitted, b.admittedEnd = append(b.admitted[:0], acc...), b.end
	b.argument[0] = v
	return b.accumulators.AdmitLimits(acc, b.argument[:])
}

// ExactCheck returns the check of the stored entries for the calls that become exact, or nil. The
// accumulators of a call are its value in the head, or else its blocks.
func (s *State) ExactCheck(stored verb.State) func(verb.Entry) error {
	was, ok := stored.(*State)
	if !ok {
		return nil
	}
	checks := map[int]func(acc []byte) error{}
	for _, is := range s.Calls {
		if i := is.source(was.Calls); i >= 0 && is.Exact && !was.Calls[i].Exact {
			checks[i] = accumulate.Fields{is.Field}.ExactCheck(accumulate.Fields{was.Calls[i].Field})
		}
	}
	if len(checks) == 0 {
		return nil
	}

	return func(e verb.Entry) error {
		for i, check := range checks {
			acc, err := was.accumulatorIn(e, i)
			if err == nil && len(acc) > 0 {
				err = check(acc)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
}

// accumulatorIn returns the accumulator that a stored entry has for call i, or nil.
func (s *State) accumulatorIn(e verb.Entry, i int) ([]byte, error) {
	switch {
	case e.Table == headTable:
		h, err := s.head(e.Value)
		return h.tracks[i].value, err
	case e.Table == frameTable(i) && isBlock(e.Key):
		return e.Value, nil
	}
	return nil, nil
}
