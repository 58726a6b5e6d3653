package task

import (
	"slices"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// edge is this subtask's end of an edge of the plan, seen from the sending chain.
type edge struct {
	to    *chain
	local *exchange.Channel
	// input is the index of the local channel among the inputs of to.
	input   int
	targets []topology.Target
	route   []int32
	// out has a channel for each subtask, and filling the batch that is being made for it; both are nil for this one.
	out     []*exchange.Channel
	filling []*record.Batch
}

func (s *Subtask) buildEdge(e int) {
	pe := s.opts.Plan.Edges[e]
	me, to := s.opts.Index, s.chains[pe.To]
	d := edge{
		to: to, local: s.opts.Mesh.Channel(e, me, me), targets: pe.Out, route: pe.Route,
		out: make([]*exchange.Channel, s.opts.Plan.Subtasks), filling: make([]*record.Batch, s.opts.Plan.Subtasks),
	}
	for other := range s.opts.Plan.Subtasks {
		if ch := s.opts.Mesh.Channel(e, other, me); ch != nil {
			if other == me {
				d.input = len(to.inputs)
			}
			to.inputs = append(to.inputs, input{channel: ch, edge: e, from: other, targets: pe.Out})
		}
		if ch := s.opts.Mesh.Channel(e, me, other); ch != nil {
			s.chains[pe.From].out = append(s.chains[pe.From].out, ch)
			if other != me {
				d.out[other] = ch
			}
			if ch.Leaves() {
				s.leaving = append(s.leaving, leaving{ch, e, other})
			}
		}
	}
	s.edges[e] = d
}

// wouldQueue says that this is the only subtask, and that a chain behind its sources has no room. Records wait better where they were fetched: in a channel
// they are copies, and in the way of the next barrier.
func (s *Subtask) wouldQueue() bool {
	p := s.opts.Plan
	return p.Subtasks == 1 && slices.ContainsFunc(p.Edges, func(e topology.Edge) bool { return e.From == 0 && !s.room(s.chains[e.To]) })
}

// route sends the records of b to the subtasks that own their key groups; its own share runs on at once.
func (s *Subtask) route(e int, b *record.Batch) error {
	if len(b.Records) == 0 {
		return nil
	}
	d := &s.edges[e]
	if d.route != nil {
		s.split(d, b)
	}
	if len(b.Records) == 0 {
		return nil
	}
	if d.local.Empty() && len(d.to.ahead) == 0 && !d.to.aligner.Held(d.input) && s.ready(d.to) {
		return s.deliver(d.to.index, d.targets, b)
	}
	waiting := s.opts.Mesh.Take()
	waiting.KeepAll(b.Records)
	d.local.Send(exchange.Message{Batch: waiting})
	return nil
}

// split leaves the records of this subtask in b and sends the others away.
func (s *Subtask) split(d *edge, b *record.Batch) {
	kept, groups, me := 0, s.opts.Plan.Groups, int32(s.opts.Index)
	for i := range b.Records {
		r := &b.Records[i]
		to := d.route[topology.EnsureGroup(r, groups)]
		if to != me {
			s.fill(d, to, r)
			continue
		}
		if kept != i {
			b.Records[kept] = *r
		}
		kept++
	}
	if kept == len(b.Records) {
		return
	}
	clear(b.Records[kept:]) // who uses the batch next clears no more than it holds
	b.Records = b.Records[:kept]
	for to, f := range d.filling {
		if f != nil {
			d.filling[to] = nil
			d.out[to].Send(exchange.Message{Batch: f})
		}
	}
}

func (s *Subtask) fill(d *edge, to int32, r *record.Record) {
	if d.filling[to] == nil {
		d.filling[to] = s.opts.Mesh.Take()
	}
	d.filling[to].Keep(r)
}
