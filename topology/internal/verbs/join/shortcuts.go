package join

import "github.com/weirstream/weir/topology/verb"

// StoresStreams reports whether the rows of a stream stay for later matches.
func (s *State) StoresStreams() bool { return s.Kind == interval || s.Kind == regular }

// HasInterval reports whether Lower and Upper limit the matches.
func (s *State) HasInterval() bool { return s.Kind == interval }

// EmitsUnmatched reports whether a row of a side is a result if it has no match.
func (s *State) EmitsUnmatched(side int) bool { return s.standsAlone(uint8(side), 0) }

// LooksUpAgain reports whether each change of a row of a side reads the other table again.
func (s *State) LooksUpAgain(side int) bool { return s.looksUpRows() && side == verb.Left }
