package upgrade

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/report/multiset"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/run/ahead"
	"github.com/weirstream/weir/sidecar/internal/state/appended"
	"github.com/weirstream/weir/topology"
)

// This file adds the append topics to a verification. Package appended has the rules. The same replay
// serves them and the upsert topics.

// isAppended reports whether a verification is to compare a topic as an append topic.
func (r *Rebuild) isAppended(topic string) bool {
	return r.options.Verify && slices.Contains(r.options.Also, topic) &&
		!topology.UseOf(r.job.Settings.Graph, topic).Upserts
}

func (r *Rebuild) appendedTopics() []string {
	return slices.DeleteFunc(slices.Clone(r.options.Also), func(topic string) bool { return !r.isAppended(topic) })
}

// scopeOf returns the scope of an append topic in the pipeline g, as far as the plan is made.
func (r *Rebuild) scopeOf(g *topology.Graph, topic string) *appended.Scope {
	facts := appended.Facts{Graph: g, Topic: topic, Last: r.verified, Since: r.options.Since}
	if saved := cmp.Or(r.saved, r.standIn); saved != nil {
		facts.Savepoint = saved.Savepoint
	}
	if len(r.Decisions) > 0 {
		facts.Horizon, facts.Loss = r.decisionOf(topic).Horizon, r.decisionOf(topic).Reason
	}
	return appended.ScopeOf(facts)
}

// isIncomparable reports whether a topic is an append topic that no plan lets the replay check.
func (r *Rebuild) isIncomparable(topic string) bool {
	return r.isAppended(topic) && r.scopeOf(r.job.Settings.Graph, topic).Obstacle != ""
}

const savepointAdvice = "; with --since, the replay starts at a savepoint that the job has taken since its last edit"

// whyUncompared is whyLeftOut for an append topic whose calls are allowed.
func (r *Rebuild) whyUncompared(topic string) string {
	switch scope, d := r.scopeOf(r.job.Settings.Graph, topic), r.decisionOf(topic); {
	case scope.NeedsSavepoint:
		return scope.Obstacle + savepointAdvice
	case scope.Obstacle != "":
		return scope.Obstacle
	case d.Treatment == checkpoint.Kept:
		return "the records cannot be computed again, because " + d.Reason + savepointAdvice
	}
	return ""
}

// appendCheck compares the append topics of a verification. A topic that cannot be read is not checked.
type appendCheck struct {
	client  *scan.Client
	scratch *statedir.Scratch
	topics  []*checkedTopic
	// floor is ahead.Options.Floor.
	floor time.Time
	// reader is the goroutine that reads the topics during the replay, which stop ends.
	reader sync.WaitGroup
	stop   context.CancelFunc
}

// checkedTopic is the comparison of one topic, which is nil if it could not be opened.
type checkedTopic struct {
	*appended.Comparison
	name string
	err  error
}

// openAppendCheck prepares the comparisons. s are the settings of the replay. The caller closes
// the result, also after an error.
func (r *Rebuild) openAppendCheck(ctx context.Context, s *settings.Settings) (c *appendCheck, err error) {
	c = &appendCheck{stop: func() {}}
	names := slices.DeleteFunc(r.appendedTopics(), func(topic string) bool { return r.whyLeftOut(topic) != "" })
	if len(names) == 0 {
		return c, nil
	}
	if c.client, err = scan.Open(ctx, s.Kafka); err != nil {
		return c, err
	}
	if c.scratch, err = statedir.NewScratch(s); err != nil {
		return c, err
	}

	floor := record.EndOfTime
	for _, name := range names {
		t, scope := &checkedTopic{name: name}, r.scopeOf(s.Graph, name)
		t.Comparison, t.err = appended.Open(ctx, appended.Options{
			Scope: scope, Client: c.client, Stable: r.stable[name], Dir: c.scratch.Dir(), Previous: r.options.suspects[name],
		})
		c.topics, floor = append(c.topics, t), min(floor, scope.Floor())
	}
	if floor != record.NoTime && len(r.Upserts) == 0 {
		c.floor = time.UnixMilli(floor)
	}
	return c, nil
}

