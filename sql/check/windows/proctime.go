package windows

import (
	"slices"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// KafkaDisorder is the watermark delay, in milliseconds, of a source whose event time is the Kafka
// timestamp. Those timestamps are out of order, because producers have different clocks and send
// records in batches.
const KafkaDisorder = 5000

// useKafkaTime makes the Kafka timestamp the event time of in, and reports whether that is possible.
func useKafkaTime(b *clause.Builder, at syntax.Pos, in *clause.Input) bool {
	const declare = "declare a column TIMESTAMP_LTZ(3) METADATA FROM 'timestamp' with a WATERMARK"
	switch r := ByKafkaTime(in.Relation); r {
	case nil:
		if call := in.Relation.CallByWallClock(); call != nil {
			b.Unsupported(at, "a window after "+call.Function+" without on_time",
				"add on_time, and put the window on rowtime, or insert the rows into a topic first")
		} else {
			b.Unsupported(at, "a window on PROCTIME() for rows that come from no table", declare)
		}
		return false
	// The input has that event time already.
	case in.Relation:
	default:
		b.Warnf(at, "a window on PROCTIME() uses the Kafka timestamps of the records, and waits %d seconds for late ones; "+
			"to choose the wait, %s; on a quiet topic, the last window stays open unless 'weir.time.follow' is 'clock'",
			KafkaDisorder/1000, declare)
		in.Relation, in.Times, in.Names.Columns = r, nil, relation.WithoutTiming(in.Names.Columns)
	}
	return true
}

// ByKafkaTime returns a copy of r whose event time is the Kafka timestamp. It copies all steps back
// to the sources, so the event time of other queries that read r does not change. It returns nil if
// the rows of r change, or if a step before r has state or expands rows. The copy is cached in
// Relation.Retimed.
func ByKafkaTime(r *relation.Relation) *relation.Relation {
	if r.Retimed != nil || r.Updating {
		return r.Retimed
	}
	second := *r
	switch {
	case r.Table != nil:
		table := *r.Table
		table.Time, table.Disorder, second.Table = expr.ProcTime(), KafkaDisorder, &table
		table.Time.Pos = r.Pos
	case r.Query != nil && r.Query.Group == nil:
		query := *r.Query
		query.Input, second.Query = ByKafkaTime(query.Input), &query
	case r.Union != nil:
		second.Union = nil
		for _, branch := range r.Union {
			second.Union = append(second.Union, ByKafkaTime(branch))
		}
	default:
		return nil
	}
	if slices.Contains(second.Inputs(), nil) {
		return nil
	}
	second.Name, second.Timed, second.Columns = r.Name+"-proctime", true, relation.WithoutTiming(r.Columns)
	r.Retimed, second.Retimed = &second, &second
	return &second
}
