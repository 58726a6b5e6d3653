package keyed

// Postpone sets the event-time timer of the call again, for a later time. A timer from SetRecordTimer
// keeps its record.
func (c *Call) Postpone(at int64) error {
	var value []byte
	if len(c.setBy) > 0 {
		value = append(appendProgress(nil, 0, nil), c.setBy...)
	}
	return c.setTimer(at, c.order[1:], value)
}
