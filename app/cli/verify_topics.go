package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/sidecar/upgrade"
)

// This file has the part of weir verify that builds on weir rebuild: the dry run that compares the
// upsert topics, and the plan of the rebuild that would repair them.

// These are values of --accept.
const acceptCalls, acceptOtherWriters = "calls", "other-writers"

// sortTopics puts the topics of the sinks into c.options.Also, and returns an output for each sink
// without a fixed topic.
func (c *verifyCommand) sortTopics() (outputs []verification.Output) {
	g := c.conf.Graph
	for _, topic := range g.Outputs(nil) {
		if g.SinkOf(topic) != nil { // any other has dead letters
			c.options.Also = append(c.options.Also, topic)
		}
	}
	for _, sink := range g.Sinks {
		if sink.Route != nil {
			o := verification.Output{Kind: verification.Destination, Name: sink.Name}
			o.Skip("the sink chooses its topics with topic_from")
			outputs = append(outputs, o)
		}
	}
	return outputs
}

// compareTopics returns an output for the topic of each sink.
func (c *verifyCommand) compareTopics(ctx context.Context) ([]verification.Output, error) {
	outputs := c.sortTopics()
	if len(c.options.Also) == 0 {
		return outputs, nil
	}

	c.options.Verify = true
	_ = c.findInstances() // without an address, the plan is that for a job that does not answer
	defer c.closeSchemas()
	r, err := c.planWithOptions(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.findDifferences(ctx, r); err != nil {
		return nil, err
	}

	c.differences = r.Differences
	if r.Savepoint != nil {
		c.options.From = r.Savepoint.Name
	}
	var upserts []verification.Output
	for i := range r.Differences {
		upserts = append(upserts, topicOutput(&r.Differences[i]))
	}
	return append(upserts, outputs...), nil
}

// topicOutput turns the corrections that a rebuild would write into the faults of the topic.
func topicOutput(d *upgrade.Difference) verification.Output {
	o := verification.Output{
		Kind: verification.Topic, Name: d.Topic, Missing: d.Added, Extra: d.Deleted, Different: d.Changed,
		Unchecked: d.Shortfalls, Compared: d.Compared, Notes: d.Notes,
	}
	for _, e := range d.Examples {
		fault := verification.Different
		if e.After == nil {
			fault = verification.Extra
		} else if e.Before == nil {
			fault = verification.Missing
		}
		example := verification.Example{Fault: fault, Key: e.Key, Actual: e.Before, Expected: e.After}
		o.Examples = append(o.Examples, example)
	}
	if d.Appended != nil {
		o = appendedOutput(d)
	}
	o.DoubtAll(d.Doubts)
	if d.Unproven != "" {
		o.Doubt(d.Unproven)
	}
	return o
}

// adviseRepair sets the command that repairs the differences in a report, if there is one.
func (c *verifyCommand) adviseRepair(ctx context.Context, report *verification.Report) {
	reloads, topics := reloadsFor(c.differences)
	hasExtra, tablesDiffer := len(reloads) > 0, false
	for _, o := range report.Outputs {
		if o.Kind == verification.Topic && (o.Repairable() || slices.Contains(c.lateTopics, o.Name)) {
			hasExtra = hasExtra || o.Extra > 0
			if !slices.Contains(topics, o.Name) {
				topics = append(topics, o.Name)
			}
		} else if o.Repairable() {
			tablesDiffer = true
		}
	}

	switch {
	case len(topics) > 0:
		topics, left := withTopicsOfTables(report, topics)
		flags := []string{"--also", strings.Join(topics, ",")}
		rebuild := upgrade.RebuildOptions{Also: topics, Reload: reloads, Since: c.options.Since, From: c.options.From}
		if rebuild.From != "" {
			flags = append(flags, "--from", rebuild.From)
		}
		consents, risks := c.consentsFor(ctx, rebuild, hasExtra)
		if len(reloads) > 0 {
			flags = append(flags, reloadFlag, strings.Join(reloads, ","))
			risks = append(risks, "deletes the rows of "+strings.Join(reloads, " and ")+" that the topic has not had "+
				"since its latest truncate or snapshot; do not run it after a snapshot with a filter")
		}
		report.RepairRisks = slices.Concat(risks, left)
		if c.lateBy > 0 {
			flags = append(flags, "--"+countLate, duration.Format(c.lateBy))
			report.RepairRisks = append(report.RepairRisks, "counts the late records that the job has read so far")
		}
		if len(consents) > 0 {
			flags = append(flags, "--accept="+strings.Join(consents, ","))
		}
		report.RepairCommand = c.commandFor("rebuild", flags...)
	case tablesDiffer && c.tablesOnly: // commandFor repeats the flag
		report.RepairCommand = c.commandFor("rebuild")
	case tablesDiffer:
		report.RepairCommand = c.commandFor("rebuild", tablesOnlyFlag)
	}
}

// withTopicsOfTables adds the topics of the differing tables, because a rebuild repairs only the
// tables of the topics that it computes. left describes the tables whose topics cannot be computed.
func withTopicsOfTables(report *verification.Report, topics []string) (all, left []string) {
	for _, table := range report.Outputs {
		// A note names the columns that were left out. A rebuild would give them other values in all rows.
		isRight := func(o verification.Output) bool {
			return o.Kind == verification.Topic && o.Name == table.Topic && o.Verdict == verification.Right &&
				len(o.Notes) == 0
		}
		switch {
		case table.Kind != verification.Table || !table.Repairable() || slices.Contains(topics, table.Topic):
		case slices.ContainsFunc(report.Outputs, isRight):
			topics = append(topics, table.Topic)
		default:
			left = append(left, "leaves "+table.Label()+" alone; weir rebuild "+tablesOnlyFlag+" repairs that")
		}
	}
	return topics, left
}

// consentsFor plans the rebuild with options o, and describes its risks. It returns consent to those
// that destroy nothing. The rebuild stops at the others, so that a person decides on them. hasExtra
// is true if the rebuild would delete rows.
//
// If the plan fails, the result is empty. The rebuild then reports that failure itself.
func (c *verifyCommand) consentsFor(
	ctx context.Context, o upgrade.RebuildOptions, hasExtra bool,
) (consents, risks []string) {
	defer c.closeSchemas()
	accepted := c.options.Accepted
	c.options = o
	r, err := c.planWithOptions(ctx)
	if err != nil {
		return nil, nil
	}

	harmless := slices.Concat(accepted, []string{"timing", "deliveries"})
	if !hasExtra {
		harmless = append(harmless, acceptOtherWriters)
	}
	for _, risk := range r.Risks {
		if !slices.Contains(harmless, risk.Kind) {
			risks = append(risks, "asks for consent to "+risk.Consent()+": "+risk.Text)
			continue
		}
		risks = append(risks, "accepts "+risk.Kind+": "+risk.Text)
		consents = append(consents, risk.Kind)
	}
	// Only a replay shows these two, so the plan does not list them.
	for _, kind := range accepted {
		if kind == "late" || kind == "redriven" {
			consents = append(consents, kind)
		}
	}
	slices.Sort(consents)
	return slices.Compact(consents), risks
}
