package eventtime

import "fmt"

// LateError is the cause for on_late of a record that is behind the watermark of its partition.
type LateError struct{ Time, Watermark int64 }

// Error implements error.
func (e *LateError) Error() string {
	return fmt.Sprintf("the record is late: its event time %s is before %s, the watermark of its partition",
		Format(e.Time), Format(e.Watermark))
}

// Unused returns true, because the operator ignores the record; see verb.Context.Late.
func (*LateError) Unused() bool { return true }
