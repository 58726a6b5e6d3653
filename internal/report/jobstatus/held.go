package jobstatus

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
)

// The reasons for which records within the job hold a watermark back.
const (
	// WaitRetry means that events wait for a retry, in the operator or before it.
	WaitRetry WaitReason = "retry"
	// WaitService means that records wait for a service or a database that is unavailable.
	WaitService WaitReason = "service"
)

// heldWithin explains why the watermark of o is behind ofSources, the watermark of its sources. It
// looks in o and upstream of it for records that wait for a retry or for an unavailable service. It
// returns nil if it finds none, or if the watermark is not behind.
func heldWithin(s *Status, o *Operator, ofSources Watermark) *Wait {
	if o.Watermark.compare(ofSources) >= 0 {
		return nil
	}

	upstream := upstreamOf(s, stepname.Owner(o.Operator))
	for _, holder := range s.Operators {
		r := holder.Retries
		// The holder has events that wait, its own watermark is behind the sources too, and it is o
		// or feeds o.
		if r != nil && r.Keys > 0 && holder.Watermark.compare(ofSources) < 0 && slices.Contains(upstream, holder.Operator) {
			return &Wait{Reason: WaitRetry, Partition: -1, Text: fmt.Sprintf(
				"Events that wait for a retry in %s hold the watermark back for all keys (events: %d, keys: %d). "+
					"weir state shows the keys and the reasons. Fix the cause, or shorten retry.after.",
				s.StepName(holder.Operator), r.Events, r.Keys)}
		}
	}

	// An outage on an instance without subtasks does not count, because no records wait there.
	blocks := func(outage Outage) bool { return !hasNoSubtasks(s, outage.Instance) }
	for _, service := range s.Services {
		if slices.ContainsFunc(service.Outages, blocks) && slices.Contains(upstream, service.Operator) {
			return &Wait{Reason: WaitService, Partition: -1, Text: fmt.Sprintf(
				"Records that wait for the service of %s hold the watermark back. It moves on once a retry succeeds.",
				s.StepName(service.Operator))}
		}
	}
	return nil
}

// upstreamOf returns the ID of a node, and those of all nodes whose records reach it.
func upstreamOf(s *Status, id string) []string {
	ids := []string{id}
	for i := 0; i < len(ids) && s.Graph != nil; i++ {
		for _, e := range s.Graph.Edges {
			if e.To == ids[i] && e.Kind == RecordEdge && !slices.Contains(ids, e.From) {
				ids = append(ids, e.From)
			}
		}
	}
	return ids
}
