package sourceclock

import (
	"iter"

	"github.com/weirstream/weir/record"
)

// In a backlog, a timestamp from a producer with a fast clock may already lie in the past. It is
// recognized only because the timestamps of the following records fall back. A subtask whose
// records are slow to process reads short batches, which may end before those records. So the clock
// also looks at the records that are fetched but not yet delivered. That is called a survey.

// surveyRecords is the number of records that the clock judges together, if that many are fetched.
const surveyRecords = 2048

// Lookahead is an input that shows records before it delivers them.
type Lookahead interface {
	// Following yields the records that were fetched with the last batch, and come next. Each is
	// valid until the next one is yielded.
	Following() iter.Seq[*record.Record]
}

// survey is what the clock has learned from the records that were fetched with a batch and follow
// it. If one fetch is delivered as many short batches, they share one survey.
type survey struct {
	// undelivered counts the surveyed records that come after the current batch.
	undelivered int
	// trusted is the estimate that one batch with all those records would have given. The estimates
	// of the short batches may not exceed it.
	trusted int64
}

// survey finds the spikes in a batch and in the records that follow it, unless an earlier call has
// covered them. A spike is a short run of Kafka timestamps far later than those around it
// (spikes.go). For a source without event time, survey also sets an upper limit for the estimate
// (estimate.go).
func (c *Clock) survey(p *partition, records []record.Record) {
	f := &p.future
	if len(records) <= f.survey.undelivered {
		f.survey.undelivered -= len(records)
		return
	}

	all := c.withFollowing(records)
	f.dropSpikesBefore(records[0].Offset)
	f.spikes = appendSpikes(f.spikes, all, p.source.tolerated)
	f.survey = survey{undelivered: len(all) - len(records), trusted: record.EndOfTime}
	if f.survey.undelivered > 0 && p.source.estimated() {
		f.survey.trusted = p.trustedAfter(all)
	}
}

// trustedAfter returns the estimate that the partition would have after these records, if more were
// to follow: the last timestamp, or the one before a jump that may come from a fast clock.
func (p *partition) trustedAfter(records []record.Record) int64 {
	times := p.newCourse()
	for i := range records {
		if at := records[i].Timestamp; isTimestamp(at) {
			times.add(at)
		}
	}
	return times.trusted()
}

// withFollowing extends a batch to surveyRecords. Only the offsets and timestamps of the result are valid.
func (c *Clock) withFollowing(records []record.Record) []record.Record {
	if c.opts.Lookahead == nil || len(records) >= surveyRecords {
		return records
	}

	c.surveyed = c.surveyed[:0]
	for r := range c.opts.Lookahead.Following() {
		// The first round copies the batch itself. That saves the copy if no record follows.
		for i := len(c.surveyed); i < len(records); i++ {
			c.addSurveyed(&records[i])
		}
		c.addSurveyed(r)
		if len(c.surveyed) == surveyRecords {
			break
		}
	}
	if len(c.surveyed) == 0 {
		return records
	}
	return c.surveyed
}

func (c *Clock) addSurveyed(r *record.Record) {
	c.surveyed = append(c.surveyed, record.Record{Offset: r.Offset, Timestamp: r.Timestamp})
}
