package kafka

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/internal/broker/wire"
)

// narrow is a listener whose connections send a piece at a time.
type narrow struct{ net.Listener }

func (n narrow) Accept() (net.Conn, error) {
	c, err := n.Listener.Accept()
	return narrowConn{c}, err
}

type narrowConn struct{ net.Conn }

func (n narrowConn) Write(p []byte) (written int, err error) {
	for err == nil && written < len(p) {
		piece := p[written:min(len(p), written+64<<10)]
		var w int
		w, err = n.Conn.Write(piece)
		written += w
		if len(piece) == 64<<10 {
			time.Sleep(200 * time.Millisecond)
		}
	}
	return written, err
}

// TestALargeRequestIsWrittenSlowly checks that a write that makes progress may take longer than the
// connection's stall timeout.
func TestALargeRequestIsWrittenSlowly(t *testing.T) { synctest.Test(t, writeSlowly) }

func writeSlowly(t *testing.T) {
	here, there := net.Pipe()
	defer there.Close()
	got := make(chan []byte)
	go func() {
		var all []byte
		for part := make([]byte, 64<<10); ; time.Sleep(50 * time.Millisecond) {
			n, err := io.ReadFull(there, part)
			all = append(all, part[:n]...)
			if err != nil {
				got <- all
				return
			}
		}
	}()
	var want []byte
	var request net.Buffers
	for _, size := range []int{40, 100_000, 700_000, 0, 300_000, 7} {
		b := bytes.Repeat([]byte{byte(len(request) + 1)}, size)
		request, want = append(request, b), append(want, b...)
	}
	s := &stream{}
	s.attach(here, 500*time.Millisecond)
	if err := errors.Join(s.write(request), here.Close()); err != nil {
		t.Error(err)
	}
	if all := <-got; !bytes.Equal(all, want) {
		t.Errorf("%d bytes came, which are not the %d that were sent", len(all), len(want))
	}
}

// TestSlowAnswersAreRead: an answer may take longer than a broker may be silent, and a broker may
// wait as long as it was asked to.
func TestSlowAnswersAreRead(t *testing.T) {
	t.Parallel()
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "in"),
		kfake.ListenFn(func(network, address string) (net.Listener, error) {
			l, err := new(net.ListenConfig).Listen(t.Context(), network, address)
			return narrow{l}, err
		}))
	if err != nil {
		t.Fatal(err)
	}
	defer fake.Close()
	cfg := sarama.NewConfig()
	cfg.Version, cfg.Producer.Return.Successes = sarama.V2_8_0_0, true
	p, err := sarama.NewSyncProducer(fake.ListenAddrs(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	if _, _, err := p.SendMessage(&sarama.ProducerMessage{
		Topic: "in", Value: sarama.StringEncoder(strings.Repeat("x", 900_000)),
	}); err != nil {
		t.Fatal(err)
	}
	c, err := Open(t.Context(), Options{Brokers: fake.ListenAddrs(), RequestTimeout: 2 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fetch := func(offset int64) int {
		t.Helper()
		q := &wire.FetchRequest{
			MaxWait: 2500, MaxBytes: 1 << 20,
			Partitions: []wire.FetchPartition{{Topic: "in", LeaderEpoch: -1, Offset: offset, MaxBytes: 1 << 20}},
		}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		resp, err := CallConn(ctx, c, Fetch, fake.ListenAddrs()[0],
			func(c *Conn) (*wire.FetchResponse, error) { return c.Fetch(q) })
		if err != nil {
			t.Fatal(err)
		}
		return len(resp.Partition("in", 0).Records)
	}
	if n := fetch(0); n < 900_000 {
		t.Errorf("%d bytes came", n)
	}
	if n := fetch(1); n != 0 {
		t.Errorf("%d bytes came, want none", n)
	}
}
