package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/topology"
)

// This file finds the risks of a rebuild, and checks that the user has accepted them. A consent is
// a value of --accept: a kind of risk, or KIND:TOPIC for the risk of one output.

// Risk is a way in which a rebuild may do harm.
type Risk = repair.Risk

// RiskKinds returns the values of Risk.Kind.
func RiskKinds() []string {
	return []string{
		repair.LostHistory, repair.UnknownHistory, repair.EarlierStart, repair.Timing, repair.Calls, repair.Deliveries,
		repair.OtherWriters, repair.Unfinished, repair.SharedTable, repair.Late, repair.Redriven, repair.LaterRepair,
		repair.LostState, repair.ParkedDeletes, repair.Statements,
	}
}

// consentError means that the user has not accepted some kinds of risk.
type consentError struct {
	RefusedError
	kinds []string
}

// Option returns the command-line flag that accepts the missing kinds of risk.
func (e *consentError) Option() string { return "--accept=" + strings.Join(e.kinds, ",") }

// Consents returns what a user can accept in a rebuild with g.
func Consents(g *topology.Graph) []string {
	list := RiskKinds()
	for _, topic := range g.Outputs(nil) {
		list = append(list, Risk{Kind: repair.LostHistory, Topic: topic}.Consent())
	}
	return list
}

// CheckConsent fails unless all risks are accepted, and the rebuild can have an effect.
func (r *Rebuild) CheckConsent() error {
	if r.options.Verify {
		return errOnlyVerifies
	}
	if err := cmp.Or(r.checkRecreated(), r.checkCountsLate(), r.checkEffect()); err != nil {
		return err
	}

	missing := r.unaccepted()
	if len(missing) == 0 {
		return nil
	}

	reason := "nothing is changed, because the rebuild has risks that need consent"
	switch cannotPause := slices.Contains(missing, repair.Unfinished); {
	case r.LostState: // the job cannot run
	// A job that does not run cannot pause, and that alone may have caused the risks.
	case !r.JobRuns() && (cannotPause || r.replaysForLackOfPause()):
		reason += "; the job does not answer, or has no coordinator, which may be the only cause: " +
			"check --address, and run the same command again when the job runs with its current pipeline"
	case cannotPause:
		reason += "; the job cannot pause during another repair, so run the same command again when that has ended"
	}
	return &consentError{RefusedError{reason}, missing}
}

// replaysForLackOfPause reports whether the rebuild would keep further queries if the job could pause.
func (r *Rebuild) replaysForLackOfPause() bool {
	return slices.ContainsFunc(r.Decisions, func(d Decision) bool { return d.NotKept == repair.CannotPause })
}

// unaccepted returns the values of --accept that the rebuild still needs. Those for the whole job
// come first, each once. Those for single topics follow.
func (r *Rebuild) unaccepted() []string {
	var kinds, outputs []string
	for _, risk := range r.Risks {
		switch {
		case risk.AcceptedBy(r.request), slices.Contains(kinds, risk.Kind):
		case risk.Topic != "":
			outputs = append(outputs, risk.Consent())
		default:
			kinds = append(kinds, risk.Kind)
		}
	}
	return append(kinds, outputs...)
}

// losesData reports whether a value of --accept gives up results that the job has, or would write.
func losesData(consent string) bool {
	kind, _, _ := strings.Cut(consent, ":")
	return kind == repair.LostHistory || kind == repair.Unfinished || kind == repair.LaterRepair
}

// offerLoss turns a *repair.KeepError into a *consentError, if consent can overcome it.
func offerLoss(err error) error {
	refusal, found := errors.AsType[*repair.KeepError](err)
	if !found || refusal.Consent == "" {
		return err
	}
	return &consentError{RefusedError{refusal.Reason}, []string{refusal.Consent}}
}

func (r *Rebuild) addRisk(kind, format string, args ...any) {
	r.Risks = append(r.Risks, Risk{Kind: kind, Text: fmt.Sprintf(format, args...)})
}

// inputRisks returns the risks that come from the input and from the pause. The job checks these
// again when it begins the rebuild.
func (r *Rebuild) inputRisks(plan *repair.Rebuild) []Risk {
	// The last checkpoint may hold results for an append topic that are due but not yet written
	// (plan.Unfinished). They are not at risk if the job will pause to write them, or if the
	// pipeline stays the same.
	if !plan.Unfinished || r.mustPause || plan.Rebuilding.Unchanged {
		return plan.Risks
	}
	const text = "the job cannot pause to write the results that were due at its last checkpoint, " +
		"so an append topic may never get them"
	return append(plan.Risks, Risk{Kind: repair.Unfinished, Text: text})
}

