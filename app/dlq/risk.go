package dlq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
)

// The risks that a user can accept.
const (
	// Duplicates means that the job may process a record for the second time.
	Duplicates = "duplicates"
	// Dropped means that an operator has seen the record, and may drop it as a repetition.
	Dropped = "dropped"
	// Overwrites means that an old row may replace a newer one.
	Overwrites = "overwrites"
	// Expired means that the state of the record's key may have expired, so that its result starts
	// again from nothing.
	Expired = "expired"
	// Late means that the record is probably behind the watermark.
	Late = "late"
	// Copies means that a dead letter is sent in place of an input record that is gone.
	Copies = "copies"
)

// Risks returns the names of all risks.
func Risks() []string { return []string{Duplicates, Dropped, Overwrites, Expired, Late, Copies} }

// Risk is a possible harm of redriving some dead letters.
type Risk struct {
	Name     string `json:"name"`
	Accepted bool   `json:"accepted"`
	// Cause is the ID of the cause of the dead letters, and Count is their number.
	Cause  string `json:"cause"`
	Count  int    `json:"count"`
	Reason string `json:"reason"`
}

// assess adds the risks of the pending dead letters to the report, counted by cause. r.pending must
// be sorted by origin, so that the siblings, which are the dead letters of one input record, are
// adjacent and can be judged together.
func (r *run) assess(ctx context.Context) {
	counts, byTopic, byFailures := map[Risk]int{}, map[string][]Risk{}, map[string]string{}
	for rest := r.pending; len(rest) > 0; {
		origin, n := rest[0].origin, 1
		for n < len(rest) && rest[n].origin == origin {
			n++
		}
		siblings := rest[:n]
		rest = rest[n:]
		// All these risks arise from writing a record to its own input topic again, so a record
		// that goes to another topic (Options.To) is not assessed.
		if r.target(origin) != origin.Topic {
			continue
		}
		if _, known := byTopic[origin.Topic]; !known {
			byTopic[origin.Topic] = r.risksOfTopic(ctx, origin.Topic)
		}
		risks := byTopic[origin.Topic]
		if reason := cmp.Or(r.processed(byFailures, siblings), r.replayed(origin)); reason != "" {
			risks = append(slices.Clip(risks), Risk{Name: Duplicates, Reason: reason})
		}
		for i := range siblings {
			for _, risk := range slices.Concat(risks, siblings[i].kind.risks()) {
				risk.Cause = siblings[i].kind.cause
				counts[risk]++
			}
		}
	}
	for risk, count := range counts {
		risk.Count, risk.Accepted = count, slices.Contains(r.Accept, risk.Name)
		r.report.Risks = append(r.report.Risks, risk)
	}
	slices.SortFunc(r.report.Risks, func(a, b Risk) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Cause, b.Cause), cmp.Compare(a.Reason, b.Reason))
	})
}

// risks returns the risks that depend only on where in the pipeline the record failed. k.dropper is
// a source or an operator before that step which has already seen the record, and drops
// repetitions.
func (k *kind) risks() []Risk {
	if k.dropper == "" {
		return nil
	}
	if k.dropperIsTable {
		return []Risk{{Name: Dropped,
			Reason: k.dropper + " has seen the record and stores rows; if one has the record's key, " +
				"the record is dropped or can replace a newer row, and otherwise it can count twice; " +
				"to correct the results, run weir rebuild instead"}}
	}
	return []Risk{{Name: Dropped,
		Reason: fmt.Sprintf("%s has seen the record and will drop it, yet it would count as redriven; "+
			"write it to another topic with --to, and add a source for that topic that bypasses %[1]s", k.dropper)}}
}

// processed returns why the input record of some dead letters may have had an effect in spite of
// its failures, or "" if it has had none. cache has earlier answers.
func (r *run) processed(cache map[string]string, siblings []pending) string {
	var failures []failure
	for i := range siblings {
		if f := siblings[i].kind.failure; !slices.Contains(failures, f) {
			failures = append(failures, f)
		}
	}
	topic := siblings[0].origin.Topic
	key := fmt.Sprintf("%s %#v", topic, failures)
	reason, known := cache[key]
	if !known {
		reason = r.flow.processed(topic, failures)
		cache[key] = reason
	}
	return reason
}

// replayed returns a reason for the risk Duplicates if a rebuild or a rollback may have read the
// record at origin again, or "". The record may have succeeded then. While a rebuild is requested,
// r.Replayed may not yet say how far it reads, so any record may be affected.
func (r *run) replayed(origin Position) string {
	covers := func(end record.Position) bool {
		sameTopic := end.Topic == origin.Topic && !end.TopicID.Replaces(origin.TopicID)
		return sameTopic && end.Partition == origin.Partition && origin.Offset < end.Offset
	}
	if !r.Rebuilding && !slices.ContainsFunc(r.Replayed, covers) {
		return ""
	}
	return "a rebuild or rollback may have counted the record since it failed"
}

// risksOfTopic returns the risks of writing any old record to an input topic.
func (r *run) risksOfTopic(ctx context.Context, topic string) (risks []Risk) {
	if reason := r.overwrites(ctx, topic); reason != "" {
		risks = append(risks, Risk{Name: Overwrites, Reason: reason})
	}
	if reason := r.restartsGroup(ctx, topic); reason != "" {
		risks = append(risks, Risk{Name: Expired, Reason: reason})
	}
	for i := range r.Graph.Sources {
		if s := &r.Graph.Sources[i]; s.Reads(topic) && s.OnLate != nil {
			reason := fmt.Sprintf("the record keeps its event time, so it will probably be late, "+
				"and source %s has on_late: %s", s.Name, s.OnLate.Policy)
			risks = append(risks, Risk{Name: Late, Reason: reason})
		}
	}
	return risks
}

// overwrites returns why an old record of an input topic may replace a newer one, or "". That can
// happen in a table of the pipeline, and in a compacted input or output topic.
func (r *run) overwrites(ctx context.Context, input string) (reason string) {
	const older = "so an old record can replace a newer one with the same key"
	if table := r.flow.table(input); table != "" {
		return table + " stores rows; if they have a primary key, an old record can replace a newer one with that key"
	}
	for _, topic := range append([]string{input}, r.flow.outputs(input)...) {
		policy := r.settings(ctx, topic)[cleanupPolicy]
		if strings.Contains(policy, "compact") {
			return "topic " + topic + " is compacted, " + older
		}
		// The brokers do not tell the policy, so the topic may be compacted, unless it does not
		// exist. The search goes on, because a topic that is known to be compacted is the better
		// reason.
		if policy == "" && reason == "" && !r.absent(ctx, topic) {
			reason = "topic " + topic + " may be compacted, " + older + "; " + kafka.WhyNoSettings(r.configs[topic].err)
		}
	}
	return reason
}

// absent reports whether a topic is known not to exist.
func (r *run) absent(ctx context.Context, topic string) bool {
	_, err := r.Client.Describe(ctx, topic)
	return errors.Is(err, scan.ErrNoTopic)
}
