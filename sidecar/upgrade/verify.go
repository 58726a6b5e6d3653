package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/topology"
)

// weir verify is the dry run of a rebuild with the job's own pipeline. A rebuild stops at a risk
// until the user accepts it. A verification changes nothing, so it goes on, and each risk instead
// limits what the result proves:
//
//   - If input is missing, even equal rows prove nothing. Such a topic gets a shortfall, which is a
//     reason why rows were not checked.
//   - If results depend on timing, equal rows are still right, but a differing row need not be
//     wrong. Such a topic gets a doubt; see verify_doubts.go.
//
// Only the calls to a service or a database need consent. Without it, the replay leaves out the
// queries that make them, as a rebuild leaves out the queries that it keeps.

var errOnlyVerifies = errors.New("the plan of a verification cannot change the job")

// settlePatience is how long a verification waits for a checkpoint at which the job has written all
// results of its input.
const settlePatience = 30 * time.Second

// planVerification plans the replay of the topics in r.options.Also. If there can be no replay, it
// sets r.Uncounted to the reason.
func (r *Rebuild) planVerification(ctx context.Context, last *checkpoint.Manifest) error {
	r.Uncounted = r.whyUnverified(last)
	if r.Uncounted != "" {
		return nil
	}

	if err := r.findIncidents(ctx, last); err != nil {
		r.Uncounted = err.Error()
		return context.Cause(ctx)
	}

	// The rows of other producers then count as differences, and not as shortfalls.
	r.options.Accepted = append(slices.Clone(r.options.Accepted), repair.OtherWriters)
	r.verified = last
	err := r.plan(ctx, last)
	if err == nil {
		err = r.startAtSavepoint(ctx, last)
	}
	if failure.NeedsIntervention(err) {
		r.Uncounted = err.Error()
		return nil
	}
	if err != nil || r.acceptsCalls() {
		return err
	}

	for _, service := range r.job.Settings.Graph.Services() {
		if service.Call && !r.leavesOut(service.Name) {
			r.Uncounted = r.callReason(service.Name)
		}
	}
	return nil
}

// whyUnverified returns why the topics cannot be compared with a replay at the checkpoint last, or "".
func (r *Rebuild) whyUnverified(last *checkpoint.Manifest) string {
	orders := repair.Orders{Revision: r.Revision, Earlier: revision.Earlier(&r.job.Settings)}
	switch {
	case last.Repair != nil:
		return "a repair is under way"
	case last.Written == nil || orders.IsOwn(last.Written.Revision):
		return ""
	case last.Bound != nil:
		return "the last checkpoint is from a bounded run (--until), whose end a replay does not repeat"
	}
	return "the job runs another pipeline than this file; weir rebuild --dry-run shows what the file would change"
}

func (r *Rebuild) acceptsCalls() bool { return slices.Contains(r.options.Accepted, repair.Calls) }

func (r *Rebuild) callReason(operator string) string {
	return "a replay would make the calls of " + topology.ScriptNames(r.job.Settings.Graph).Subject(operator) +
		" again, for all its input; --accept=" + repair.Calls + " allows that"
}

// keepUnverified leaves out of the replay each query that is not compared. Unlike a rebuild, it
// need not care whether a function or a file of such a query has changed.
func (r *Rebuild) keepUnverified() {
	r.selection.Keep = nil
	for _, topic := range r.sinkTopics() {
		isLeftOut := r.whyUnrepeatable(topic) != "" || r.forbiddenCall(topic) != "" || r.isIncomparable(topic)
		if !slices.Contains(r.options.Also, topic) || isLeftOut {
			r.selection.Keep = append(r.selection.Keep, topic)
			delete(r.selection.Reasons, topic)
		}
	}
}

func (r *Rebuild) sinkTopics() []string {
	g := r.job.Settings.Graph
	return slices.DeleteFunc(g.Outputs(nil), func(topic string) bool { return g.SinkOf(topic) == nil })
}

// otherTopics returns the topics of all sinks except one.
func (r *Rebuild) otherTopics(topic string) []string {
	return slices.DeleteFunc(r.sinkTopics(), func(other string) bool { return other == topic })
}

// unusedWithout reports, by name, the sources and operators that only the queries of topics need.
func (r *Rebuild) unusedWithout(topics []string) map[string]bool {
	return topology.Division{Topics: topics}.Unused(r.job.Settings.Graph.Blueprint())
}

// forbiddenCall returns an operator in the query of a topic that may not call its service, or "".
func (r *Rebuild) forbiddenCall(topic string) string {
	unused := r.unusedWithout(r.otherTopics(topic))
	for _, service := range r.job.Settings.Graph.Services() {
		if service.Call && !unused[service.Name] && !r.acceptsCalls() {
			return service.Name
		}
	}
	return ""
}

// leavesOut reports whether the replay does not run an operator, because only kept queries need it.
func (r *Rebuild) leavesOut(operator string) bool {
	var kept []string
	for _, d := range r.Decisions {
		if d.Treatment == checkpoint.Kept {
			kept = append(kept, d.Topic)
		}
	}
	return r.unusedWithout(kept)[operator]
}

