package windows

import (
	"slices"

	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A window on PROCTIME() does not read the wall clock, which would give other windows after a
// restart. It uses the timestamps of the records. If no step with state precedes the window,
// useKafkaTime gives it a copy of its sources whose event time is the Kafka timestamp. A step with
// state may depend on the event time that its input has, so a window downstream of it uses that
// event time. This file handles the second case, and turns PROCTIME() into an ordinary time column.

// followRecordTime makes PROCTIME() in the input in read the record's own time, if call is a window
// on PROCTIME() downstream of a step with state. It warns that it does so.
func followRecordTime(b *clause.Builder, q clause.Context, call *syntax.Window, in *clause.Input) {
	// With Names.Updating, the scope refuses PROCTIME() unless the rows have a stored time for it.
	in.Names.Updating = in.Updating
	// The errors of this trial are discarded. windowOf binds the time again, and reports them.
	trial := bind.Binder{Report: &syntax.Report{}, Weight: b.Weight, Zone: b.Zone}
	by := trial.Bind(in.Names, call.Time)
	// Over changing rows, PROCTIME() means the stored time of a row's last change, which StampRows
	// has not added yet. So a direct call is recognized by its syntax.
	if syntax.CallsProcTime(call.Time) {
		by = expr.ProcTime()
	}
	// There is nothing to do for a window on another time. An input that can have the Kafka
	// timestamps is left to useKafkaTime. For one whose rows come from no table, windowOf reports
	// the error.
	if !relation.IsProcTime(by, in.Names.Columns) || ByKafkaTime(in.Relation) != nil || WithAnyTime(in.Relation) == nil {
		return
	}

	b.Warnf(call.Time.Pos, "this window on PROCTIME() uses the event time of its input, or the Kafka timestamps "+
		"of a table without a WATERMARK; on a quiet topic, the last window stays open unless 'weir.time.follow' is 'clock'")
	in.Relation, in.OnProcTime = WithAnyTime(in.Relation), true

	// PROCTIME() is a cast of the record's timestamp. Without that cast, it is the plain event
	// time.
	now := relation.Column{Read: expr.ProcTime().Args[0], Timing: eventtime.Exactly(0)}
	switch {
	case !in.Updating:
		in.Times, in.Names.Stamp = append(slices.Clone(in.Times), now), now.Read
	// The window's time is already a column of the changing rows with a known timing, so they need
	// no stamp.
	case relation.TimingOf(by, rowTimes{}.of(in.Relation)).Known:
		return
	default:
		StampRows(b, q, call.Pos, in)
		in.AddToNames("-" + in.Alias)
		now = relation.Column{Read: in.Names.Stamp}
	}

	columns := slices.Clone(in.Names.Columns)
	for i, column := range columns {
		if column.IsProcTime {
			columns[i].Read, columns[i].Timing, columns[i].IsProcTime = now.Read, now.Timing, false
		}
	}
	in.Names.Columns = columns
}

// WithAnyTime returns r if it has event time. Otherwise it returns a copy of r in which the sources
// without a WATERMARK use their Kafka timestamps. It copies the steps that it changes, so other
// queries that read r are not affected. It returns nil if r has rows that come from no table.
func WithAnyTime(r *relation.Relation) *relation.Relation {
	switch {
	case r.Timed:
		return r
	case ByKafkaTime(r) != nil:
		return r.Retimed
	case r.WithTime != nil:
		return r.WithTime
	}

	second := *r
	// Loadable, which lets a job read a table to its end before a lookup, is only for tables
	// without event time.
	second.Timed, second.Loadable = true, false
	second.AddToNames("-proctime")

	inputs := detach(&second)
	if inputs == nil && r.Table == nil {
		return nil
	}
	for _, input := range inputs {
		if *input = WithAnyTime(*input); *input == nil {
			return nil
		}
	}

	if t := second.Table; t != nil {
		t.Time, t.Disorder = expr.ProcTime(), KafkaDisorder
		t.Time.Pos = r.Pos
	}
	if second.Join != nil {
		// The join must wait for the watermark, so that its results are in the order of event time.
		second.Join.OnArrival = false
	}
	r.WithTime = &second
	return &second
}

// detach gives r its own copy of its step, so that the caller can change it. It returns pointers to
// the inputs from which r gets event time, through which the caller can replace them. A join that
// looks up the current row of a table (relation.Latest) gets event time only from its left side.
func detach(r *relation.Relation) (inputs []**relation.Relation) {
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
		if r.Join.Kind != relation.Latest {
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
