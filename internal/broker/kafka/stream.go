package kafka

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/socketio"
	"github.com/weirstream/weir/internal/broker/wire"
)

// stream makes requests in Weir's own encoding on a connection that sarama has opened and logged
// in. sarama reads from a connection only while it waits for a response to a request of its own, so
// it does not take the responses to the stream's requests.
type stream struct {
	start sync.Once
	// failed is why the stream could not start.
	failed error
	// conn is used for deadlines, and data for reading and writing the same connection. Responses
	// are read through src, a buffered reader over the field in.
	conn    net.Conn
	data    socketio.Conn
	in      steady
	src     *bufio.Reader
	timeout time.Duration
	// slots limits the in-flight requests. pending holds them in response order.
	slots   chan struct{}
	pending chan awaited
	// ended is closed when nobody reads any more.
	ended chan struct{}
	// sending is held from the admission of a request until the request is written.
	sending sync.Mutex
	// writing is the state of the write deadline, which the reader extends when the broker throttles.
	writing struct {
		sync.Mutex
		// active is true while a request is being written.
		active bool
		// resumes is when the broker reads requests again.
		resumes time.Time
	}
	mu struct {
		sync.Mutex
		// dead is why no request can be made any more.
		dead error
		// correlation is the correlation ID of the last request. scratch is reused to encode requests.
		correlation int32
		scratch     []byte
	}
}

// steady renews the read deadline while a response keeps arriving. On a slow connection, a large
// response may take longer than the timeout.
type steady struct {
	conn    net.Conn
	data    socketio.Conn
	timeout time.Duration
	// begun is true once the start of the current response has arrived. last is the earliest time
	// at which the broker could begin the next request: after the previous response and its
	// throttle time.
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
	return s.data.Read(p)
}

// await sets the deadline for the start of a response. Responses arrive in order, so the timeout
// runs from the previous one at the earliest.
func (s *steady) await(deadline time.Time, waits time.Duration) error {
	if next := s.last.Add(s.timeout + waits); next.After(deadline) {
		deadline = next
	}
	s.begun = false
	return s.conn.SetReadDeadline(deadline)
}

// awaited is an in-flight request.
type awaited struct {
	correlation int32
	version     int16
	deadline    time.Time
	exchange
}

// exchange is one request and the handling of its response.
type exchange struct {
	api API
	// waits is how long the request allows the broker to wait before it responds.
	waits time.Duration
	// encode returns the request, whose first buffer may reuse scratch.
	encode func(scratch []byte, version int16, h wire.Header) net.Buffers
	// read decodes the response and returns its throttle time.
	read func(src *bufio.Reader, size int, version int16) (time.Duration, error)
	// done gets the outcome of a request that was sent, on the goroutine that reads the responses.
	done func(error)
}

// MaxRequests limits the in-flight requests of one connection. It equals the number of batches that
// a broker remembers per producer and partition. A resent batch among those is detected as a
// duplicate, and an older one is rejected as out of order.
const MaxRequests = 5

// readBuffer is the buffer size for a response's small fields. Large reads of records bypass the
// buffer.
const readBuffer = 4 << 10

// Fetch makes a fetch request. Cut ends the wait.
func (c *Conn) Fetch(q *wire.FetchRequest) (resp *wire.FetchResponse, err error) {
	err = wait(func(done func(error)) error {
		return c.send(exchange{
			api: APIFetch, waits: time.Duration(q.MaxWait) * time.Millisecond, done: done,
			encode: func(scratch []byte, version int16, h wire.Header) net.Buffers {
				return net.Buffers{q.Append(scratch[:0], version, h)}
			},
			read: func(src *bufio.Reader, size int, version int16) (_ time.Duration, err error) {
				if resp, err = wire.ReadFetch(src, size, version); err != nil {
					return 0, err
				}
				return resp.Throttle, nil
			},
		})
	})
	return resp, err
}

