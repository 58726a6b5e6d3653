package verb

import "time"

// Retiming describes an operator that gives records another event time. Weir uses it to find the
// incomplete windows downstream, and the edits that could reopen closed ones.
type Retiming struct {
	// From computes the new event time.
	From Expression
	// Earlier is how far the operator holds the watermark back. Later is how far a new event time
	// may be after the old one.
	Earlier, Later time.Duration
}
