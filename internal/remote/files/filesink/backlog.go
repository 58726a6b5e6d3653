package filesink

import (
	"context"

	"github.com/weirstream/weir/internal/remote/files"
	"github.com/weirstream/weir/internal/remote/files/parquetfile"
	"github.com/weirstream/weir/record"
)

// An edit may change the columns or directories of a file sink while its topic still has records
// from before. Those may not fit the new layout. The checkpoint store therefore notes from which
// offsets on each layout applies, and this file chooses the layout for each record.

// layout is one way to put records into columns and directories.
type layout struct {
	target *files.Target
	// schema is nil unless the format is Parquet.
	schema *parquetfile.Schema
}

// columns returns the layout whose columns a file must have. It returns nil for JSON Lines, whose
// files take the records of all layouts.
func (l *layout) columns() *layout {
	if l.target.Format == files.JSONL {
		return nil
	}
	return l
}

// period is a range of the topic whose records were produced under one layout of the sink.
type period struct {
	// next is the period that follows, or nil.
	next *files.Period
	// choices are the layouts to try for a record, in the order of preference.
	choices []*layout
}

// newLayout returns the layout of t. For Parquet it builds the schema, and makes it log when it
// rounds a quotient to fit a column. If t.Declared is true, a field without a column is left out and
// logged. Otherwise its record is refused.
func (s *Sink) newLayout(t *files.Target) *layout {
	if t.Format != files.Parquet {
		return &layout{target: t}
	}
	o := parquetfile.Options{Rounded: s.noteRounded, CutsTimes: t.CutsTimes}
	if t.Declared {
		o.LeftOut = s.noteLeftOut
	}
	return &layout{target: t, schema: parquetfile.NewSchema(t.Fields, o)}
}

// loadPeriods sets s.periods, unless they are set. They do not change during an attempt. The last
// period has the current layout, also if none is stored. A period that can have in-flight records of
// the one before it (Mixed) gets that one's choices after its own.
func (s *Sink) loadPeriods(ctx context.Context, topic string) error {
	if s.periods != nil {
		return nil
	}
	stored, err := s.Periods(ctx, topic)
	if err != nil {
		return err
	}

	s.periods = make([]period, max(len(stored), 1))
	s.periods[len(s.periods)-1].choices = []*layout{s.current}
	for i := len(stored) - 2; i >= 0; i-- {
		s.periods[i] = period{next: &stored[i+1], choices: s.choices(stored[i].Layout)}
		if stored[i+1].Mixed {
			s.periods[i+1].choices = append(s.periods[i+1].choices, s.periods[i].choices...)
		}
	}
	return nil
}

// choices returns the layouts to try, in order, for a record that was produced under the layout
// earlier. The current layout is always among them; see files.Target.Choices.
func (s *Sink) choices(earlier files.Layout) (choices []*layout) {
	for _, t := range s.Target.Choices(earlier) {
		if t == s.Target {
			choices = append(choices, s.current)
		} else {
			choices = append(choices, s.newLayout(t))
		}
	}
	return choices
}

// routersAt returns a router for each layout of the period that the offset lies in. It keeps them
// for the following records of that period.
func (w *writer) routersAt(offset int64) []router {
	i := len(w.sink.periods) - 1
	for i > 0 && offset < w.sink.periods[i-1].next.Start(w.next.Partition) {
		i--
	}
	if p := &w.sink.periods[i]; p != w.period {
		w.period, w.routers = p, nil
		for _, l := range p.choices {
			w.routers = append(w.routers, newRouter(l))
		}
	}
	return w.routers
}

// place adds r to the spool with the first layout that fits. If none fits, it returns the error of
// the current layout, because the user can change only that one.
func (w *writer) place(r *record.Record) (refusal error) {
	routers := w.routersAt(r.Offset)
	for i := range routers {
		o := &routers[i]
		row, err := o.route(r)
		if err == nil {
			w.add(row, o.columns(), r.Offset)
			return nil
		}
		if o.layout == w.sink.current {
			refusal = err
		}
	}
	return refusal
}
