package worker

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
	"github.com/weirstream/weir/task"
)

// With weir run --seek, an administrator can skip an input record on which the job fails. This file
// recognizes the skipped records, and suggests the flag in the error of such a record.

func (dep *Deployment) seeks() seek.History { return dep.deploy.Seeks }

// isSkipped reports whether an administrator has asked to skip r.
func (dep *Deployment) isSkipped(r *record.Record) bool {
	source := &dep.plan.Sources[r.Source]
	at := record.Position{Source: source.Name, Topic: source.Topic, TopicID: source.TopicID, Partition: r.Partition}
	return slices.Contains(dep.seeks().Skipped(at), r.Offset)
}

// offerSkip adds the option that skips the input record of err, if it has one.
func (dep *Deployment) offerSkip(err error) error {
	bad, ok := errors.AsType[*task.RecordError](err)
	if !ok || bad.Topic == "" || bad.Partition < 0 || bad.Offset < 0 || dep.env.Settings.Bounded {
		return err
	}

	r := seek.Request{Source: bad.Source, Kind: seek.Skip, Partition: bad.Partition, Offset: bad.Offset}
	if node := inputs.Node(dep.env.Settings.Graph, bad.Source); node != nil && node.TopicPattern != "" {
		r.Source = subscription.Name(bad.Source, bad.Topic)
	}
	return &seek.OfferError{
		Cause: err, Advice: "weir run --seek can skip this one record", Options: []string{dep.seeks().Option(r)},
	}
}

// warnOfWaitingSeeks names the requests that the coordinator does not have.
func (dep *Deployment) warnOfWaitingSeeks() {
	pending, _ := dep.seeks().Pending(dep.env.Settings.Restore.Seek) // only a coordinator refuses a request
	for _, r := range pending {
		dep.env.Settings.Logger.Warn("--seek waits until an instance with this flag coordinates the job; "+
			"give it to all instances", "seek", r.String())
	}
}
