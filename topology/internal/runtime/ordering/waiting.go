package ordering

// Waiting tells whether an operator holds records or their results back. The state of a verb
// reports it for the comparison of two pipelines. If an edit moves a reader from one side of such
// an operator to the other, the reader could miss the waiting records or get them twice, so the
// plan warns of that.
type Waiting uint8

// The kinds, in ascending strength.
const (
	// Never means that a record has its results at once.
	Never Waiting = iota
	// UnlessArrival means that records wait for the watermark, and that order: arrival releases them.
	UnlessArrival
	// Always means that no option releases the records.
	Always
)

// If returns w if the condition holds, and Never otherwise.
func (w Waiting) If(condition bool) Waiting {
	if condition {
		return w
	}
	return Never
}
