package task

import (
	"math"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/lately"
	"github.com/weirstream/weir/topology"
)

const (
	// firstBatch is the number of records that a subtask reads at once while their cost is unknown.
	firstBatch = 16
	// batchParts is the number of parts that one batch should become. Chain 0 cannot stop between them.
	batchParts = 4
)

// pace sizes the batches of the sources by their cost. A barrier passes only between two batches, and
// backpressure acts only there.
//
// A nil pace has no limit. A plan with event time has none, because the source clock recognizes a fast
// clock only by the other records of its batch.
type pace struct {
	now  func() time.Time
	read lately.Sum
	// parts counts the full parts that chain 0 has made of the current batch.
	parts int
	// fitting is the number of records whose results are expected to fit into batchParts.
	fitting int
}

func newPace(o *Options) *pace {
	if slices.ContainsFunc(o.Plan.Sources, func(s topology.Source) bool { return s.Time != nil }) {
		return nil
	}
	return &pace{now: o.Now, fitting: firstBatch}
}

// limit returns the most records of the next batch.
func (p *pace) limit() int {
	if p == nil {
		return math.MaxInt
	}
	return min(p.fitting, max(firstBatch, int(p.read.Add(p.now(), 0))))
}

// begin precedes the processing of a batch. Its records count from then, so that a slow batch has
// aged when it ends.
func (p *pace) begin(records int) {
	if p != nil {
		p.parts = 0
		p.read.Add(p.now(), int64(records))
	}
}

func (p *pace) notePart() {
	if p != nil {
		p.parts++
	}
}

// end follows the processing of a batch.
func (p *pace) end(records int) {
	switch {
	case p == nil:
	case p.parts > 0:
		p.fitting = max(1, records*batchParts/(p.parts+1))
	default:
		p.fitting = max(p.fitting, 2*records)
	}
}
