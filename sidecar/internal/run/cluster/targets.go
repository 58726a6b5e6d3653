package cluster

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/monitor/probe"
	"github.com/weirstream/weir/topology"
)

// An instance may be cut off from a broker or a destination that the other instances can reach.
// This file lists those targets, and probes them when the job makes no progress.

// brokerRefresh is the time between two metadata requests while a broker is unreachable.
const brokerRefresh = 3 * time.Second

// probeOnDemand probes the brokers and destinations while the job is stalled, or while some
// instance cannot reach one of them; see Progress.NeedsProbes. It runs until ctx ends. A
// cluster.service_timeout of 0 turns the probes off.
func (c *Node) probeOnDemand(ctx context.Context) {
	if c.settings.ServiceTimeout == 0 {
		return
	}

	var refreshing sync.WaitGroup
	defer refreshing.Wait()
	refreshing.Go(func() { c.refreshBrokers(ctx) })

	destinations := destinationTargets(c.opts.Settings.Graph)
	wanted := func(t probe.Target) bool { return c.progress.NeedsProbes(t.Kind, t.Name) }
	for sleep.ForTick(ctx, statusInterval) == nil {
		c.probes.Demand(ctx, append(c.brokerTargets(), destinations...), wanted)
	}
}

// refreshBrokers finds out whether an unreachable broker has moved or left. An instance without
// subtasks makes no other request that would show it.
func (c *Node) refreshBrokers(ctx context.Context) {
	for sleep.ForTick(ctx, brokerRefresh) == nil {
		if !c.ownProbes().Brokers().Sound() {
			_ = c.opts.Kafka.RefreshBrokers(ctx) // the probes report the outage
		}
	}
}

func (c *Node) brokerTargets() (targets []probe.Target) {
	for _, b := range c.opts.Kafka.KnownBrokers() {
		targets = append(targets, probe.Target{Kind: control.TargetBroker, Name: b.Name, Probe: b.Probe, Unused: !b.InUse})
	}
	slices.SortFunc(targets, func(a, b probe.Target) int { return strings.Compare(a.Name, b.Name) })
	return targets
}

func destinationTargets(g *topology.Graph) (targets []probe.Target) {
	for _, sink := range g.ReadingBack() {
		if to := topology.DestinationOf(sink); to.Probe != nil {
			name := to.Label + " of sink " + sink.Name
			targets = append(targets, probe.Target{Kind: control.TargetDestination, Name: name, Probe: to.Probe})
		}
	}
	return targets
}
