package exchange

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"reflect"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sync/errgroup"
	"pgregory.net/rapid"

	"github.com/weirstream/weir/record"
)

// side is one of two instances: even subtasks run at the left one, odd ones at the right.
type side struct {
	mesh *Mesh
	link *Link
	// woken is signalled whenever a subtask of the side is woken.
	mu    sync.Mutex
	woken *sync.Cond
}

const edges, subtasks = 2, 4

func newSide(parity, limit int) *side {
	s := &side{}
	s.woken = sync.NewCond(&s.mu)
	s.mesh = NewMesh(MeshOptions{
		Edges: edges, Subtasks: subtasks, Sources: 4, Groups: 1001, Limit: limit, Peers: 1,
		Forward: func(int) bool { return false },
		Peer: func(subtask int) int {
			if subtask%2 == parity {
				return Here
			}
			return 0
		},
		Wake: func(int) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.woken.Broadcast()
		},
	})
	return s
}

// await waits until a condition that a wake brings about.
func (s *side) await(condition func() bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for !condition() {
		s.woken.Wait()
	}
}

// linked connects two sides by TCP until the test ends.
func linked(t testing.TB, limit int) (left, right *side) {
	t.Helper()
	left, right = newSide(0, limit), newSide(1, limit)
	a, b := connection(t)
	left.link, right.link = left.mesh.Link(0, a), right.mesh.Link(0, b)
	ctx, cancel := context.WithCancelCause(context.Background())
	var g errgroup.Group
	stopped := errors.New("the test is over")
	for _, l := range []*Link{left.link, right.link} {
		g.Go(func() error {
			if err := l.Run(ctx); !errors.Is(err, stopped) {
				cancel(stopped)
				return err
			}
			return nil
		})
	}
	t.Cleanup(func() {
		cancel(stopped)
		if err := g.Wait(); err != nil {
			t.Error(err)
		}
	})
	return left, right
}

// connection returns both ends of a TCP connection.
func connection(t testing.TB) (a, b net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if a, err = net.Dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if b, err = l.Accept(); err != nil {
		t.Fatal(err)
	}
	return a, b
}

// send puts messages into a channel as a subtask does: it holds back while the channel is full.
func (s *side) send(edge, from, to int, messages ...Message) {
	c := s.mesh.Channel(edge, from, to)
	for _, m := range messages {
		s.await(func() bool { return !c.Full() })
		c.Send(m)
	}
}

// receive takes n records and barriers, and reports the most that the channel held.
func (s *side) receive(edge, from, to, n int) (got []any, most int64) {
	c := s.mesh.Channel(edge, from, to)
	for len(got) < n {
		s.await(func() bool { return !c.Empty() })
		most = max(most, c.Bytes())
		m, _ := c.Receive()
		got = append(got, content(m)...)
	}
	return got, most
}

// batchOf makes a batch as a subtask does.
func batchOf(records ...record.Record) *record.Batch {
	b := &record.Batch{Records: records}
	for _, r := range records {
		b.Bytes += len(r.Key) + len(r.Value) + recordWeight
	}
	return b
}

// body is a batch in one frame, which it must fit into.
func body(b *record.Batch) []byte {
	_, headers, _ := cut(b.Records)
	return appendBatch(nil, b.Records, headers, 0)
}

// decoded is a body taken apart into a batch with no past.
func decoded(body []byte) (*record.Batch, error) { return decodeBatch(body, new(spares).sized) }

func someRecord(t *rapid.T) record.Record {
	some := rapid.Custom(func(t *rapid.T) []byte {
		if rapid.IntRange(0, 3).Draw(t, "nil") == 0 {
			return nil
		}
		return bytes.Repeat([]byte{7}, rapid.IntRange(0, 300).Draw(t, "length"))
	})
	r := record.Record{
		Key: some.Draw(t, "key"), Value: some.Draw(t, "value"), Timestamp: rapid.Int64().Draw(t, "timestamp"),
		Offset: rapid.Int64Range(0, math.MaxInt64).Draw(t, "offset"), Partition: rapid.Int32().Draw(t, "partition"),
		Source: rapid.Int32Range(-1, 3).Draw(t, "source"),
		Group:  record.KeyGroup(rapid.Int32Range(-1, 1000).Draw(t, "group")),
	}
	if rapid.Bool().Draw(t, "sided") {
		r.Side = 1
	}
	if rapid.Bool().Draw(t, "stamped") {
		r.Stamp = &record.Stamp{Due: rapid.Int64().Draw(t, "due"), Origin: string(some.Draw(t, "origin"))}
	}
	for range rapid.IntRange(0, 2).Draw(t, "headers") {
		r.Headers = append(r.Headers, record.Header{Key: some.Draw(t, "header"), Value: some.Draw(t, "text")})
	}
	return r
}

