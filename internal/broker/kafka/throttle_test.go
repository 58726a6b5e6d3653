package kafka

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/broker/wire"
)

// mutingBroker answers produce requests as Kafka does over a quota: it responds at once, and then
// reads nothing for the throttle time.
func mutingBroker(conn net.Conn, throttle time.Duration) {
	for {
		var head [12]byte
		if _, err := io.ReadFull(conn, head[:]); err != nil {
			return
		}
		if _, err := io.CopyN(io.Discard, conn, int64(binary.BigEndian.Uint32(head[:]))-8); err != nil {
			return
		}
		time.Sleep(time.Millisecond) // the client pipelines its next request meanwhile
		resp := kmsg.ProduceResponse{Version: 7, ThrottleMillis: int32(throttle.Milliseconds())}
		frame := resp.AppendTo(head[4:])
		binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
		if _, err := conn.Write(frame); err != nil {
			return
		}
		time.Sleep(throttle)
	}
}

// pipeConn returns a connection whose stream runs over conn, with a timeout of one second.
func pipeConn(conn net.Conn) *Conn {
	state := &session{throttles: &throttles{}}
	state.versions.Store(&wire.Versions{int16(APIProduce): {Min: 3, Max: 7}})
	c := &Conn{session: state, sock: newSocket(0, 0, TLS{}, state), config: sarama.NewConfig()}
	c.activity.history = new(History)
	c.sock.mu.conn = conn
	close(c.sock.dialed)
	s := &c.stream
	s.start.Do(func() {})
	s.attach(conn, time.Second)
	s.src = bufio.NewReader(&s.in)
	s.slots, s.pending, s.ended = make(chan struct{}, MaxRequests), make(chan awaited, MaxRequests), make(chan struct{})
	go c.receive()
	return c
}

// buffered returns the ends of a connection that holds small requests as a socket buffer does.
func buffered() (client, broker net.Conn) {
	client, broker = net.Pipe()
	queue := make(chan []byte, 100)
	r, w := io.Pipe()
	go func(conn net.Conn) {
		defer close(queue)
		for {
			piece := make([]byte, 4096)
			n, err := conn.Read(piece)
			if err != nil {
				return
			}
			queue <- piece[:n]
		}
	}(broker)
	go func() {
		defer w.Close()
		for piece := range queue {
			_, _ = w.Write(piece)
		}
	}()
	return client, readFrom{broker, r}
}

type readFrom struct {
	net.Conn
	r io.Reader
}

func (c readFrom) Read(p []byte) (int, error) { return c.r.Read(p) }

// TestAThrottleLongerThanTheTimeoutIsNoFailure covers requests that wait in the socket buffer, a
// write that blocks, and requests that have not been sent yet.
func TestAThrottleLongerThanTheTimeoutIsNoFailure(t *testing.T) {
	for name, connect := range map[string]func() (net.Conn, net.Conn){"blocked write": net.Pipe, "pipelined": buffered} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const requests, throttle = 8, time.Minute
				client, broker := connect()
				go mutingBroker(broker, throttle)
				c, done := pipeConn(client), make(chan error, requests)
				for range requests {
					if err := c.Produce(&wire.ProduceRequest{}, func(_ *wire.ProduceResponse, err error) { done <- err }); err != nil {
						done <- err
					}
				}
				for range requests {
					if err := <-done; err != nil {
						t.Error(err)
					}
				}
				if got := c.session.throttles.mu.byKind[0]; got.Total != requests*throttle || got.Quota != "producer_byte_rate" {
					t.Errorf("recorded %+v", got)
				}
				began := time.Now()
				time.AfterFunc(time.Second, c.Cut)
				if _, err := c.ProduceAndWait(&wire.ProduceRequest{}); err == nil || time.Since(began) != time.Second {
					t.Errorf("a cut ended the wait after %v with %v", time.Since(began), err)
				}
				time.Sleep(requests * throttle) // lets the broker see the end
			})
		})
	}
}

func TestAThrottleOfASaramaRequestIsCountedAndInterruptible(t *testing.T) {
	fake, c := openFake(t, Options{})
	fake.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		return &kmsg.DescribeConfigsResponse{Version: req.GetVersion(), ThrottleMillis: 300_000}, nil, true
	})
	if _, err := c.TopicSettings(t.Context(), []string{"in"}); err != nil {
		t.Fatal(err)
	}
	if got := c.Throttles(); len(got) != 1 || got[0].Request != "other" || got[0].Total != 5*time.Minute {
		t.Errorf("recorded %+v", got)
	}
	conn, _ := c.Conn(Control, c.Brokers()[0])
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := c.TopicSettings(ctx, []string{"in"}); !errors.Is(err, context.DeadlineExceeded) ||
		conn.sock.ctx.Err() != nil {
		t.Errorf("a request during the throttle ended with %v, and its connection with %v", err, conn.sock.ctx.Err())
	}
	time.AfterFunc(10*time.Millisecond, conn.Cut)
	if _, err := conn.ApiVersions(&sarama.ApiVersionsRequest{}); !errors.Is(err, net.ErrClosed) {
		t.Errorf("a cut ended the wait with %v", err)
	}
}
