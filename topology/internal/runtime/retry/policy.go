package retry

import (
	"time"

	"github.com/weirstream/weir/topology/verb"
)

const (
	// maxPauses limits the length of retry.after.
	maxPauses = 100
	// These are the default and the greatest value of retry.max_waiting.
	defaultEvents, mostEvents = 100_000, 1_000_000
	// maxBytes limits the waiting events of one operator in one subtask.
	maxBytes = 256 << 20
)

// Option returns the option retry of an operator.
func Option() verb.Property {
	return verb.Property{
		Name: "retry", Form: verb.Section, Changeable: true,
		Doc: "Lets a service or a function ask with RetryKey that an event is tried again later. " +
			"Only the events of the same key wait for it. Requires key.",
		Keys: []verb.Property{
			{
				Name: "after", Form: verb.Strings, Required: true,
				Doc: "The pause before each further try, such as [1s, 1m, 10m]. " +
					"An event that fails the last try goes to on_error.",
			},
			{
				Name: "max_waiting",
				Doc: "Number of waiting events at which a subtask takes no more input, from 1 to 1000000; " +
					"100000 by default.",
			},
		},
	}
}

// Policy is the value of Option.
type Policy struct {
	// pauses are in milliseconds.
	pauses    []int64
	maxEvents int64
}

// ParsePolicy returns nil if the operator does not have the option.
func ParsePolicy(c *verb.Compiler) *Policy {
	section := c.Args.Get("retry")
	if !section.Given() {
		return nil
	}
	if !c.HasKey {
		c.Errorf(section, "requires key, because events wait in the state of their key; key: key keeps the record's key")
	}

	p := &Policy{maxEvents: defaultEvents}
	after := section.Get("after")
	for _, pause := range after.Items {
		p.pauses = append(p.pauses, c.Duration(pause, time.Millisecond).Milliseconds())
	}
	if n := len(p.pauses); n == 0 || n > maxPauses {
		c.Errorf(after, "has %d pauses, expected 1 to %d, such as [1s, 1m, 10m]", n, maxPauses)
	}

	if limit := section.Get("max_waiting"); limit.Given() {
		p.maxEvents = c.Int(limit, 1, mostEvents)
	}
	return p
}

// pause returns the milliseconds to wait after a number of failed tries. A restored key may have
// had more tries than an edited policy has pauses, and then gets the last pause.
func (p *Policy) pause(tries int64) int64 {
	if tries == 0 {
		return 0
	}
	return p.pauses[min(int(tries), len(p.pauses))-1]
}
