package upgrade

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/topology"
)

// weir rebuild normally replays the history in its own process, beside the running job; see
// head_start.go. That is not always possible, because this host may lack a secret, a file or a
// service that the pipeline needs. This file finds such obstacles. The job then replays the history
// itself, and writes no results meanwhile.

// whyInJob returns the reason why the job must replay the history itself, or "" if this process
// can.
func (r *Rebuild) whyInJob(plan *repair.Rebuild, last *checkpoint.Manifest) string {
	calls := r.replayedCalls()
	switch {
	case last.Lost != nil:
		return "it has no state with which it could run"
	case r.options.InJob:
		return "--in-job is set"
	case last.Repair.In(checkpoint.Replaying):
		return "the job is replaying already"
	case plan.Rebuilding.Appends:
		return "only the job can write the history to a new append topic"
	case len(calls) > 0:
		return "operator " + calls[0] + " calls a service, whose URL may lead elsewhere from the job's hosts"
	}
	return r.obstacle(last)
}

// obstacle returns why this process cannot run the pipeline, or "".
func (r *Rebuild) obstacle(last *checkpoint.Manifest) string {
	g := r.job.Settings.Graph
	if topology.LacksSecrets(g) {
		return "an expression needs a secret, and its value on the job's hosts may differ from that here"
	}
	// For a source with the option fill, the job itself writes the rows of the topic once before it
	// reads them. If the checkpoint has no position in that topic, the job may not have done so
	// yet.
	for topic := range g.Fills() {
		if !slices.ContainsFunc(last.Positions, func(p record.Position) bool { return p.Topic == topic }) {
			return "only the job can fill topic " + topic
		}
	}
	for _, f := range g.Files() {
		if _, err := os.Stat(f.Path); err != nil {
			return "this command cannot read the file of source " + f.Name
		}
	}
	return ""
}

// probeTimeout bounds the check of one service.
const probeTimeout = 5 * time.Second

// runnable returns the settings of a replay in this process. It sends a probe to each service that
// the pipeline calls, so it must not run before the user has consented to such calls.
func (r *Rebuild) runnable(ctx context.Context) (s settings.Settings, err error) {
	s = r.job.Settings
	if r.options.Compile != nil {
		if s.Graph, err = r.options.Compile(ctx); err != nil {
			return s, fmt.Errorf("this command cannot prepare the pipeline: %w", err)
		}
	}
	if own, err := revision.Of(&s); err != nil || own != r.Revision {
		return s, errors.New("the pipeline or its schemas have changed since this command began")
	}

	for _, service := range s.Graph.Services() {
		if !service.Call || (r.options.Verify || service.API) && r.leavesOut(service.Name) {
			continue
		}
		probing, cancel := context.WithTimeout(ctx, probeTimeout)
		err := service.Probe(probing)
		cancel()
		if err != nil {
			return s, fmt.Errorf("this command cannot reach the service of operator %s: %w", service.Name, err)
		}
	}
	return s, nil
}
