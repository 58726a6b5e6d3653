package keyed

// EmitEarlier adds a result of a timer that is due at its timestamp, even if that is before c.Time.
// The operator must hold its watermark back by the difference. Results with one timestamp are
// ordered by rank, which has a fixed length, and then by key.
func (c *Call) EmitEarlier(value []byte, timestamp int64, rank []byte) {
	blank, setBy := c.Blank(), c.setBy

	c.setBy = rank
	c.emit(&blank, value, timestamp, timestamp)
	c.setBy = setBy
}
