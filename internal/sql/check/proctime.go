package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// kafkaDisorder is the number of milliseconds that a window on PROCTIME() waits for the producers'
// clocks and batches.
const kafkaDisorder = 5000

// useKafkaTime makes the Kafka timestamp the event time of in, and reports whether that is possible.
func useKafkaTime(b *builder, at syntax.Pos, in *input) bool {
	const declare = "declare a column TIMESTAMP_LTZ(3) METADATA FROM 'timestamp' with a WATERMARK"
	switch r := byKafkaTime(in.Relation); r {
	case nil:
		b.Unsupported(at, "a window on PROCTIME() for rows that come from no table", declare)
		return false
	case in.Relation:
	default:
		b.Warnf(at, "a window on PROCTIME() uses the Kafka timestamps of the records, and waits %d seconds for late ones; "+
			"to choose the wait, %s; on a quiet topic, the last window stays open unless 'weir.time.follow' is 'clock'",
			kafkaDisorder/1000, declare)
		in.Relation, in.times, in.names.columns = r, nil, withoutTiming(in.names.columns)
	}
	return true
}

// byKafkaTime returns a copy of r with sources of its own, whose event time is the Kafka timestamp.
// Other readers of r keep their time. It returns nil if a step before r has state or expands rows.
func byKafkaTime(r *Relation) *Relation {
	if r.retimed != nil || r.Updating {
		return r.retimed
	}
	second := *r
	switch {
	case r.Table != nil:
		table := *r.Table
		table.Time, table.Disorder, second.Table = procTime(), kafkaDisorder, &table
		table.Time.Pos = r.Pos
	case r.Query != nil && r.Query.Group == nil:
		query := *r.Query
		query.Input, second.Query = byKafkaTime(query.Input), &query
	case r.Union != nil:
		second.Union = nil
		for _, branch := range r.Union {
			second.Union = append(second.Union, byKafkaTime(branch))
		}
	default:
		return nil
	}
	if slices.Contains(second.Inputs(), nil) {
		return nil
	}
	second.Name, second.Timed, second.Columns = r.Name+"-proctime", true, withoutTiming(r.Columns)
	r.retimed, second.retimed = &second, &second
	return &second
}

func withoutTiming(columns []Column) []Column {
	columns = slices.Clone(columns)
	for i := range columns {
		columns[i].timing = timing{}
	}
	return columns
}

// sharesSource reports whether a lookup reads a table with a WATERMARK from the source that its other
// readers have. A job of release 23b9540 has a second source, whose offsets it must continue from.
func sharesSource(b *builder, table *Relation) bool {
	session, t := b.session, table.Table
	if t == nil || !session.DeclaredTime || session.InTimeOrder || b.runsOnce {
		return false
	}
	return t.SourceKey("time.order") != "always"
}