// Epochs sends an OffsetForLeaderEpoch request. Cut ends the wait.
func (c *Conn) Epochs(q *wire.EpochsRequest) (ends []wire.EpochEnd, err error) {
	err = wait(func(done func(error)) error {
		return c.send(exchange{
			api: APIOffsetForLeaderEpoch, done: done,
			encode: func(scratch []byte, _ int16, h wire.Header) net.Buffers {
				return net.Buffers{q.Append(scratch[:0], h)}
			},
			read: func(src *bufio.Reader, size int, _ int16) (throttle time.Duration, err error) {
				ends, throttle, err = wire.ReadEpochs(src, size)
				return throttle, err
			},
		})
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

// Produce sends a produce request. done receives the response on another goroutine, and must not
// use the connection. If Produce returns an error, done is not called.
func (c *Conn) Produce(q *wire.ProduceRequest, done func(*wire.ProduceResponse, error)) error {
	var resp *wire.ProduceResponse
	return c.send(exchange{
		api: APIProduce, encode: q.Buffers, done: func(err error) { done(resp, err) },
		read: func(src *bufio.Reader, size int, version int16) (_ time.Duration, err error) {
			if resp, err = wire.ReadProduce(src, size, version); err != nil {
				return 0, err
			}
			return resp.Throttle, nil
		},
	})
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

// send writes a request in the newest version that both sides support, once admit allows it. The
// first call starts the stream. send does not wait for the response, but blocks while MaxRequests
// are in flight. If it returns an error, x.done is not called.
func (c *Conn) send(x exchange) error {
	// The connection was silent while another one timed out, so it should be replaced; see
	// history.go.
	if c.suspect() {
		return errSuspect
	}

	// Wait for the dial on a channel, and not on sarama's mutex, so that the virtual clock of a
	// test can advance; see takeTurn.
	<-c.sock.dialed
	s := &c.stream
	s.start.Do(func() { s.failed = c.judge(c.open()) })
	if s.failed != nil {
		return s.failed
	}
	version, err := c.session.negotiate(x.api)
	if err != nil {
		return err
	}
	s.sending.Lock()
	defer s.sending.Unlock()
	s.slots <- struct{}{}
	err = c.admit()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err = cmp.Or(s.mu.dead, err); err == nil {
		s.mu.correlation++
		err = s.write(x.encode(s.mu.scratch, version, wire.Header{
			Correlation: s.mu.correlation, ClientID: c.config.ClientID,
		}))
	}
	if err != nil {
		c.Cut() // a partial write makes the connection unusable
		<-s.slots
		return err
	}
	c.activity.begin()
	s.pending <- awaited{s.mu.correlation, version, time.Now().Add(s.timeout + x.waits), x}
	return nil
}

// admit waits out a throttle and renews a SASL session that is due. The caller holds one slot.
//
// In both cases, admit first waits until no request is in flight. A renewal needs that because
// sarama reads its responses from the same connection. A throttle needs it because a request that
// is pipelined behind a throttled one could reach the broker after the session has expired.
func (c *Conn) admit() error {
	if !c.session.throttled() && !c.session.renewalDue() {
		return nil
	}
	s := &c.stream
	// Each response frees a slot, so holding all slots means that no request is in flight.
	for range MaxRequests - 1 {
		s.slots <- struct{}{}
	}
	defer func() {
		for range MaxRequests - 1 {
			<-s.slots
		}
	}()
	if c.session.awaitThrottle(c.sock.ctx) != nil {
		return net.ErrClosed
	}
	if !c.session.renewalDue() {
		return nil
	}
	// Any request through sarama makes it renew the session first. The response is not needed.
	_, err := c.ApiVersions(&sarama.ApiVersionsRequest{Version: 2})
	return c.judge(err)
}

// writePiece is the number of bytes that must be written within one timeout. A whole request may
// have several megabytes, which take longer on a slow connection.
const writePiece = 256 << 10

// write sends a request and keeps the memory of its first part for the next. The caller holds s.mu.
func (s *stream) write(request net.Buffers) (err error) {
	s.mu.scratch = request[0]
	for len(request) > 0 && err == nil {
		var piece net.Buffers
		piece, request = cutAt(request, writePiece)
		if err = s.setWriting(true); err == nil {
			err = s.data.WriteAll(piece)
		}
	}
	// Clear the deadline. An expired one would break TLS, which may need to write during a read.
	return errors.Join(err, s.setWriting(false))
}

// setWriting sets or clears the write deadline. The timeout starts when a throttle has ended.
func (s *stream) setWriting(active bool) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.writing.active = active
	if !active {
		return s.conn.SetWriteDeadline(time.Time{})
	}
	return s.conn.SetWriteDeadline(time.Now().Add(s.timeout + max(time.Until(s.writing.resumes), 0)))
}

// pause extends the deadlines of requests that were sent before a throttle became known.
func (s *stream) pause(until time.Time) error {
	s.in.last = until
	s.writing.Lock()
	defer s.writing.Unlock()
	s.writing.resumes = until
	if !s.writing.active {
		return nil
	}
	return s.conn.SetWriteDeadline(until.Add(s.timeout))
}

// cutAt returns the first size bytes of the buffers, and the rest.
func cutAt(all net.Buffers, size int) (piece, rest net.Buffers) {
	for i, b := range all {
		if len(b) > size {
			piece = append(slices.Clone(all[:i]), b[:size]) // writing net.Buffers clears its elements
			all[i] = b[size:]
			return piece, all[i:]
		}
		size -= len(b)
	}
	return all, nil
}

// open waits until sarama has connected and logged in, and takes the connection over.
func (c *Conn) open() error {
	if _, err := c.versions(); err != nil {
		return err
	}
	s := &c.stream
	s.attach(c.sock.secured(), c.config.Net.ReadTimeout)
	s.src = bufio.NewReaderSize(&s.in, readBuffer)
	s.slots, s.pending = make(chan struct{}, MaxRequests), make(chan awaited, MaxRequests)
	s.ended = make(chan struct{})
	go c.receive()
	return nil
}

// attach gives the stream its connection, which may be silent for timeout.
func (s *stream) attach(conn net.Conn, timeout time.Duration) {
	s.conn, s.data, s.timeout = conn, socketio.Of(conn), timeout
	s.in = steady{conn: conn, data: s.data, timeout: timeout}
}

// receive reads the answers until the connection is cut or one cannot be read.
func (c *Conn) receive() {
	s := &c.stream
	defer close(s.ended)
	for {
		var err error
		select {
		case a := <-s.pending:
			err = s.read(a, c.session)
			<-s.slots
			c.activity.end(err)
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

// end fails all pending requests. It cuts the connection first, because a blocked write may hold
// the lock.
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
			c.activity.end(err)
			a.done(err)
		default:
			return
		}
	}
}

// read reads the response to one request, and records its throttle time. A response starts with its
// size (4 bytes) and its correlation ID (4 bytes). The size counts that ID, but not itself.
func (s *stream) read(a awaited, state *session) error {
	if err := s.in.await(a.deadline, a.waits); err != nil {
		return err
	}
	head, err := s.src.Peek(8)
	if err != nil {
		return err
	}
	s.in.begun = true
	size, correlation := int32(binary.BigEndian.Uint32(head)), int32(binary.BigEndian.Uint32(head[4:]))
	if correlation != a.correlation {
		return fmt.Errorf("an answer to request %d came where that to request %d was due", correlation, a.correlation)
	}
	if size < 4 { // package wire refuses a size that is too large
		return fmt.Errorf("an answer of %d bytes came, which is less than its header", size)
	}
	if _, err := s.src.Discard(len(head)); err != nil {
		return err
	}
	throttle, err := a.read(s.src, int(size)-4, a.version)
	if err != nil {
		return err
	}
	s.in.last = time.Now()
	if until := state.throttle(a.api, throttle); throttle > 0 {
		return s.pause(until)
	}
	return nil
}
