package pipelinetest

import (
	"context"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// withoutFills makes each source with the key fill read an ordinary topic, to which a test can send
// records. A real job fills the topic of such a source itself, from constants, files or a database
// table.
func (p *pipeline) withoutFills() {
	for i := range p.graph.Sources {
		if s := &p.spec.Sources[i]; s.Fill.Given() {
			s.Fill = verb.Arg{}
			s.Topic = p.graph.Sources[i].Topic
			s.Format = "json"
		}
	}
}

// sendConstants sends the rows that the pipeline lists as constants under fill, and commits their
// results before the first step. A test does not read the files or database tables of a fill.
func (r *run) sendConstants(ctx context.Context) error {
	sent := false
	for topic, in := range r.pipeline.graph.Fills() {
		if in.Rows == nil {
			continue
		}

		for row, err := range in.Read(ctx) {
			if err == nil {
				_, err = r.job.Append(topic, record.Record{Key: row.Key, Value: row.Value, Timestamp: r.timeline.start})
			}
			if err != nil {
				return err
			}
		}
		sent = true
	}
	if !sent {
		return nil
	}

	if err := r.job.Settle(ctx); err != nil {
		return err
	}
	return r.job.Commit(ctx)
}