func someMessages(t *rapid.T) (messages []Message) {
	for n := range rapid.IntRange(0, 15).Draw(t, "messages") {
		if rapid.IntRange(0, 4).Draw(t, "barrier") == 0 {
			next := record.Identity{
				TransactionalID: "job-1", ProducerID: rapid.Int64().Draw(t, "producer"), Epoch: rapid.Int16().Draw(t, "epoch"),
			}
			messages = append(messages, Message{
				Barrier: record.Barrier{Checkpoint: record.CheckpointID(n), Attempt: 3, Next: next, Final: n%2 == 0},
			})
			continue
		}
		messages = append(messages, Message{
			Batch: batchOf(rapid.SliceOfN(rapid.Custom(someRecord), 0, 8).Draw(t, "records")...),
		})
	}
	return messages
}

// content is what must arrive of a message: its records, in whatever batches, or its barrier.
func content(m Message) (list []any) {
	if m.Batch == nil {
		return []any{m.Barrier}
	}
	for _, r := range m.Batch.Records {
		list = append(list, r)
	}
	return list
}

// traffic is what one test sends over one channel.
type traffic struct {
	edge, from, to int
	messages       []Message
	want           []any
	// largest is the weight of the largest batch at either end.
	largest int
}

func someTraffic(t *rapid.T, edge, from, to int) *traffic {
	c := &traffic{edge: edge, from: from, to: to, messages: someMessages(t), largest: 1}
	// so that nothing without records comes last
	c.messages = append(c.messages, Message{Barrier: record.Barrier{Final: true}})
	for _, m := range c.messages {
		c.want = append(c.want, content(m)...) // now: a batch that was sent is used again
		if m.Batch != nil {
			c.largest = max(c.largest,
				len(body(m.Batch))+batchWeight+recordWeight*len(m.Batch.Records)+2*headerWeight*len(m.Batch.Records))
		}
	}
	return c
}

// run sends and receives, and checks what has arrived and how much waited.
func (c *traffic) run(source, target *side, limit int) error {
	var sending sync.WaitGroup
	sending.Go(func() { source.send(c.edge, c.from, c.to, c.messages...) })
	got, most := target.receive(c.edge, c.from, c.to, len(c.want))
	sending.Wait()
	if most > int64(limit+c.largest) {
		return fmt.Errorf("channel %d %d→%d held %d bytes, its limit is %d and its largest batch %d",
			c.edge, c.from, c.to, most, limit, c.largest)
	}
	for i := range got {
		if !reflect.DeepEqual(got[i], c.want[i]) {
			return fmt.Errorf("channel %d %d→%d, place %d: %v, want %v", c.edge, c.from, c.to, i, got[i], c.want[i])
		}
	}
	return nil
}

// TestEverythingArrivesInOrder sends random messages over all channels between two sides at once, both ways.
func TestEverythingArrivesInOrder(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		limit := rapid.SampledFrom([]int{1, 500, 1 << 20}).Draw(rt, "limit")
		sides := [2]*side{newSide(0, limit), newSide(1, limit)}
		a, b := connectionOf(t, rapid.SampledFrom([]string{"tcp", "tls", "pipe"}).Draw(rt, "connection"))
		ctx, cancel := context.WithCancel(context.Background())
		var links, work errgroup.Group
		links.Go(func() error { return sides[0].mesh.Link(0, a).Run(ctx) })
		links.Go(func() error { return sides[1].mesh.Link(0, b).Run(ctx) })
		for i := range edges * subtasks * subtasks {
			edge, from, to := i/subtasks/subtasks, i/subtasks%subtasks, i%subtasks
			if from%2 != to%2 {
				c := someTraffic(rt, edge, from, to)
				work.Go(func() error { return c.run(sides[from%2], sides[to%2], limit) })
			}
		}
		if err := work.Wait(); err != nil {
			rt.Error(err)
		}
		cancel()
		if err := links.Wait(); !errors.Is(err, context.Canceled) {
			rt.Errorf("a link ended with %v", err)
		}
	})
}

func records(n, size int) *record.Batch {
	var list []record.Record
	for i := range n {
		list = append(list, record.Record{
			Key: binary.BigEndian.AppendUint64(nil, uint64(i)), Value: make([]byte, size), Offset: int64(i),
			Timestamp: int64(i) * 3,
		})
	}
	return batchOf(list...)
}

