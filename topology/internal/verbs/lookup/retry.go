package lookup

import (
	"bytes"
	"math"
	"time"

	"github.com/weirstream/weir/topology/internal/verbs/call"
	"github.com/weirstream/weir/topology/verb"
)

func retryProperty() verb.Property {
	return verb.Property{
		Name: "retry", Changeable: true, Form: verb.Section,
		Doc: "Repeats the query for a record that finds no row, while the later records wait. " +
			"Keys without rows are then not cached.",
		Keys: []verb.Property{
			{Name: "after", Required: true, Doc: "The pause before each retry, at least 1ms."},
			{Name: "times", Required: true, Doc: "Most retries for one record, which then has no match."},
		},
	}
}

// readRetry compiles lookup.retry. It must follow readCache. The rows of a stand-in never change, so
// a retry would only take time there.
func (c *compiler) readRetry() call.MissRetry {
	section := c.section.Get("retry")
	if !section.Given() {
		return call.MissRetry{}
	}

	c.cache.missing = false
	retry := call.MissRetry{
		Pause:  c.Duration(section.Get("after"), time.Millisecond),
		Times:  int32(c.Int(section.Get("times"), 1, math.MaxInt32)), //nolint:gosec // within the limit
		IsMiss: func(answer []byte) bool { return bytes.Equal(answer, noRows) },
	}
	if c.section.Get("stand_in").Given() {
		return call.MissRetry{}
	}
	return retry
}
