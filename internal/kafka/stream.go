package kafka

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/wire"
)

// stream makes requests in Weir's own encoding on a connection that sarama has opened and logged in. sarama reads from a connection
// only while it waits for an answer, so from then on what comes belongs to the stream.
type stream struct {
	start sync.Once
	// failed is why the stream could not start.
	failed  error
	conn    net.Conn
	in      steady
	src     *bufio.Reader
	version int16 // of produce requests
	timeout time.Duration
	// slots bound the requests without an answer, and pending has them in the order in which they are answered.
	slots   chan struct{}
	pending chan awaited
	// ended is closed when nobody reads any more.
	ended chan struct{}
	// renewing is held while sarama has the connection again.
	renewing sync.Mutex
	mu       struct {
		sync.Mutex
		// dead is why no request can be made any more.
		dead        error
		correlation int32
		scratch     []byte
		renewed     time.Time
	}
}

// steady reads an answer as long as bytes keep coming: on a slow connection a large one may take longer than a broker may be silent.
type steady struct {
	conn    net.Conn
	timeout time.Duration
	// begun says that some of the answer is there; last is when the one before was read.
	begun bool
	last  time.Time
}

// Read implements io.Reader.
func (s *steady) Read(p []byte) (int, error) {
	if s.begun {
		if err := s.conn.SetReadDeadline(time.Now().Add(s.timeout)); err != nil {
			return 0, err
		}
	}
	return s.conn.Read(p)
}

// await sets the time for the first bytes of an answer. Answers come in order, so it counts from the one before.
func (s *steady) await(deadline time.Time) error {
	if next := s.last.Add(s.timeout); next.After(deadline) {
		deadline = next
	}
	s.begun = false
	return s.conn.SetReadDeadline(deadline)
}

// awaited is a request without an answer.
type awaited struct {
	correlation int32
	deadline    time.Time
	read        func(src *bufio.Reader, size int) error
	done        func(error)
}

// MaxRequests is the most requests without an answer on one connection. It is the number of a producer's last batches that a broker remembers for
// each partition: what is sent again within them is recognised, what is older is refused as out of order.
const MaxRequests = 5

const (
	// readBuffer is for what surrounds the records, which are read past it.
	readBuffer = 4 << 10
	// renewEvery is the time between two requests of sarama on a connection with a login: it renews the login in the last
	// twentieth of its lifetime, and only when it has something to send.
	renewEvery = 5 * time.Second
)

// Fetch makes a fetch request. Cut ends the wait.
func (c *Conn) Fetch(q *wire.FetchRequest) (resp *wire.FetchResponse, err error) {
	err = wait(func(done func(error)) error {
		return c.send(time.Duration(q.MaxWait)*time.Millisecond, func(scratch []byte, h wire.Header) net.Buffers {
			return net.Buffers{q.Append(scratch[:0], h)}
		}, func(src *bufio.Reader, size int) (err error) {
			resp, err = wire.ReadFetch(src, size)
			return err
		}, done)
	})
	return resp, err
}

// Epochs asks where the records of earlier leaders end. Cut ends the wait.
func (c *Conn) Epochs(q *wire.EpochsRequest) (ends []wire.EpochEnd, err error) {
	err = wait(func(done func(error)) error {
		return c.send(0, func(scratch []byte, h wire.Header) net.Buffers {
			return net.Buffers{q.Append(scratch[:0], h)}
		}, func(src *bufio.Reader, size int) (err error) {
			ends, err = wire.ReadEpochs(src, size)
			return err
		}, done)
	})
	return ends, err
}

// wait sends a request and returns when it is answered.
func wait(send func(done func(error)) error) error {
	answered := make(chan error, 1)
	if err := send(func(err error) { answered <- err }); err != nil {
		return err
	}
	return <-answered
}

// Produce sends a produce request, whose answer done gets on another goroutine; it must not call the connection. After an error of
// Produce itself it is not called.
func (c *Conn) Produce(q *wire.ProduceRequest, done func(*wire.ProduceResponse, error)) error {
	var resp *wire.ProduceResponse
	return c.send(0, func(scratch []byte, h wire.Header) net.Buffers {
		return q.Buffers(scratch, c.stream.version, h)
	}, func(src *bufio.Reader, size int) (err error) {
		resp, err = wire.ReadProduce(src, size)
		return err
	}, func(err error) { done(resp, err) })
}

// ProduceAndWait makes a produce request. Cut ends the wait.
func (c *Conn) ProduceAndWait(q *wire.ProduceRequest) (resp *wire.ProduceResponse, err error) {
	err = wait(func(done func(error)) error {
		return c.Produce(q, func(r *wire.ProduceResponse, err error) {
			resp = r
			done(err)
		})
	})
	return resp, err
}

// send writes a request, once the connection is there and has room for it. The broker may wait for so long before it answers.
func (c *Conn) send(waits time.Duration, encode func([]byte, wire.Header) net.Buffers, read func(*bufio.Reader, int) error, done func(error)) error {
	s := &c.stream
	s.start.Do(func() { s.failed = c.open() })
	if s.failed != nil {
		return s.failed
	}
	if err := c.renew(); err != nil {
		return err
	}
	s.slots <- struct{}{}
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.mu.dead
	if err == nil {
		s.mu.correlation++
		err = s.write(encode(s.mu.scratch, wire.Header{Correlation: s.mu.correlation, ClientID: c.config.ClientID}))
	}
	if err != nil {
		c.Cut() // what was written in part is of no use, nor is anything after it
		<-s.slots
		return err
	}
	s.pending <- awaited{s.mu.correlation, time.Now().Add(s.timeout + waits), read, done}
	return nil
}