// verify sets r.Differences to an entry for each topic in r.options.Also.
func (r *Rebuild) verify(ctx context.Context, progress Progress) error {
	var last *checkpoint.Manifest
	if r.Uncounted == "" && slices.ContainsFunc(r.options.Also, func(t string) bool { return r.whyLeftOut(t) == "" }) {
		var err error
		if last, err = r.countSettled(ctx, progress); err != nil {
			return err
		}
	}

	if again := r.withOvertakenTables(ctx); again != nil {
		progress("compaction has overtaken the replay, which begins again with the job's rows of that table")
		*r = *again
		return r.verify(ctx, progress)
	}

	counted := r.Differences
	r.Differences = nil
	for _, topic := range r.options.Also {
		i := slices.IndexFunc(counted, func(d Difference) bool { return d.Topic == topic })
		d := Difference{Topic: topic}
		if reason := r.whyLeftOut(topic); reason != "" {
			d.Shortfalls = []string{reason}
		} else {
			d = counted[i]
			r.qualify(&d, last)
			if err := r.addStrays(ctx, &d, last); err != nil {
				return fmt.Errorf("reading the records of other producers in topic %s: %w", topic, err)
			}
		}
		r.Differences = append(r.Differences, d)
	}
	return r.decideOnSuspects(ctx, progress)
}

// countSettled counts the differences at a checkpoint, which it returns.
func (r *Rebuild) countSettled(ctx context.Context, progress Progress) (*checkpoint.Manifest, error) {
	if err := r.noteStable(ctx); err != nil {
		return nil, err
	}
	last, release, err := r.awaitSettled(ctx, progress)
	if err != nil {
		return nil, err
	}
	defer release()

	r.Uncounted = r.whyUnverified(last)
	if r.Uncounted != "" {
		return last, nil
	}
	r.request.Late, r.verified = r.allowance(last), last
	return last, r.count(ctx, last, progress)
}

// awaitSettled is Job.lastForReplay, but first waits a while for a checkpoint at which the job holds
// back no result of the compared topics.
func (r *Rebuild) awaitSettled(
	ctx context.Context, progress Progress,
) (_ *checkpoint.Manifest, release func(), _ error) {
	for began, tries := time.Now(), 0; ; tries++ {
		last, release, err := r.job.lastForReplay(ctx)
		holds := func(topic string) bool { return r.whyLeftOut(topic) == "" && !isSettled(last, topic) }
		if err != nil || !slices.ContainsFunc(r.options.Also, holds) || time.Since(began) > settlePatience {
			return last, release, err
		}

		release()
		if tries == 0 {
			progress("waiting for a checkpoint at which the job has written all results")
		}
		if err := sleep.For(ctx, pollInterval); err != nil {
			return nil, nil, err
		}
	}
}

// noteStable sets r.stable.
func (r *Rebuild) noteStable(ctx context.Context) error {
	client, err := scan.Open(ctx, r.job.Settings.Kafka)
	if err != nil {
		return err
	}
	defer client.Close()

	r.stable = map[string][]scan.Span{}
	for _, topic := range r.Upserts {
		t, err := client.Describe(ctx, topic)
		if err != nil {
			return err
		}
		r.stable[topic] = t.Spans
	}
	for _, topic := range r.appendedTopics() {
		if t, err := client.Describe(ctx, topic); err == nil { // its comparison reports an error
			r.stable[topic] = t.Spans
		}
	}
	return nil
}

func isSettled(m *checkpoint.Manifest, topic string) bool {
	return m.Written.SettledFor(topic).Checkpoint == m.Checkpoint
}

// whyLeftOut returns why no row of a topic is compared, or "".
func (r *Rebuild) whyLeftOut(topic string) string {
	if r.Uncounted != "" {
		return r.Uncounted
	}
	if reason := r.whyUnrepeatable(topic); reason != "" {
		return reason
	}
	if operator := r.forbiddenCall(topic); operator != "" {
		return r.callReason(operator)
	}
	if r.isAppended(topic) {
		return r.whyUncompared(topic)
	}
	if d := r.decisionOf(topic); d.Treatment == checkpoint.Kept || d.Treatment == checkpoint.Lossy {
		cause := strings.TrimSuffix(d.Reason, ", and the query is unchanged") // which goes without saying here
		return "the rows cannot be computed again, because " + cause
	}
	if slices.Contains(r.Added, topic) {
		return "the job has not written the topic yet"
	}
	return ""
}

func (r *Rebuild) decisionOf(topic string) Decision {
	return r.Decisions[slices.IndexFunc(r.Decisions, func(d Decision) bool { return d.Topic == topic })]
}

// qualify adds the shortfalls and the doubts to the differences of a topic at the checkpoint last.
func (r *Rebuild) qualify(d *Difference, last *checkpoint.Manifest) {
	if decision := r.decisionOf(d.Topic); r.lacksRowsOfPeriod(decision) {
		rows := "some rows cannot be computed"
		if !decision.Horizon.IsZero() {
			rows = "the rows before " + decision.Horizon.Format(time.RFC3339) + " cannot be computed"
		}
		d.Shortfalls = append(d.Shortfalls, decision.Reason+", so "+rows)
	}
	d.Shortfalls = append(d.Shortfalls, r.shortfallsOfSavepoint(d.Topic)...)
	unused := r.unusedWithout(r.otherTopics(d.Topic))
	r.qualifyReloads(d, unused)
	for _, source := range r.StoredTables {
		if !unused[source] {
			d.Shortfalls = append(d.Shortfalls, fmt.Sprintf("the rows of %s come from the job's own state, "+
				"because Kafka may no longer have them all", source))
		}
	}

	d.LateBy = r.lateBy(d.Topic)
	if !isSettled(last, d.Topic) {
		addDoubt(d, "the job has held results back at each checkpoint, so they may be on their way", lateFaults(d)...)
	}
	r.doubtInput(d, unused)
	r.doubtTiming(d, last)
}
