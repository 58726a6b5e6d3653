package exchange

// An aligned barrier waits behind the records of a channel, and a megabyte can be hours of work for a
// slow query. With a clock, a channel therefore holds only about as much as its receiver has taken
// lately. Flink calls that buffer debloating.

// leastWindow is the window of a channel whose receiver has taken nothing lately.
const leastWindow = 32 << 10

// Window returns the number of bytes at which the channel is full now. Any goroutine may call it.
func (c *Channel) Window() int64 { return c.window.Load() }

// resize updates the window and the result of Full, after the receiver has taken some bytes. It reports
// whether backpressure has ended. The caller holds c.mu.
func (c *Channel) resize(taken int64) (opened bool) {
	if c.now != nil {
		lately := c.mu.taken.Add(c.now(), taken)
		c.window.Store(min(int64(c.limit), max(leastWindow, lately)))
	}

	full := c.size.Load() >= c.Window()
	return c.full.Swap(full) && !full
}