// attach makes a replay with the options o pass its results on, and starts to read the topics.
func (c *appendCheck) attach(ctx context.Context, o *ahead.Options) {
	o.Floor, o.Appends = c.floor, map[string]ahead.Expect{}
	for _, t := range c.topics {
		if t.err == nil {
			o.Appends[t.name] = func(sources []topology.Source, records []record.Record) error {
				return t.Expect(ctx, sources, records)
			}
		}
	}

	reading, stop := context.WithCancel(ctx)
	c.stop = stop
	c.reader.Go(func() {
		for _, t := range c.topics {
			if t.err == nil {
				t.err = t.ReadTopic(reading)
			}
		}
	})
}

// finishAppendCheck adds the append topics to r.Differences, once the replay has ended.
func (r *Rebuild) finishAppendCheck(ctx context.Context, c *appendCheck, progress Progress) error {
	if len(c.topics) == 0 {
		return nil
	}
	progress("comparing the results with the appended records")
	c.reader.Wait()
	latest, err := r.job.lastCommitted(ctx)
	if err != nil {
		return err
	}
	own := slices.Concat(producersOf(r.verified), producersOf(latest))

	r.suspects = map[string]*multiset.Suspects{}
	for _, t := range c.topics {
		var result *appended.Result
		if t.err == nil {
			result, t.err = t.Finish(ctx, own)
		}
		r.Differences = slices.DeleteFunc(r.Differences, func(d Difference) bool { return d.Topic == t.name })
		if t.err != nil {
			r.Differences = append(r.Differences, Difference{Topic: t.name, Shortfalls: []string{t.err.Error()}})
		} else {
			r.Differences, r.suspects[t.name] = append(r.Differences, differenceOf(result)), result.Suspects
		}
	}
	return context.Cause(ctx)
}

// decideOnSuspects makes a second pass for each topic whose only differences are results that have matched
// just a record after the checkpoint. That pass tells whether they are lost; see
// internal/report/multiset/suspects.go. It could overlook any other difference, so it replaces no other
// outcome. If it cannot compare a topic, the results stay in doubt.
func (r *Rebuild) decideOnSuspects(ctx context.Context, progress Progress) error {
	o := r.options
	isDecided := func(topic string) bool { return !r.suspects[topic].NeedDecision() }
	o.Also = slices.DeleteFunc(slices.Clone(o.Also), isDecided)
	if o.suspects != nil || len(o.Also) == 0 {
		return nil
	}
	o.suspects = r.suspects
	again := r.planAgain(ctx, o)
	if again == nil {
		return context.Cause(ctx)
	}

	progress("some results match only records after the checkpoint, so the replay begins again, up to a later one")
	if err := again.verify(ctx, progress); err != nil {
		return err
	}
	for _, d := range again.Differences {
		if d.Appended != nil {
			r.Differences[slices.Index(r.options.Also, d.Topic)] = d
		}
	}
	return nil
}

// differenceOf gives the examples of a result the form in which the caller of Count decodes them.
func differenceOf(result *appended.Result) Difference {
	d := Difference{Topic: result.Output.Name, Appended: &result.Output}
	d.Appended.Compared = true
	for _, e := range result.Examples {
		if e.Expected == nil {
			e.Expected = &scan.Record{Key: e.Actual.Key, Headers: e.Actual.Headers}
		}
		d.Examples = append(d.Examples, ahead.Example{Former: e.Actual, Correction: e.Expected})
	}
	return d
}

func (c *appendCheck) close() {
	c.stop()
	c.reader.Wait()
	for _, t := range c.topics {
		if t.Comparison != nil {
			t.Close()
		}
	}
	if c.scratch != nil {
		_ = c.scratch.Close() // the next NewScratch deletes any leftovers
	}
	if c.client != nil {
		c.client.Close()
	}
}

// steadyExceptions takes those out of the exceptions of a topic that its comparison leaves out.
func (r *Rebuild) steadyExceptions(topic string, exceptions []topology.Exception) []topology.Exception {
	if !r.isAppended(topic) {
		return exceptions
	}
	use := topology.AppendUseOf(r.job.Settings.Graph, topic)
	return slices.DeleteFunc(slices.Clone(exceptions), use.LeavesOut)
}

// lateFaults returns the faults that a result on its way can cause in a topic, or nil for all.
func lateFaults(d *Difference) []verification.Fault {
	if d.Appended == nil {
		return nil
	}
	return []verification.Fault{verification.Missing, verification.Different}
}
