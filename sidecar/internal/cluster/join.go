package cluster

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/peer"
	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/sidecar/internal/revision"
)

// Join opens the peer port and the Raft log.
func Join(o Options) (*Node, error) {
	s := o.Settings.Cluster
	c := &Node{opts: o, settings: s, coordinated: -1, removing: make(chan struct{}, 1), ended: make(chan error, 1)}
	pipeline, err := revision.Digest(o.Settings)
	if err != nil {
		return nil, err
	}
	port, err := peer.Listen(peer.Options{
		Listen: s.Listen, Advertise: s.Advertise, Job: o.Settings.Job, Instance: o.Settings.Instance, Build: o.Settings.Version,
		Pipeline: pipeline, TLS: s.TLS, Plaintext: s.Plaintext, Logger: o.Settings.Logger, Refused: c.refused.add,
	})
	if err != nil {
		return nil, fmt.Errorf("cluster.listen: %w", err)
	}
	node, err := raftcoord.Open(raftcoord.Options{
		Job: o.Settings.Job, Peer: port, Dir: s.Dir, Peers: s.Peers, DNS: s.DNS, Expect: s.Expect,
		Heartbeat: s.Heartbeat, Election: s.Election, Lease: s.Lease, Logger: o.Settings.Logger,
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("cluster.dir: %w", err), port.Close())
	}
	c.port, c.raft = port, node
	c.registry, c.links, c.follower = newRegistry(s.MemberTimeout, c.has, o.Settings.Logger), newLinks(port), newFollower(c)
	c.registry.pipeline = pipeline
	port.Handle(peer.KindControl, c.registry.serve)
	port.Handle(peer.KindExchange, c.links.offer)
	return c, nil
}
