// Package provider gives kfake the logins and limits of a managed Kafka service.
//
// A Gate answers the SASL requests itself, and accepts any credentials. The test's own clients do
// not log in, so no refusal or limit applies to them.
package provider

import (
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// The messages of the refusals that a Gate makes by itself.
const (
	TooManyConnects  = "[0]: Too many connects"
	ChangedPrincipal = "Cannot change principals during re-authentication"
)

// Rules are the present behavior of a Gate. The zero value accepts everything.
type Rules struct {
	// Session is the lifetime of a login. A request after that time closes its connection. 0 means
	// no limit.
	Session time.Duration
	// Principal is the identity that each login gets. After a change of it, a connection that
	// re-authenticates is refused with ChangedPrincipal.
	Principal int
	// Refusal, unless it is empty, is the message with which each login is refused.
	Refusal string
	// LoginGap is the least time between the logins of two new connections, as on Amazon MSK.
	LoginGap time.Duration
	// ProduceBytes is the size above which a produce request closes its connection, as on Event Hubs.
	ProduceBytes int
}

// Gate stands between kfake and its clients. Any goroutine may use it.
type Gate struct {
	mu    sync.Mutex
	rules Rules
	// refusals has the times of the refused logins, by their message.
	refusals map[string][]time.Time
	// largestProduce is in bytes. lastLogin is when a new connection has last logged in, and
	// loggedIn has the connections that Refuse closes.
	largestProduce int
	lastLogin      time.Time
	loggedIn       []net.Conn
}

// Start returns kfake behind a Gate, in virtual time.
func Start(t testing.TB, rules Rules, opts ...kfake.Opt) (*kafkatest.FakeCluster, *Gate) {
	g := &Gate{rules: rules, refusals: map[string][]time.Time{}}
	listen := func(network, address string) (net.Listener, error) {
		l, err := virtual.NetworkOf(t).Listen(t.Context(), network, address)
		return listener{l, g}, err
	}
	return kafkatest.Fake(t, append(opts, kfake.ListenFn(listen))...), g
}

// Change edits the rules.
func (g *Gate) Change(edit func(*Rules)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	edit(&g.rules)
}

// Refuse closes the connections that have logged in, as a restart does. It then refuses all logins
// with a message, until it is called with an empty one.
func (g *Gate) Refuse(message string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.rules.Refusal = message
	if message != "" {
		for _, c := range g.loggedIn {
			c.Close()
		}
		g.loggedIn = nil
	}
}

// Refusals returns the times of the logins that were refused with a message.
func (g *Gate) Refusals(message string) []time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.refusals[message])
}

// LargestProduce returns the size of the largest produce request, whether it was accepted or not.
func (g *Gate) LargestProduce() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.largestProduce
}

// logIn decides a login, which is a re-authentication if c has logged in before. It returns the
// lifetime of the session, and the message of the refusal or "".
func (g *Gate) logIn(c *conn) (session time.Duration, refusal string) {
	g.mu.Lock()
	defer g.mu.Unlock()

	switch {
	case g.rules.Refusal != "":
		refusal = g.rules.Refusal
	case c.loggedIn && c.principal != g.rules.Principal:
		refusal = ChangedPrincipal
	case !c.loggedIn && time.Since(g.lastLogin) < g.rules.LoginGap:
		refusal = TooManyConnects
	case !c.loggedIn:
		c.loggedIn, c.principal = true, g.rules.Principal
		g.lastLogin, g.loggedIn = time.Now(), append(g.loggedIn, c.Conn)
	}
	if refusal != "" {
		g.refusals[refusal] = append(g.refusals[refusal], time.Now())
	}
	return g.rules.Session, refusal
}

// takesProduce reports whether a produce request of size bytes is within the limit. It also notes
// the size for LargestProduce.
func (g *Gate) takesProduce(size int) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.largestProduce = max(g.largestProduce, size)
	return g.rules.ProduceBytes == 0 || size <= g.rules.ProduceBytes
}