// TestAFullChannelStopsItselfOnly: nobody takes anything out of the first channel, while all goes through the second.
func TestAFullChannelStopsItselfOnly(t *testing.T) {
	const limit = 10_000
	left, right := linked(t, limit)
	stuck := left.mesh.Channel(0, 0, 1)
	for sent := 0; ; sent++ {
		if stuck.Full() && right.mesh.Channel(0, 0, 1).Full() {
			break
		}
		if sent > 100 {
			t.Fatal("the channel takes everything, and nobody takes anything out")
		}
		if !stuck.Full() {
			stuck.Send(Message{Batch: records(10, 100)})
			continue
		}
		right.await(func() bool { return right.mesh.Channel(0, 0, 1).Full() })
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range 200 {
			left.send(0, 0, 3, Message{Batch: records(10, 100)})
		}
	}()
	if got, _ := right.receive(0, 0, 3, 2000); len(got) != 2000 {
		t.Errorf("%d of 2000", len(got))
	}
	<-done
	// and barriers pass where there is nothing before them
	left.send(1, 0, 1, Message{Barrier: record.Barrier{Checkpoint: 9}})
	if got, _ := right.receive(1, 0, 1, 1); got[0] != any(record.Barrier{Checkpoint: 9}) {
		t.Errorf("got %+v", got[0])
	}
}

// TestABarrierNeedsNoCredit: the receiver has as much as it lets in, and the barrier behind that arrives all the same.
func TestABarrierNeedsNoCredit(t *testing.T) {
	left, right := linked(t, 1)
	left.send(0, 0, 1, Message{Batch: records(1, 1)}, Message{Barrier: record.Barrier{Checkpoint: 3}})
	c := right.mesh.Channel(0, 0, 1)
	right.await(func() bool { return c.length.Load() == 2 })
	if !c.Full() {
		t.Error("a batch of more than the limit does not fill the channel")
	}
}

// peerOf runs a link whose other end is in the hands of the test.
func peerOf(t *testing.T) (conn net.Conn, right *side, ended chan error) {
	t.Helper()
	right = newSide(1, 1000)
	conn, b := connection(t)
	ended = make(chan error, 1)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { ended <- right.mesh.Link(0, b).Run(ctx) })
	t.Cleanup(func() {
		cancel()
		running.Wait()
		_ = conn.Close()
	})
	grants(t, conn)
	return conn, right, ended
}

// grants reads what a side with a limit of 1000 writes at the beginning: one grant for each channel to it.
func grants(t *testing.T, conn net.Conn) {
	t.Helper()
	if _, err := io.ReadFull(conn,
		make([]byte, edges*subtasks*(frameHeader+len(binary.AppendUvarint(nil, 1000))))); err != nil {
		t.Fatal(err)
	}
}

func frameOf(kind byte, number uint32, body []byte) []byte {
	return appendFrame(nil, kind, number, len(body), func(to []byte) []byte { return append(to, body...) })
}

