package raftcoord

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/internal/remote/peer"
)

// A server that stops gracefully tells the others. Their failures to reach it are then expected,
// and they log no warning about them. Such an announcement has no effect on Raft's elections or
// membership.

const (
	// plannedAbsence is how long an announcement excuses a server, which means that failures to
	// reach it cause no warning. A rolling restart normally brings the server back within that
	// time.
	plannedAbsence = 5 * time.Minute
	// lateReports is how long a server stays excused after its new process has connected. Raft logs
	// a failure some time after it has happened, and does not say which process it has failed to
	// reach.
	lateReports = time.Second
	// maxAnnounceTime bounds the delay that an unreachable peer adds to a stop.
	maxAnnounceTime = time.Second
)

// plannedStops holds the announcements that a server has received. The zero value is ready, and any
// goroutine may use it.
type plannedStops struct {
	mu       sync.Mutex
	byServer map[raft.ServerID]plannedStop
}

type plannedStop struct {
	// from is the hello of the process that stops.
	from  peer.Hello
	until time.Time
}

func (s plannedStop) expired() bool { return !time.Now().Before(s.until) }

// note records an announcement.
func (p *plannedStops) note(id raft.ServerID, from peer.Hello) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.byServer, func(_ raft.ServerID, s plannedStop) bool { return s.expired() })
	if p.byServer == nil {
		p.byServer = map[raft.ServerID]plannedStop{}
	}
	if len(p.byServer) < maxMembers {
		p.byServer[id] = plannedStop{from, time.Now().Add(plannedAbsence)}
	}
}

// meet takes the hello of any connection. If it comes from a new process with the instance ID or
// the address of a stopped one, that process has replaced the stopped one. The excuse then ends
// after lateReports, so that a crash of the new process is reported. meet returns the ID of the
// replaced process, or "".
func (p *plannedStops) meet(hello peer.Hello) (replaced string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, s := range p.byServer {
		if s.from.Process != hello.Process && (s.from.Instance == hello.Instance || s.from.Address == hello.Address) {
			if end := time.Now().Add(lateReports); end.Before(s.until) {
				p.byServer[id] = plannedStop{s.from, end}
			}
			replaced = s.from.Process
		}
	}
	return replaced
}

// meet passes hello to s.stops. If hello shows that a stopped process was replaced, Raft's pool may
// still hold connections to the old process. meet marks those as obsolete, so that a write to them
// fails with net.ErrClosed, which causes no warning.
func (s *stream) meet(hello peer.Hello) {
	s.machines.hear(hello)
	replaced := s.stops.meet(hello)
	if replaced == "" {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.mu.dialled {
		if c.process == replaced {
			c.obsolete.Store(true)
		}
	}
}

// has reports whether a valid announcement comes from a process that matches.
func (p *plannedStops) has(matches func(peer.Hello) bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.byServer {
		if !s.expired() && matches(s.from) {
			return true
		}
	}
	return false
}

func (p *plannedStops) hasInstance(instance string) bool {
	return p.has(func(h peer.Hello) bool { return h.Instance == instance })
}

func (p *plannedStops) hasAddress(hostPort string) bool {
	return p.has(func(h peer.Hello) bool { return h.Address == hostPort })
}

// StoppedGracefully reports whether an instance has announced its stop within the last five minutes,
// and has not been back for more than a second.
func (n *Node) StoppedGracefully(instance string) bool { return n.stops.hasInstance(instance) }

// announceStop tells the other servers that this one stops, and meanwhile calls leave, the caller's
// last step in the cluster. If a failure has ended ctx, the stop is not graceful, so it only calls
// leave.
func (n *Node) announceStop(ctx context.Context, leave func()) {
	if n.opts.IsGraceful != nil && !n.opts.IsGraceful(context.Cause(ctx)) {
		leave()
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(n.opts.pace(), maxAnnounceTime))
	defer cancel()
	var telling sync.WaitGroup
	defer telling.Wait()

	q := n.question()
	q.Stopping = true
	for _, s := range n.otherServers() {
		if n.contact.lostFor(s.ID) == 0 {
			address := n.addressOf(s)
			telling.Go(func() { _, _ = n.ask(ctx, address, q) }) // a server that is not told only logs warnings
		}
	}
	leave()
}
