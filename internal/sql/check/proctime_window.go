package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// A window on PROCTIME() goes by the timestamps of the records. Behind a step with state, those are
// event times, because the step itself may depend on them. The functions of this file turn
// PROCTIME() into an ordinary time column for such a window. useKafkaTime handles all other inputs.

// followRecordTime prepares in for a window, if that is one on PROCTIME() behind a step with state.
func followRecordTime(b *builder, q fromContext, call *syntax.Window, in *input) {
	in.names.updating = in.Updating
	trial := binder{Report: &syntax.Report{}, weight: b.weight, zone: b.zone}
	by := trial.bind(in.names, call.Time)
	if callsProcTime(call.Time) { // changing rows have no stamp yet
		by = procTime()
	}
	if !isProcTime(by, in.names.columns) || byKafkaTime(in.Relation) != nil || withAnyTime(in.Relation) == nil {
		return
	}

	b.Warnf(call.Time.Pos, "this window on PROCTIME() uses the event time of its input, or the Kafka timestamps "+
		"of a table without a WATERMARK; on a quiet topic, the last window stays open unless 'weir.time.follow' is 'clock'")
	in.Relation = withAnyTime(in.Relation)

	now := Column{read: procTime().Args[0], timing: exactly(0)}
	switch {
	case !in.Updating:
		in.times, in.names.stamp = append(slices.Clone(in.times), now), now.read
	case timingOf(by, rowTimes{}.of(in.Relation)).known:
		return
	default:
		stampRows(b, q, call.Pos, in)
		in.addToNames("-" + in.alias)
		now = Column{read: in.names.stamp}
	}

	columns := slices.Clone(in.names.columns)
	for i, column := range columns {
		if column.isProcTime {
			columns[i].read, columns[i].timing, columns[i].isProcTime = now.read, now.timing, false
		}
	}
	in.names.columns = columns
}

// withAnyTime returns r if that has event time, and otherwise a copy that has. Other readers of r
// keep their steps. It returns nil if r has rows that come from no table.
func withAnyTime(r *Relation) *Relation {
	switch {
	case r.Timed:
		return r
	case byKafkaTime(r) != nil:
		return r.retimed
	case r.withTime != nil:
		return r.withTime
	}

	second := *r
	second.Timed, second.loadable = true, false
	second.addToNames("-proctime")

	inputs := detach(&second)
	if inputs == nil && r.Table == nil {
		return nil
	}
	for _, input := range inputs {
		if *input = withAnyTime(*input); *input == nil {
			return nil
		}
	}

	if t := second.Table; t != nil {
		t.Time, t.Disorder = procTime(), kafkaDisorder
		t.Time.Pos = r.Pos
	}
	if second.Join != nil {
		second.Join.OnArrival = false
	}
	r.withTime = &second
	return &second
}

// detach gives r its own copy of its step, and returns the inputs from which it gets event time.
func detach(r *Relation) (inputs []**Relation) {
	switch {
	case r.Table != nil:
		r.Table = new(*r.Table)
	case r.Query != nil:
		r.Query = new(*r.Query)
		inputs = append(inputs, &r.Query.Input)
	case r.Over != nil:
		r.Over = new(*r.Over)
		inputs = append(inputs, &r.Over.Input)
	case r.Rank != nil:
		r.Rank = new(*r.Rank)
		inputs = append(inputs, &r.Rank.Input)
	case r.Unnest != nil:
		r.Unnest = new(*r.Unnest)
		r.Unnest.Parent = new(*r.Unnest.Parent)
		inputs = append(inputs, &r.Unnest.Parent.Input)
	case r.Join != nil:
		r.Join = new(*r.Join)
		r.Join.Left, r.Join.Right = new(*r.Join.Left), new(*r.Join.Right)
		inputs = append(inputs, &r.Join.Left.Input)
		if r.Join.Kind != Latest {
			inputs = append(inputs, &r.Join.Right.Input)
		}
	default:
		r.Union = slices.Clone(r.Union)
		for i := range r.Union {
			inputs = append(inputs, &r.Union[i])
		}
	}
	return inputs
}