// writePiece is how many bytes the connection has to take within the timeout. A request may have some MB, for which a slow one needs longer.
const writePiece = 256 << 10

// write sends a request and keeps the memory of its first part for the next. The lock is held.
func (s *stream) write(request net.Buffers) (err error) {
	s.mu.scratch = request[0]
	for len(request) > 0 && err == nil {
		var piece net.Buffers
		piece, request = cutAt(request, writePiece)
		if err = s.conn.SetWriteDeadline(time.Now().Add(s.timeout)); err == nil {
			_, err = piece.WriteTo(s.conn)
		}
	}
	// A deadline that passes while nothing is written would break TLS, which may answer while it reads.
	return errors.Join(err, s.conn.SetWriteDeadline(time.Time{}))
}

// cutAt divides buffers after so many bytes.
func cutAt(all net.Buffers, size int) (piece, rest net.Buffers) {
	for i, b := range all {
		if len(b) > size {
			piece = append(slices.Clone(all[:i]), b[:size]) // to write buffers clears them
			all[i] = b[size:]
			return piece, all[i:]
		}
		size -= len(b)
	}
	return all, nil
}

// open waits until sarama has connected and logged in, and takes the connection over.
func (c *Conn) open() error {
	if _, err := c.Connected(); err != nil {
		return err
	}
	resp, err := c.ApiVersions(&sarama.ApiVersionsRequest{Version: 2})
	if err != nil {
		return err
	}
	s := &c.stream
	if s.version, err = produceVersion(resp); err != nil {
		return err
	}
	s.conn, s.timeout, s.mu.renewed = c.sock.secured(), c.config.Net.ReadTimeout, time.Now()
	s.in = steady{conn: s.conn, timeout: s.timeout}
	s.src = bufio.NewReaderSize(&s.in, readBuffer)
	s.slots, s.pending = make(chan struct{}, MaxRequests), make(chan awaited, MaxRequests)
	s.ended = make(chan struct{})
	go c.receive()
	return nil
}

// produceVersion is the newest version of produce requests that both sides speak.
func produceVersion(resp *sarama.ApiVersionsResponse) (int16, error) {
	for _, k := range resp.ApiKeys {
		if v := min(k.MaxVersion, wire.NewestProduce); k.ApiKey == 0 && v >= max(k.MinVersion, wire.OldestProduce) {
			return v, nil
		}
	}
	return 0, fmt.Errorf("%w: the broker takes no produce request of version %d or %d; it needs Kafka 2.8 or newer",
		sarama.ErrUnsupportedVersion, wire.OldestProduce, wire.NewestProduce)
}

// renew lets sarama renew a login that ends soon. It waits until no request is under way, for both would read the answers.
func (c *Conn) renew() error {
	s := &c.stream
	s.mu.Lock()
	due := c.config.Net.SASL.Enable && time.Since(s.mu.renewed) > renewEvery
	s.mu.Unlock()
	if !due || !s.renewing.TryLock() {
		return nil
	}
	defer s.renewing.Unlock()
	for range MaxRequests {
		s.slots <- struct{}{}
	}
	_, err := c.ApiVersions(&sarama.ApiVersionsRequest{Version: 2})
	s.mu.Lock()
	s.mu.renewed = time.Now()
	s.mu.Unlock()
	for range MaxRequests {
		<-s.slots
	}
	return err
}

// receive reads the answers until the connection is cut or one cannot be read.
func (c *Conn) receive() {
	s := &c.stream
	defer close(s.ended)
	for {
		var err error
		select {
		case a := <-s.pending:
			err = s.read(a)
			<-s.slots
			a.done(err)
		case <-c.sock.ctx.Done():
			err = net.ErrClosed
		}
		if err != nil {
			c.end(err)
			return
		}
	}
}

// end fails whatever waits. The connection is cut first: a request may be stuck in writing, and hold the lock.
func (c *Conn) end(err error) {
	s := &c.stream
	c.Cut()
	s.mu.Lock()
	s.mu.dead = err
	s.mu.Unlock()
	for {
		select {
		case a := <-s.pending:
			<-s.slots
			a.done(err)
		default:
			return
		}
	}
}

// read reads the answer to one request.
func (s *stream) read(a awaited) error {
	if err := s.in.await(a.deadline); err != nil {
		return err
	}
	head, err := s.src.Peek(8)
	if err != nil {
		return err
	}
	s.in.begun = true
	defer func() { s.in.last = time.Now() }()
	size, correlation := int32(binary.BigEndian.Uint32(head)), int32(binary.BigEndian.Uint32(head[4:]))
	if correlation != a.correlation {
		return fmt.Errorf("an answer to request %d came where that to request %d was due", correlation, a.correlation)
	}
	if size < 4 { // what is too large, package wire refuses
		return fmt.Errorf("an answer of %d bytes came, which is less than its header", size)
	}
	if _, err := s.src.Discard(len(head)); err != nil {
		return err
	}
	return a.read(s.src, int(size)-4)
}
