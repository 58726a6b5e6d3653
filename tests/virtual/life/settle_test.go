package life

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// output is the topic of a query, with its reference.
type output struct {
	*query
	reference reference
	// rows is the content of the topic after the first checked records.
	rows    map[key]row
	checked int
	// recomputing is true from an edit until the job settles. Only the last rows are promised then.
	recomputing bool
	// repeats, unless it is nil, selects the records that a rollback may have appended again.
	repeats func(result) bool
}

// settle waits until the job has processed all input, and checks the records since the last call.
func (l *life) settle() {
	if l.settled == len(l.services.history) && !l.disturbed {
		return
	}
	for _, i := range l.job.instances {
		l.job.awaitReady(i)
	}
	l.job.await(l.checkLag)
	l.job.await(l.checkFetching)
	time.Sleep(time.Millisecond) // the clock advances once the consumer has all committed records

	for _, name := range l.script.names() {
		o := l.outputs[name]
		if o.unmodeled {
			continue
		}
		p := l.periodFrom(l.settled, l.script.limits[name])
		p.live, p.dropsLate = !l.disturbed, true
		o.expect(p, o.reference)
		l.awaitOutput(name, p.watermark())
		if o.api != "" {
			l.checkAPI(name)
		}
		if o.delivered {
			l.checkDeliveries(name)
		}
	}
	l.checkDeadLetters()
	l.settled, l.disturbed = len(l.services.history), false
}

func (l *life) awaitOutput(name string, watermark time.Time) {
	o := l.outputs[name]
	l.job.await(func() error {
		records := l.broker.results(name, o.checked)
		if !o.appends && !o.recomputing {
			if err := o.reference.checkUpserts(records); err != nil {
				l.t.Fatalf("%s: %v", name, err)
			}
		}
		if err := o.accept(records, watermark); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	})
}

func (l *life) periodFrom(from, limit int) period {
	h := l.services.history
	return period{history: h, from: from, to: len(h), limit: limit, totals: l.broker.results("totals", 0)}
}

func (l *life) checkLag() error {
	for _, input := range inputs {
		if l.script.reads(input) && l.broker.hasLag(l.script.topicOf(input)) {
			return fmt.Errorf("the job has not committed all of %s", input)
		}
	}
	return nil
}

// checkFetching requires that the current attempt has fetched from each partition. A job without lag
// may still wait for the login of a consumer, and would then read the next input as a backlog.
func (l *life) checkFetching() error {
	s, err := l.job.status(l.t.Context(), l.job.instances[0])
	if err != nil {
		return err
	}
	// The high watermark is 0 until the first response.
	isUnread := func(p jobstatus.SourcePartition) bool { return p.HighWatermark < p.Position || p.Error != "" }
	if len(s.Sources) == 0 || slices.ContainsFunc(s.Sources, isUnread) {
		return fmt.Errorf("the job does not fetch all its partitions: %+v", s.Sources)
	}
	return nil
}

// accept checks that new records reach the last step of each key. If so, it starts the next period.
func (o *output) accept(records []result, watermark time.Time) error {
	next := output{query: o.query, reference: reference{}, rows: maps.Clone(o.rows), checked: o.checked + len(records)}
	if o.repeats != nil {
		records = slices.DeleteFunc(records, o.repeats)
	}
	var err error
	if o.appends {
		err = o.reference.checkAppends(records)
	} else {
		err = next.applyUpserts(records, o.reference, watermark)
	}
	if err == nil {
		*o = next
	}
	return err
}

// applyUpserts updates the rows, compares them with want, and makes them the first steps.
func (o *output) applyUpserts(records []result, want reference, watermark time.Time) error {
	for _, r := range records {
		o.rows[r.key] = r.row
	}
	for _, k := range keysOf(want, o.rows) {
		switch got := o.rows[k]; {
		case o.window > 0 && got == absent && !k.at.Add(o.window).Before(watermark): // it may be open
			o.reference[k] = []step{want.last(k)}
		case slices.Contains(want.last(k), got):
			o.reference[k] = []step{{got}}
		default:
			return fmt.Errorf("key %v has the row %v, but the steps %v", k, got, want.steps(k))
		}
	}
	return nil
}
