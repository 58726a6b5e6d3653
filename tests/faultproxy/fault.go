package faultproxy

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Kind is what happens to a request.
type Kind string

// The kinds of fault.
const (
	// LoseRequest resets the connection before the broker has seen anything of the request.
	LoseRequest Kind = "request lost"
	// HalfRequest gives the broker half of the request, then resets both sides.
	HalfRequest Kind = "half a request"
	// LoseAnswer lets the broker execute the request, and resets the client's connection instead of
	// forwarding the response.
	LoseAnswer Kind = "answer lost"
	// HalfAnswer does the same after half of the response.
	HalfAnswer Kind = "half an answer"
	// Late resets the client's side at once, and gives the request to the broker after Fault.Delay,
	// by which time the client may have retried elsewhere.
	Late Kind = "request late"
	// Slow holds the request, and all later ones on its connection, for Fault.Delay.
	Slow Kind = "request slow"
)

// Fault describes a fault to inject into requests.
type Fault struct {
	Kind Kind
	// Requests are the API keys that the fault applies to. An empty list means all.
	Requests []kmsg.Key
	// After lets that many matching requests pass first.
	After int
	// Count is the number of hits after which the fault ends. 0 means never.
	Count int
	// Delay is for Late and Slow.
	Delay time.Duration
}

// Armed is an active fault.
type Armed struct {
	fault Fault
	proxy *Proxy
	// seen counts the matching requests, and hits those that the fault has affected. The proxy's
	// lock guards both. hit is the channel that Done returns.
	seen int
	hits int
	hit  chan struct{}
}

// Hits is how often the fault has happened.
func (a *Armed) Hits() int {
	a.proxy.mu.Lock()
	defer a.proxy.mu.Unlock()
	return a.hits
}

// Done is closed once the fault has happened Count times; never for a Count of 0.
func (a *Armed) Done() <-chan struct{} { return a.hit }

// Disarm ends the fault.
func (a *Armed) Disarm() {
	a.proxy.mu.Lock()
	defer a.proxy.mu.Unlock()
	a.proxy.mu.armed = slices.DeleteFunc(a.proxy.mu.armed, func(b *Armed) bool { return a == b })
}

// Inject activates a fault. If several match a request, the oldest applies.
func (p *Proxy) Inject(f Fault) *Armed {
	a := &Armed{fault: f, proxy: p, hit: make(chan struct{})}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.armed = append(p.mu.armed, a)
	return a
}

// match returns the fault that happens to a request with this API key, or the zero Fault. It counts
// the hit, and disarms a fault that has reached its Count.
func (p *Proxy) match(request kmsg.Key) Fault {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, a := range p.mu.armed {
		if len(a.fault.Requests) > 0 && !slices.Contains(a.fault.Requests, request) {
			continue
		}
		a.seen++
		if a.seen <= a.fault.After {
			continue
		}
		a.hits++
		p.mu.hits[a.fault.Kind]++
		if a.hits == a.fault.Count {
			close(a.hit)
			p.mu.armed = slices.Delete(p.mu.armed, i, i+1)
		}
		return a.fault
	}
	return Fault{}
}
