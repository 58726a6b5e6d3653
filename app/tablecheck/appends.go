package tablecheck

import (
	"context"
	"strings"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// This file has the destinations that append, which are only compared.

// Sinks returns the sinks whose destinations Compare takes with these options.
func (o Options) Sinks(g *topology.Graph) []*topology.SinkNode {
	if o.Open == nil {
		return Sinks(g)
	}
	return g.ReadingBack()
}

// compareOther compares a destination that is no table of a database.
func compareOther(ctx context.Context, client *scan.Client, sink *topology.SinkNode, o Options) verification.Output {
	empty := verification.Output{Kind: verification.Destination, Name: sink.Name, Topic: sink.Topic}
	result := empty
	switch target := topology.DestinationOf(sink); {
	case target.API:
		result.Skip("its API is left alone, because Weir cannot read back what it has sent there")
		return result
	case target.Files == nil && target.Key != "iceberg":
		result.Skip("Weir cannot read back what it has delivered to a service or a program")
		return result
	}

	o.Progress("comparing " + result.Label() + " with topic " + sink.Topic)
	log, err := openLog(ctx, client, sink)
	if err == nil {
		to := o.Open(sink)
		defer to.Close()
		err = log.compare(ctx, to.(sqltable.Comparer), o, &result)
	}
	if err != nil {
		empty.Skip("%v", err)
		return empty
	}
	return result
}

// compare compares a destination with l.
func (l *topicLog) compare(ctx context.Context, to sqltable.Comparer, o Options, result *verification.Output) error {
	const policy = "cleanup.policy"
	settings, _ := l.client.Cluster.TopicSettings(ctx, []string{l.topic.Name}, policy) // they only explain differences
	options := sqltable.CompareOptions{
		Topic: record.Position{Topic: l.topic.Name, TopicID: l.topic.ID},
		Dir:   o.Dir, Patience: o.Patience, Repair: o.Repair, Progress: o.Progress, IgnoresForeign: o.IgnoresForeign,
		IsCompacted: strings.Contains(settings[l.topic.Name][policy], "compact"),
	}
	if !o.Since.IsZero() {
		recent, err := l.client.Since(ctx, l.topic, o.Since)
		if err != nil {
			return err
		}
		for _, span := range recent {
			options.Since = append(options.Since, span.From)
		}
	}
	return to.Compare(ctx, l, options, result)
}
