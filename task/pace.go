package task

import (
	"iter"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/lately"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task/internal/sourceclock"
)

const (
	// firstBatch is the number of records that a subtask reads at once while their cost is unknown.
	firstBatch = 16
	// batchParts is the number of parts that the results of one batch should fill. A part is about
	// partBytes of results; see parts.go. Chain 0 cannot stop between the parts of a batch.
	batchParts = 4
	// mostUnnested limits the bytes that UNNEST could make of one batch in the worst case.
	mostUnnested = 8 << 20
)

// pace sizes the batches of the sources by their cost. A barrier passes only between two batches, and
// backpressure acts only there.
type pace struct {
	now func() time.Time
	// read counts the records that were read in about the last half second (lately.Period). The next
	// batch has at most that many, or firstBatch, so it is small if records take long to process.
	read lately.Sum
	// parts counts the full parts that chain 0 has made of the current batch.
	parts int
	// fitting is the number of records whose results are expected to fit into batchParts.
	fitting int
	// ahead shows the records that the source will deliver next. It is nil unless chain 0 can make
	// many results of one record, and the source can look ahead.
	ahead sourceclock.Lookahead
}

func newPace(s *Subtask) pace {
	p := pace{now: s.opts.Now, fitting: firstBatch}
	if slices.ContainsFunc(s.chains[0].steps, func(i int) bool { return s.steps[i].parted != nil }) {
		p.ahead, _ = s.opts.Source.(sourceclock.Lookahead)
	}
	return p
}

// limit returns the most records of the next batch.
func (p *pace) limit() int {
	most := min(p.fitting, max(firstBatch, int(p.read.Add(p.now(), 0))))
	if p.ahead == nil {
		return most
	}
	return max(1, safeToUnnest(p.ahead.Following(), most))
}

// safeToUnnest returns how many of the next records, up to the limit most, can be unnested within
// mostUnnested bytes in the worst case. Earlier batches cannot tell that, because large records may
// follow small ones.
func safeToUnnest(records iter.Seq[*record.Record], most int) (n int) {
	// The size that is assumed for one element of an array.
	const elementBytes = 4

	var bytes int64
	for r := range records {
		// In the worst case, half of the value is an array, and the row made for each element
		// repeats the other half.
		half := int64(len(r.Value) / 2)
		bytes += half / elementBytes * half
		if n == most || bytes > mostUnnested {
			break
		}
		n++
	}
	return n
}

// begin is called before a batch is processed. Its records count as read from now on. If the batch
// takes longer than twice lately.Period, they no longer count at its end, and the next batch is
// small.
func (p *pace) begin(records int) {
	p.parts = 0
	p.read.Add(p.now(), int64(records))
}

// end is called after a batch was processed. If its results needed several parts, the next batch is
// scaled to need about batchParts. Otherwise the next batch may be twice as large.
func (p *pace) end(records int) {
	if p.parts > 0 {
		p.fitting = max(1, records*batchParts/(p.parts+1))
	} else {
		p.fitting = max(p.fitting, 2*records)
	}
}
