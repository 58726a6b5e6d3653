package sourceclock

import (
	"iter"

	"github.com/weirstream/weir/record"
)

// Only the later records show that a producer's clock was fast. A costly query reads few records at
// once, so the clock looks beyond a short batch.

// surveyRecords is the number of records that the clock judges together, if that many are fetched.
const surveyRecords = 2048

// Lookahead is an input that shows records before it delivers them.
type Lookahead interface {
	// Following yields the records that were fetched with the last batch, and come next. Each is
	// valid until the next one is yielded.
	Following() iter.Seq[*record.Record]
}

// survey is what the clock has learned from the records that were fetched with a batch and follow
// it. A costly query can get one fetch as many short batches, which share one survey.
type survey struct {
	// undelivered counts the surveyed records that come after the current batch.
	undelivered int
	// trusted is the estimate that one batch with all those records would have given. The estimates
	// of the short batches may not exceed it.
	trusted int64
}

// survey finds the spikes (spikes.go) of a batch and of the records that follow it, unless an
// earlier call has. For a source without event time, it also bounds the estimate (estimate.go).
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

// trustedAfter returns the estimate that the next records of a backlog allow.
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
		for i := len(c.surveyed); i < len(records); i++ { // only before the first record that follows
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
