package exchange

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/record"
)

// readFrame reads one frame that a link has written.
func readFrame(t *testing.T, r io.Reader) (header, []byte) {
	t.Helper()
	var raw [frameHeader]byte
	if _, err := io.ReadFull(r, raw[:]); err != nil {
		t.Fatal(err)
	}
	h, err := parseHeader(&raw)
	if err != nil {
		t.Fatal(err)
	}
	body := make([]byte, h.size)
	if _, err := io.ReadFull(r, body); err != nil {
		t.Fatal(err)
	}
	if err := h.check(&raw, body); err != nil {
		t.Fatal(err)
	}
	return h, body
}

// running runs a link over conn until the test ends.
func running(t *testing.T, s *side, conn net.Conn) chan error {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	done := make(chan struct{})
	go func() {
		defer close(done)
		ended <- s.mesh.Link(0, conn).Run(ctx)
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
	return ended
}

// TestALargeBatchDoesNotHoldUpOthers: what another channel has goes between the frames of a batch of three megabytes.
func TestALargeBatchDoesNotHoldUpOthers(t *testing.T) {
	const limit, all = 1 << 20, 3000
	left := newSide(0, limit)
	left.mesh.Channel(0, 0, 1).Send(Message{Batch: records(all, 1000)})
	left.mesh.Channel(0, 0, 3).Send(Message{Batch: records(1, 1)})
	conn, a := connection(t)
	defer conn.Close()
	grant := func(bytes uint64, numbers ...uint32) {
		var frames []byte
		for _, number := range numbers {
			frames = append(frames, frameOf(frameCredit, number, binary.AppendUvarint(nil, bytes))...)
		}
		if _, err := conn.Write(frames); err != nil {
			t.Fatal(err)
		}
	}
	grant(1, 1) // enough for one frame; the rest waits for the credit of the other channel
	running(t, left, a)
	frames, got := 0, 0
	for other := false; got < all; {
		h, body := readFrame(t, conn)
		switch {
		case h.kind != frameBatch:
			continue
		case h.number == 3:
			other = true
			continue
		}
		frames++
		if frames == 1 {
			grant(2*all*1000, 3, 1)
		} else if !other {
			t.Fatalf("%d frames of one channel, and nothing of the other", frames)
		}
		if len(body) > frameSize {
			t.Fatalf("a frame of %d bytes", len(body))
		}
		b, err := decoded(body)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range b.Records {
			if int(r.Offset) != got {
				t.Fatalf("record %d at place %d", r.Offset, got)
			}
			got++
		}
	}
}

// TestWhatWaitsIsWhatIsCounted fills a channel with batches of one small record each, where large
// batches were used before: what they keep alive must be near to what the channel counts.
func TestWhatWaitsIsWhatIsCounted(t *testing.T) {
	const limit = 1 << 20
	left, right := linked(t, limit)
	before := heap()
	for range 100 {
		right.mesh.Recycle(&record.Batch{Records: make([]record.Record, 8000)})
	}
	from, to := left.mesh.Channel(0, 0, 1), right.mesh.Channel(0, 0, 1)
	for !to.Full() || !from.Full() {
		if from.Full() {
			right.await(to.Full)
			continue
		}
		from.Append(left.mesh, &records(1, 10).Records[0])
		from.Flush()
	}
	if held, counted := heap()-before, from.Bytes()+to.Bytes(); held > 3*counted+limit {
		t.Errorf("the channel counts %d bytes, the process has %d more than before", counted, held)
	}
}

// heap returns what is in use; what a sync.Pool has is not after two collections.
func heap() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestARecordLargerThanAFrame goes in one of its own.
func TestARecordLargerThanAFrame(t *testing.T) {
	left, right := linked(t, 1000)
	small, large := records(1, 10), records(1, 3*writePiece)
	small.Records = append(small.Records, large.Records[0], small.Records[0])
	go left.send(0, 0, 1, Message{Batch: batchOf(small.Records...)})
	got, _ := right.receive(0, 0, 1, 3)
	for i, want := range []int{10, 3 * writePiece, 10} {
		if r, ok := got[i].(record.Record); !ok || len(r.Value) != want {
			t.Errorf("record %d has %d bytes, want %d", i, len(r.Value), want)
		}
	}
}

// TestAClaimTakesNoMemory: of a record's frame of 128 MiB only what has come is kept.
func TestAClaimTakesNoMemory(t *testing.T) {
	conn, b := connection(t)
	defer conn.Close()
	ended := running(t, newSide(1, 1000), b)
	grants(t, conn)
	before := heap()
	claim := frameOf(frameBatch, 1, nil)
	binary.BigEndian.PutUint32(claim, maxBody)
	if _, err := conn.Write(append(claim, make([]byte, 3*firstPiece)...)); err != nil {
		t.Fatal(err)
	}
	most := int64(0)
	for deadline := time.After(10 * time.Second); most < 3*firstPiece; {
		select {
		case err := <-ended:
			t.Fatal(err)
		case <-deadline:
			t.Fatalf("what was sent is not there: %d bytes more", most)
		default:
			most = max(most, heap()-before)
		}
	}
	if most > 8*firstPiece {
		t.Errorf("%d bytes more for a claim", most)
	}
	if err := conn.Close(); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; !errors.Is(err, errCut) {
		t.Errorf("ended with %v", err)
	}
}

// TestARecordThatIsTooLarge ends the link with its name, before it is sent.
func TestARecordThatIsTooLarge(t *testing.T) {
	left := newSide(0, 1000)
	conn, a := connection(t)
	defer conn.Close()
	ended := running(t, left, a)
	large := record.Record{Value: make([]byte, maxBody), Source: 2, Partition: 5, Offset: 77}
	left.mesh.Channel(0, 0, 1).Send(Message{Batch: batchOf(large)})
	if _, err := conn.Write(frameOf(frameCredit, 1, []byte{1})); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; !errors.Is(err, errLargeRecord) ||
		!strings.Contains(err.Error(), "source 2, partition 5, offset 77") {
		t.Errorf("ended with %v", err)
	}
}

// TestAUsedBatchKeepsNothing: a subtask may have shortened a batch before it gave it back.
func TestAUsedBatchKeepsNothing(t *testing.T) {
	used := &record.Batch{
		Records: []record.Record{
			{Key: []byte("k")}, {Key: []byte("k"), Value: []byte("v"), Headers: []record.Header{{}}}, {}, {},
		},
	}
	used.Records = used.Records[:1]
	used.Reset()
	want := []record.Record{{Key: []byte("a")}, {Offset: 3}, {Offset: 4}}
	b, err := decodeBatch(body(batchOf(want...)), func(int) *record.Batch { return used })
	if err != nil {
		t.Fatal(err)
	}
	if r := b.Records[1]; r.Key != nil || r.Value != nil || r.Headers != nil {
		t.Errorf("%+v has parts of another record", r)
	}
}

// TestAPeerThatStalls looks at what a link does with a peer that is slow, silent, or stuck, and how long it takes.
func TestAPeerThatStalls(t *testing.T) {
	frame := frameOf(frameBatch, 1, body(records(2, 100)))
	for name, c := range map[string]struct {
		peer func(conn net.Conn)
		want error
		in   time.Duration
	}{
		"silent for an hour, then gone": {func(conn net.Conn) {
			time.Sleep(time.Hour)
			_, _ = conn.Write(frame[:20])
			_, _ = conn.Write(frame[20:])
			time.Sleep(time.Hour)
			_ = conn.Close()
		}, errClosed, 2 * time.Hour},
		"stuck in a header": {
			func(conn net.Conn) { _, _ = conn.Write(frame[:5]) }, os.ErrDeadlineExceeded, stalledAfter,
		},
		"stuck in a body": {
			func(conn net.Conn) { _, _ = conn.Write(frame[:50]) }, os.ErrDeadlineExceeded, stalledAfter,
		},
		"gone in a body": {func(conn net.Conn) { _, _ = conn.Write(frame[:50]); _ = conn.Close() }, errCut, 0},
		"stuck after whole frames": {
			func(conn net.Conn) { _, _ = conn.Write(append(bytes.Clone(frame), frame[:13]...)) },
			os.ErrDeadlineExceeded, stalledAfter,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn, b := net.Pipe()
				defer conn.Close()
				right := newSide(1, 1000)
				ended := running(t, right, b)
				grants(t, conn)
				synctest.Wait() // the writer is done, so the reader is the one to notice
				began := time.Now()
				go c.peer(conn)
				if err := <-ended; !errors.Is(err, c.want) || time.Since(began) != c.in {
					t.Errorf("ended after %v with %v; want %v and %v", time.Since(began), err, c.in, c.want)
				}
			})
		})
	}
}

