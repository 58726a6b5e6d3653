package txsink

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// TestASenderEndsWithItsContext, also while a broker that takes connections answers nothing: the
// next attempt waits for that.
func TestASenderEndsWithItsContext(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		fake, network := kafkatest.Fake(t, kfake.NumBrokers(1)), virtual.NetworkOf(t)
		cluster, err := kafka.Open(t.Context(), kafka.Options{Brokers: fake.ListenAddrs(), Network: network})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cluster.Close)
		silent, err := network.Listen(t.Context(), "tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
		s := ready(0)
		s.writer.cluster, s.addr, s.writer.opts.Logger = cluster, silent.Addr().String(), slog.Default()
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			if err := s.run(ctx); !errors.Is(err, context.Canceled) {
				t.Errorf("it ended with %v", err)
			}
		}()
		conn, err := silent.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := conn.Read(make([]byte, 1)); err != nil { // the sender waits for an answer now
			t.Fatal(err)
		}
		cancel()
		select {
		case <-done:
		case <-time.After(3 * time.Second):
			t.Error("the sender still waits for the broker")
			<-done
		}
	})
}
