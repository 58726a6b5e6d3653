package pipelinetest

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// defaultStart is 2026-01-01T00:00:00Z. It is the start of a test whose records have no times.
const defaultStart int64 = 1767225600000

// timeline holds the times of a test that the test file does not state. All are in milliseconds
// since the epoch.
type timeline struct {
	start int64
	// eventTimes has the event times that the source's option time.from computes from the content of
	// the inputs. It covers only the inputs without a timestamp.
	eventTimes map[*input]int64
}

// newTimeline finds the event times of the inputs, and the start of the clock. The start is the one
// that the test sets, or else the time of the first record that has one, or else defaultStart.
func newTimeline(ctx context.Context, p *pipeline, t *test) (*timeline, error) {
	l := &timeline{start: defaultStart, eventTimes: map[*input]int64{}}
	for _, source := range p.spec.Sources {
		if source.Time.Get("from").Given() {
			if err := l.readEventTimes(ctx, p, source, t); err != nil {
				return nil, err
			}
		}
	}
	if t.start != nil {
		l.start = *t.start
	} else if first, found := l.firstTime(t); found {
		l.start = max(first, 0) // a negative Kafka timestamp means none
	}
	return l, nil
}

// firstTime returns the absolute time of the first record that has one. It passes over a timestamp
// that is relative to the start, and a negative one, which means none in Kafka. The bool is false
// if no record has such a time.
func (l *timeline) firstTime(t *test) (int64, bool) {
	for _, in := range t.inputs() {
		if at, found := l.eventTimes[in]; found {
			return at, true
		}
		if at := in.timestamp; at != nil && !at.relative && at.ms >= 0 {
			return at.ms, true
		}
	}
	return 0, false
}

func (t *test) inputs() (all []*input) {
	for _, s := range t.steps {
		for i := range s.inputs {
			all = append(all, &s.inputs[i])
		}
	}
	return all
}

// stamp returns the Kafka timestamp of a record, and the clock at which the job reads the record.
// now is the clock before the record. The clock moves forward to the time of the record, unless
// manual is true, which a test asks for with clock: manual.
func (l *timeline) stamp(in *input, now int64, manual bool) (timestamp, clock int64) {
	timestamp = now
	// A record without a timestamp is taken to be produced at its event time, or at the current
	// time if the clock is past that.
	if at, found := l.eventTimes[in]; found && !manual {
		timestamp = max(now, at)
	} else if in.timestamp != nil {
		timestamp = in.timestamp.at(l.start)
	}
	if manual {
		return timestamp, now
	}
	return timestamp, max(now, timestamp)
}

// readEventTimes fills l.eventTimes for the source s, by running that source alone. The records get
// the greatest Kafka timestamp, so that no event time lies ahead of it. An event time within half a
// year of that artificial timestamp can only have been computed from the timestamp, and not from
// the record's content, so it is left out.
func (l *timeline) readEventTimes(ctx context.Context, p *pipeline, s topology.SourceSpec, t *test) error {
	const year = 365 * 24 * 3600 * 1000
	inputs := slices.DeleteFunc(t.inputs(), func(in *input) bool {
		return in.source.Name != s.Name || in.timestamp != nil
	})
	sink := topology.SinkSpec{Name: s.Name + "_times", Topic: "times", From: []string{s.Name}}
	s.Topic = cmp.Or(s.Topic, "records") // a source with a pattern has none
	// On a collision, rename the sink's topic. The source's topic determines its subjects in the
	// schema registry.
	if s.Topic == sink.Topic {
		sink.Topic += "-out"
	}
	alone := topology.SourceSpec{
		Name: s.Name, Topic: s.Topic, Format: s.Format, Fields: s.Fields, Decoding: s.Decoding, Time: s.Time,
		OnError: "drop", Table: "false",
	}
	graph, err := p.compile(ctx, topology.Spec{
		Job: p.spec.Job, Sources: []topology.SourceSpec{alone}, Sinks: []topology.SinkSpec{sink},
	})
	if err != nil {
		return err
	}
	job, err := offline.Start(offline.Options{Graph: graph, Start: time.UnixMilli(defaultStart)})
	if err != nil {
		return err
	}
	for _, in := range inputs {
		r := in.record
		r.Partition, r.Timestamp = 0, record.MaxTime
		if _, err := job.Append(alone.Topic, r); err != nil {
			return err
		}
	}
	if err := job.Commit(ctx); err != nil {
		return err
	}
	for _, r := range job.Output(sink.Topic) {
		if r.Timestamp < record.MaxTime-year/2 {
			l.eventTimes[inputs[r.Offset]] = r.Timestamp
		}
	}
	return nil
}
