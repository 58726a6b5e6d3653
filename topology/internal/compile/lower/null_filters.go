package lower

import (
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A script can ask to drop the rows that have null in a NOT NULL column of a sink. SQL lowers that
// to an ordinary filter. Unlike the rows that fail a WHERE, these are lost data, so the job counts
// them and keeps examples for its notices: the reports to the user of package notice.

// countNulls returns a function to call for each row that such a filter (dag.Graph.NullFilters) has
// dropped. It counts the row, and also records it as an example if Count asks for one.
func countNulls(to *notice.Counters) func(*record.Record) {
	return func(r *record.Record) {
		if to.Count(notice.NullDropped) {
			to.Keep(notice.NullDropped, notice.Example{
				Source: r.Source, Partition: r.Partition, Offset: r.Offset, Text: "a NOT NULL column gets null",
			})
		}
	}
}

// countingNulls wraps the builder of such a filter over a stream, so that each dropped row is
// counted. A filter is built as a step.Each. Any other result, such as nil after an error, is
// returned as it is.
func countingNulls(build dag.Builder) dag.Builder {
	return func(ctx dag.OperatorContext) (verb.Operator, error) {
		operator, err := build(ctx)
		each, isEach := operator.(*step.Each)
		if !isEach {
			return operator, err
		}

		count := countNulls(ctx.Notices)
		// A step.Each applies one function to each record, perhaps inside a check of its JSON. Keep
		// that check around the new function. A dropped tombstone holds no row, and is not counted.
		filter, validator := each.Unwrap()
		return each.With(validator.Around(verb.Func(func(b *record.Batch, r *record.Record) (bool, error) {
			keep, err := filter.Apply(b, r)
			if !keep && err == nil && r.Value != nil {
				count(r)
			}
			return keep, err
		}))), err
	}
}