func TestWhatIsAgainstTheProtocolEndsTheLink(t *testing.T) {
	good := frameOf(frameBatch, 1, body(records(2, 3))) // channel 1 leads from subtask 0 to 1, on edge 0
	flipped := bytes.Clone(good)
	flipped[len(flipped)-1] ^= 1
	large := frameOf(frameBatch, 1, body(records(20, 100)))
	for name, c := range map[string]struct {
		frames []byte
		want   string
	}{
		"two gigabytes":             {[]byte{0x80, 0, 0, 0, 1, 2, 3, 4, frameBatch, 0, 0, 0, 1}, "2147483648 bytes"},
		"a flipped bit":             {flipped, "wrong checksum"},
		"a channel that is not":     {frameOf(frameBatch, 999, nil), "channel 999"},
		"a channel of the right":    {frameOf(frameBatch, 0, nil), "channel 0"},
		"a batch the other way":     {frameOf(frameBatch, 4, nil), "channel 4"},
		"a grant the other way":     {frameOf(frameCredit, 1, []byte{1}), "channel 1"},
		"an unknown kind":           {frameOf(77, 1, nil), "unknown kind 77"},
		"a batch beyond the credit": {append(bytes.Clone(large), good...), "beyond the credit of channel 1"},
		"a body that is none":       {frameOf(frameBatch, 1, []byte{200, 1, 0}), "does not hold"},
		"a barrier of a megabyte":   {frameOf(frameBarrier, 1, make([]byte, 1<<20)), "1048576 bytes"},
		"a grant without end": {
			append(frameOf(frameCredit, 4, binary.AppendUvarint(nil, maxCredit)),
				frameOf(frameCredit, 4, []byte{1})...), "credit of more than",
		},
		"barriers without end": {
			bytes.Repeat(frameOf(frameBarrier, 1, appendBarrier(nil, record.Barrier{})), 65), "more than 64 barriers",
		},
		"a frame of many records": {
			frameOf(frameBatch, 1, bytes.Join([][]byte{
				binary.AppendUvarint(nil, 10_000), {0}, bytes.Repeat([]byte{sameSource, 0, 0, 0}, 10_000),
			}, nil)), "does not hold",
		},
		"a source that is not": {
			frameOf(frameBatch, 1, body(batchOf(record.Record{}, record.Record{Source: 4}))), "source 4",
		},
		"a source below all":      {frameOf(frameBatch, 1, body(batchOf(record.Record{Source: -2}))), "source -2"},
		"a key group that is not": {frameOf(frameBatch, 1, body(batchOf(record.Record{Group: 1001}))), "key group 1001"},
		"a key group below all":   {frameOf(frameBatch, 1, body(batchOf(record.Record{Group: -2}))), "key group -2"},
		"headers that are not there": {
			frameOf(frameBatch, 1, append([]byte{1, 3, sameSource | hasValue, 0, 0, 0, 100}, make([]byte, 100)...)),
			"does not hold",
		},
		"a cut watermark":           {frameOf(frameWatermark, 1, []byte{0, 2}), "does not hold"},
		"a watermark the other way": {frameOf(frameWatermark, 4, appendWatermark(nil, record.Watermark{})), "channel 4"},
		"a barrier with a remainder": {
			frameOf(frameBarrier, 1, append(appendBarrier(nil, record.Barrier{}), 1)), "does not hold",
		},
	} {
		t.Run(name, func(t *testing.T) {
			conn, _, ended := peerOf(t)
			go func() { _, _ = io.Copy(io.Discard, conn) }()
			if _, err := conn.Write(c.frames); err != nil {
				t.Log(err) // the link may have ended before all was written
			}
			if err := <-ended; !errors.Is(err, ErrProtocol) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("ended with %v, want %q", err, c.want)
			}
		})
	}
}

// TestATornConnectionEndsTheLink cuts it after each byte of a few frames.
func TestATornConnectionEndsTheLink(t *testing.T) {
	frames := append(frameOf(frameBatch, 1, body(records(2, 3))),
		frameOf(frameBarrier, 1, appendBarrier(nil, record.Barrier{Attempt: 1}))...)
	for n := range frames {
		conn, _, ended := peerOf(t)
		if _, err := conn.Write(frames[:n]); err != nil {
			t.Fatal(err)
		}
		if err := conn.Close(); err != nil {
			t.Fatal(err)
		}
		if err := <-ended; err == nil || errors.Is(err, ErrProtocol) {
			t.Fatalf("cut after %d bytes: ended with %v", n, err)
		}
	}
}

// TestNoAllocationPerRecord encodes and decodes frames of a few hundred records.
func TestNoAllocationPerRecord(t *testing.T) {
	b := records(250, 100)
	var into spares
	var buf []byte
	n := testing.AllocsPerRun(100, func() {
		buf = appendBatch(buf[:0], b.Records, 0, 0)
		got, err := decodeBatch(buf, into.sized)
		if err != nil {
			t.Fatal(err)
		}
		into.put(got)
	})
	if n > 1 {
		t.Errorf("%v allocations for a frame", n)
	}
}

func FuzzBatch(f *testing.F) {
	f.Add(body(records(3, 5)))
	f.Add(body(batchOf(record.Record{
		Group: record.NoGroup, Headers: []record.Header{{Key: []byte("k")}, {Value: []byte{}}},
	})))
	f.Add([]byte{1, 0, 0})
	f.Add(body(batchOf(stampedRecords()...)))
	f.Fuzz(func(t *testing.T, from []byte) {
		b, err := decoded(from)
		if err != nil {
			return
		}
		if again, err := decoded(body(b)); err != nil || !reflect.DeepEqual(b.Records, again.Records) {
			t.Errorf("%v became %v (%v)", b.Records, again, err)
		}
	})
}

func FuzzBarrier(f *testing.F) {
	f.Add(appendBarrier(nil, record.Barrier{
		Checkpoint: 5, Attempt: 2, Final: true, Unsettled: true, Waiting: "\x05\x00\x80", Raised: 1_800_000_000_000,
		Next: record.Identity{TransactionalID: "job-0", ProducerID: 4, Epoch: 9},
	}))
	f.Fuzz(func(t *testing.T, body []byte) {
		b, err := decodeBarrier(body)
		if err != nil {
			return
		}
		if again, err := decodeBarrier(appendBarrier(nil, b)); err != nil || again != b {
			t.Errorf("%+v became %+v (%v)", b, again, err)
		}
	})
}