// TestAPeerThatReadsSlowly has time enough as long as it reads at all, whatever the size of the record.
func TestAPeerThatReadsSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, a := net.Pipe()
		defer conn.Close()
		left := newSide(0, 1000)
		left.mesh.Channel(0, 0, 1).Send(Message{Batch: records(1, 4*writePiece)})
		ended := running(t, left, a)
		grants(t, conn)
		if _, err := conn.Write(frameOf(frameCredit, 1, []byte{1})); err != nil {
			t.Fatal(err)
		}
		piece := make([]byte, writePiece)
		for range 4 {
			time.Sleep(stalledAfter - time.Second)
			if _, err := io.ReadFull(conn, piece); err != nil {
				t.Fatal(err)
			}
		}
		began := time.Now()
		if err := <-ended; !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != stalledAfter {
			t.Errorf("ended %v after the last read with %v", time.Since(began), err)
		}
	})
}

// slowClose is a connection whose first Close takes its time, as that of TLS may, and whose second answers at once.
type slowClose struct {
	net.Conn
	calls  atomic.Int32
	closed atomic.Bool
}

func (c *slowClose) Close() error {
	if c.calls.Add(1) > 1 {
		return net.ErrClosed
	}
	err := c.Conn.Close()
	time.Sleep(5 * time.Second)
	c.closed.Store(true)
	return err
}

