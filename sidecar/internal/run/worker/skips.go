package worker

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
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

// offerSkip adds to err the --seek flag that would skip the failing input record. It returns err
// unchanged if no single input record is to blame, as for a result of several records. It also does
// so in a trial run of a pipeline, whose checkpoints are thrown away, so that there is nothing to
// resume with that flag. Settings.Bounded marks such a trial, and not a bounded run.
func (dep *Deployment) offerSkip(err error) error {
	bad, ok := errors.AsType[*task.RecordError](err)
	if !ok || bad.Topic == "" || bad.Partition < 0 || bad.Offset < 0 || dep.env.Settings.Bounded {
		return err
	}

	r := seek.Request{Source: bad.Source, Kind: seek.Skip, Partition: bad.Partition, Offset: bad.Offset}
	// A source with a pattern reads several topics, so the flag must name the topic too.
	if node := inputs.Node(dep.env.Settings.Graph, bad.Source); node != nil && node.TopicPattern != "" {
		r.Source = subscription.Name(bad.Source, bad.Topic)
	}
	advice := "weir run --seek can skip this one record"
	if dep.readsJoinedRows(bad.Operator) {
		advice = "the failing row comes from a join, so the bad value may be in a record of another input, " +
			"and this record may be valid; look at it first, and skip it with weir run --seek only if it is the bad one"
	}
	return &seek.OfferError{Cause: err, Advice: advice, Options: []string{dep.seeks().Option(r)}}
}

// readsJoinedRows reports whether the named step runs a join, or belongs to an operator downstream of
// one. A joined row has the position of the record that changed it last, whichever side is at fault.
func (dep *Deployment) readsJoinedRows(step string) bool {
	i := slices.IndexFunc(dep.plan.Steps, func(s topology.Step) bool { return s.Name == step })
	if i < 0 || dep.plan.Steps[i].Owner.Kind != topology.OperatorOwner {
		return false
	}

	g := topology.GraphWith(dep.env.Settings.Graph, dep.plan.Features())
	upstream := map[string]bool{dep.plan.Steps[i].Owner.Name: true}
	for _, o := range slices.Backward(g.Operators) { // an operator comes after its inputs
		if !upstream[o.Name] {
			continue
		}
		if len(o.Inputs()) > len(o.From) { // only a join has a right side
			return true
		}
		for _, input := range o.From {
			upstream[stepname.Owner(input)] = true // the input may be a branch of a route
		}
	}
	return false
}

// warnOfWaitingSeeks logs each --seek flag of this instance that the job has not applied. Only the
// coordinator's own flags take effect.
func (dep *Deployment) warnOfWaitingSeeks() {
	// Ignore the error for an invalid flag. This instance reports it if it becomes the coordinator.
	pending, _ := dep.seeks().Pending(dep.env.Settings.Restore.Seek)
	for _, r := range pending {
		dep.env.Settings.Logger.Warn("--seek waits until an instance with this flag coordinates the job; "+
			"give it to all instances", "seek", r.String())
	}
}
