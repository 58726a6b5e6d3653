package task

import (
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

// A barrier normally passes between two parts of the work that a watermark has made due. Some operators
// cannot be edited from such a checkpoint. In their jobs, the final barrier waits for that work.

// catchUpLimit bounds that wait for all chains together.
const catchUpLimit = 3 * time.Second

// catchUpEnd returns when the chains stop waiting, for a final barrier that the subtask gets now.
func catchUpEnd(s *Subtask) time.Time {
	asks := slices.ContainsFunc(s.chains, func(c *chain) bool {
		return slices.ContainsFunc(c.steps, func(i int) bool {
			o, ok := s.steps[i].timed.(interface{ CatchesUpAtStop() bool })
			return ok && o.CatchesUpAtStop()
		})
	})
	if !asks {
		return time.Time{}
	}
	return s.opts.Now().Add(catchUpLimit)
}

// holdsFinal reports whether chain c keeps an aligned barrier for catchUp.
func holdsFinal(s *Subtask, c *chain, b record.Barrier) bool {
	if !b.Final {
		return false
	}

	if cp := s.checkpointOf(b); !cp.catchUpEnd.IsZero() {
		c.stopping = cp
	}
	return c.stopping != nil
}

// catchUp does a part of the due work of c, or else lets the final barrier pass.
func catchUp(s *Subtask, c *chain) (worked bool, err error) {
	cp := c.stopping
	if s.opts.Now().Before(cp.catchUpEnd) {
		if !c.ready() {
			s.time.wakeAt(cp.catchUpEnd)
			return false, nil
		}

		// An interrupted pass has not seen the last watermarks, so a whole one must follow.
		pass := &s.time.chains[c.index]
		from := pass.next
		if worked, err := s.time.advance(s, c); worked || err != nil || pass.next != from {
			return true, err
		}
	}

	c.stopping = nil
	return true, s.pass(c, cp.barrier)
}
