package kafkatest

import (
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/tests/virtual"
)

// FakeCluster is a cluster of kfake, the in-process Kafka of franz-go. The methods of the embedded
// kfake.Cluster let a test inject faults.
type FakeCluster struct {
	*Endpoint
	*kfake.Cluster
}

// Fake starts kfake within the process, with three nodes unless an option says otherwise; it ends with the test.
// If the test runs in virtual time (package virtual), kfake listens on that test's in-memory network.
func Fake(t testing.TB, opts ...kfake.Opt) *FakeCluster {
	t.Helper()
	n := virtual.NetworkOf(t)
	if n == nil {
		return startFake(t, opts)
	}

	listen := func(network, address string) (net.Listener, error) { return n.Listen(t.Context(), network, address) }
	return startFake(t, append([]kfake.Opt{kfake.ListenFn(listen)}, opts...), kgo.Dialer(n.Dial))
}

func startFake(t testing.TB, opts []kfake.Opt, ofClients ...kgo.Opt) *FakeCluster {
	t.Helper()
	c, err := kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(3)}, opts...)...)
	if err != nil {
		t.Fatalf("kfake: %v", err)
	}
	t.Cleanup(c.Close)
	return &FakeCluster{Endpoint: newEndpoint(t, c.ListenAddrs(), ofClients...), Cluster: c}
}
