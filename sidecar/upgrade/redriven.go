package upgrade

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/contracts/redrive"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
)

// A redrive appends a copy of a dead letter to the input topic. A replay with a corrected pipeline
// may accept the original record, so the replay leaves the copy out. But if the job has not read
// that copy yet, the copy lies beyond the end of the replay. The job then reads it afterwards, and
// counts the record twice. This file looks for such copies.

var errRedriven = errors.New("the record is a redriven copy")

// findUnreadCopies adds a risk for each input topic that has a redriven record after the job's
// positions.
func (r *Rebuild) findUnreadCopies(ctx context.Context, client *scan.Client, positions []record.Position) error {
	_, err := client.Describe(ctx, redrive.ProgressTopic(r.Job))
	if errors.Is(err, scan.ErrNoTopic) { // nothing was redriven
		return nil
	}

	var topics []string
	for _, p := range positions {
		topics = append(topics, p.Topic)
	}
	slices.Sort(topics)
	for _, topic := range slices.Compact(topics) {
		switch err := checkUnread(ctx, client, topic, positions); {
		case errors.Is(err, errRedriven):
			r.Risks = append(r.Risks, Risk{Kind: repair.Redriven, Input: topic, Text: "topic " + topic + " has redriven " +
				"records that the job has not read, and that may count twice; let the job catch up first"})
		case err != nil && !errors.Is(err, scan.ErrNoTopic):
			return err
		}
	}
	return nil
}

// checkUnread returns errRedriven if a topic has a copy after one of the positions.
func checkUnread(ctx context.Context, client *scan.Client, topic string, positions []record.Position) error {
	t, err := client.Describe(ctx, topic)
	if err != nil {
		return err
	}
	for i := range t.Spans {
		span := &t.Spans[i]
		unread := span.To
		for _, p := range positions {
			if p.Topic == topic && int(p.Partition) == i {
				unread = min(unread, p.Offset)
			}
		}
		span.From = max(span.From, unread)
	}

	return client.Each(ctx, t, t.Spans, func(r *scan.Record) error {
		if slices.ContainsFunc(r.Headers, func(h scan.Header) bool { return h.Key == redrive.Header }) {
			return errRedriven
		}
		return nil
	})
}