// findRisks lists what the user must accept before the rebuild: the risks of its input, results
// that depend on timing, and calls or deliveries that the replay repeats.
func (r *Rebuild) findRisks(plan *repair.Rebuild) {
	exceptions := r.options.Exceptions
	if r.options.ExceptionsWithout != nil {
		exceptions = r.options.ExceptionsWithout(plan.Kept)
	}

	r.Risks = r.inputRisks(plan)
	for _, e := range exceptions {
		r.addRisk(repair.Timing, "%s: %s", e.Path, e.Text)
	}

	g := r.job.Settings.Graph
	for _, topic := range r.Upserts {
		r.Risks = append(r.Risks, lastRecordRisks(g, topic)...)
	}
	for _, name := range r.replayedCalls() {
		r.addRisk(repair.Calls, "operator %s calls its service again for all replayed input, also in a dry run", name)
	}
	for _, sink := range g.ReadingBack() {
		// These sinks deliver what their topic gets. The replay writes nothing to a kept topic or
		// to an existing append topic.
		isCode := sink.Delivers() || sink.DestinationKey == "destination"
		if isCode && !slices.Contains(r.Appends, sink.Topic) && !slices.Contains(plan.Kept, sink.Topic) {
			r.addRisk(repair.Deliveries, "sink %s delivers the rebuilt results to its destination", sink.Name)
		}
	}
	r.Risks = append(r.Risks, statementRisks(g, slices.Concat(r.Appends, plan.Kept))...)
}

// statementRisks returns a risk for each sink that runs the user's SQL, unless its topic is among those
// to which the replay writes nothing. A new topic counts too, because another one may have had its results.
func statementRisks(g *topology.Graph, unwritten []string) (risks []Risk) {
	for _, sink := range g.ReadingBack() {
		table := topology.DestinationOf(sink).Table
		if table.RunsStatement() && !slices.Contains(unwritten, sink.Topic) {
			risks = append(risks, Risk{Kind: repair.Statements, Text: fmt.Sprintf("the statement or DO UPDATE for table %s "+
				"runs for each replayed result of topic %s, which can add an amount twice", table.Table, sink.Topic)})
		}
	}
	return risks
}

// lastRecordRisks returns a risk if a sink writes a stream to the upsert topic, and no step before
// it holds results in state. The row of a key is then whichever record arrives last, and a replay
// may read the input partitions in another order.
func lastRecordRisks(g *topology.Graph, topic string) []Risk {
	if use := topology.UseOf(g, topic); !use.Upserts || !use.TakesStream || use.Waits {
		return nil
	}
	return []Risk{{Kind: repair.Timing, Text: "topic " + topic + " keeps the last record of each key, " +
		"which can differ in a replay if the key occurs in several input partitions"}}
}

// findRisksInTopics adds the risks that only the records show.
func (r *Rebuild) findRisksInTopics(ctx context.Context, plan *repair.Rebuild, last *checkpoint.Manifest) error {
	client, err := scan.Open(ctx, r.job.Settings.Kafka)
	if err != nil {
		return err
	}
	defer client.Close()

	if err := r.findUnreadCopies(ctx, client, last.Positions); err != nil {
		return err
	}
	return r.findOtherWriters(ctx, client, plan.Outputs, producersOf(last))
}

// findOtherWriters reads the upsert topics, and adds a risk for each one with records from a
// producer ID that is not the job's. It refuses the rebuild if the Kafka user may not read a topic.
func (r *Rebuild) findOtherWriters(
	ctx context.Context, client *scan.Client, outputs []checkpoint.Correction, own []int64,
) error {
	for _, c := range outputs {
		switch err := r.job.checkWriters(ctx, client, &c, own); {
		case errors.Is(err, errOtherWriter) && r.loss != nil && r.loss.left == nil:
			r.addRisk(repair.OtherWriters, "topic %s has records whose producer only the lost checkpoint could tell; if "+
				"another program writes the topic too, the rebuild deletes its rows", c.Topic)
		case errors.Is(err, errOtherWriter):
			r.shared = append(r.shared, c.Topic)
			r.addRisk(repair.OtherWriters, "topic %s has records of another producer, or of an earlier release; "+
				"the rebuild deletes each row that the pipeline does not compute", c.Topic)
		case scan.IsDenied(err):
			return removableError{&RefusedError{"the job cannot be rebuilt without the ACL Read on topic " + c.Topic}}
		case err != nil:
			return err
		}
	}
	return nil
}

var errOtherWriter = errors.New("the record is from another producer")

// producersOf returns the Kafka producer IDs that the job has used up to checkpoint m.
func producersOf(m *checkpoint.Manifest) []int64 {
	if m.Written == nil {
		return nil
	}
	return m.Written.Producers
}

// checkWriters returns errOtherWriter for a record that the job has not written. The argument own
// lists the producer IDs that the job is known to have used. A running job may add further ones, so
// an unknown ID is first looked up in the latest checkpoint.
func (j *Job) checkWriters(ctx context.Context, client *scan.Client, c *checkpoint.Correction, own []int64) error {
	t, err := client.Describe(ctx, c.Topic)
	if err != nil {
		return err
	}
	// The repair replaces only the records from c.From on.
	for p, from := range c.From[:min(len(c.From), len(t.Spans))] {
		t.Spans[p].From = max(t.Spans[p].From, from)
	}

	cursor := client.Cursor(t, t.Spans)
	cursor.Known = own
	return cursor.Each(ctx, func(r *scan.Record) error {
		if slices.Contains(cursor.Known, r.ProducerID) {
			return nil
		}
		last, err := j.lastCommitted(ctx)
		if err != nil {
			return err
		}
		cursor.Known = producersOf(last)
		if !slices.Contains(cursor.Known, r.ProducerID) {
			return errOtherWriter
		}
		return nil
	})
}