// TestRunEndsWithAClosedConnection: it does not leave the closing to a goroutine that goes on.
func TestRunEndsWithAClosedConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, b := net.Pipe()
		slow := &slowClose{Conn: b}
		ended := running(t, newSide(1, 1000), slow)
		_ = conn.Close()
		if err := <-ended; err == nil || !slow.closed.Load() {
			t.Errorf("ended with %v, closed: %v", err, slow.closed.Load())
		}
	})
}

// TestStopAtAnyMoment ends one side or the other in the middle of traffic. Both must end, and
// TestMain looks for goroutines.
func TestStopAtAnyMoment(t *testing.T) {
	for n := range 60 {
		sides := [2]*side{newSide(0, 1000), newSide(1, 1000)}
		a, b := connectionOf(t, []string{"tcp", "tls", "pipe"}[n%3])
		ctx, cancel := context.WithCancel(t.Context())
		var links errgroup.Group
		links.Go(func() error {
			defer cancel()
			return sides[0].mesh.Link(0, a).Run(ctx)
		})
		links.Go(func() error { return sides[1].mesh.Link(0, b).Run(t.Context()) })
		for i := range 3 + n {
			sides[i%2].mesh.Channel(0, i%2, 1-i%2).Send(Message{Batch: records(10, 1000)})
		}
		if n%2 == 0 {
			sides[1].receive(0, 0, 1, 1)
		}
		cancel()
		if err := links.Wait(); err == nil {
			t.Error("a link ended without a reason")
		}
	}
}

// connectionOf returns both ends of a connection: tcp, tls over that, or a pipe, which has no buffer at all.
func connectionOf(t testing.TB, kind string) (a, b net.Conn) {
	t.Helper()
	if kind == "pipe" {
		return net.Pipe()
	}
	a, b = connection(t)
	if kind == "tls" {
		s := httptest.NewUnstartedServer(nil)
		s.StartTLS() // for its certificate
		s.Close()
		return tls.Client(a, &tls.Config{InsecureSkipVerify: true}), tls.Server(b,
			&tls.Config{Certificates: s.TLS.Certificates})
	}
	return a, b
}

// bytesConn is a connection on which the bytes given arrive, and then its end.
type bytesConn struct {
	net.Conn
	bytes.Reader
}

func (c *bytesConn) Read(p []byte) (int, error)      { return c.Reader.Read(p) }
func (c *bytesConn) SetReadDeadline(time.Time) error { return nil }

// FuzzFrames lets anything arrive, in frames whose checksums are right: two bytes of the input for
// kind and channel, two for the length of the body. It must end in an error, and what waits
// afterwards must be within the bounds.
func FuzzFrames(f *testing.F) {
	const limit = 1000
	seed := func(kind, number byte, body []byte) []byte {
		return append([]byte{kind, number, byte(len(body) >> 8), byte(len(body))}, body...)
	}
	f.Add(append(seed(frameBatch, 1, body(records(2, 3))),
		seed(frameBarrier, 1, appendBarrier(nil, record.Barrier{Checkpoint: 1}))...))
	f.Add(append(seed(frameBatch, 1, body(batchOf(stampedRecords()...))),
		seed(frameWatermark, 1, appendWatermark(nil, record.NoWatermark()))...))
	f.Add(seed(frameCredit, 4, []byte{100}))
	f.Fuzz(func(t *testing.T, input []byte) {
		var stream []byte
		for len(input) >= 4 {
			n := min(int(binary.BigEndian.Uint16(input[2:])), len(input)-4)
			stream = append(stream, frameOf(input[0], uint32(input[1]), input[4:4+n])...)
			input = input[4+n:]
		}
		right := newSide(1, limit)
		for _, h := range right.mesh.halves {
			if !h.sends {
				h.granted.Store(limit)
			}
		}
		c := &bytesConn{}
		c.Reset(append(stream, input...))
		if err := right.mesh.Link(0, c).read(); err == nil {
			t.Error("reading ended without an error")
		}
		for number, h := range right.mesh.halves {
			if most := int64(limit + weightOf(frameSize, frameSize/leastRecord,
				frameSize/leastHeader)); h.channel.Bytes() > most || h.channel.barriers.Load() > maxBarriers {
				t.Errorf("channel %d holds %d bytes and %d barriers", number, h.channel.Bytes(), h.channel.barriers.Load())
			}
		}
	})
}

// The pool may drop buffers, and does so on purpose with the race detector.
func TestFramesReuseTheirMemory(t *testing.T) {
	const frames, size = 400, frameSize / 2
	left, right := linked(t, 1<<20)
	from, to := left.mesh.Channel(0, 0, 1), right.mesh.Channel(0, 0, 1)
	value := make([]byte, size)

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range frames {
		from.Send(Message{Batch: batchOf(record.Record{Value: value})})
		right.await(func() bool { return !to.Empty() })
		m, _ := to.Receive()
		right.mesh.Recycle(m.Batch)
	}
	runtime.ReadMemStats(&after)

	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > frames*size*3/4 {
		t.Errorf("%d frames of %d bytes have allocated %d bytes", frames, size, allocated)
	}
}
