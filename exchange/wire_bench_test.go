//go:build unix

package exchange

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/tests/guard"
)

// BenchmarkAgainstKafka compares what a record costs the instances on its way between two of them,
// through the exchange, with what it would cost them through a topic: sarama's codec and
// connections, for producing and for fetching. Both write and read the same records in the same
// batches. What stands for the broker is another process, whose time does not count.
func BenchmarkAgainstKafka(b *testing.B) {
	for _, c := range []struct{ size, perBatch int }{{100, 1000}, {100, 100}, {1024, 1000}, {1024, 100}} {
		var exchanged, produced float64
		b.Run(fmt.Sprintf("exchange/value=%d/batch=%d", c.size, c.perBatch), func(b *testing.B) {
			exchanged = benchLink(b, c.size, c.perBatch)
		})
		b.Run(fmt.Sprintf("sarama/value=%d/batch=%d", c.size, c.perBatch), func(b *testing.B) {
			produced = benchWire(b, c.size, c.perBatch)
			b.ReportMetric(exchanged/produced, "exchange/sarama")
		})
		if produced > 0 && exchanged > produced {
			b.Errorf("value=%d/batch=%d: %.0f ns through the exchange, %.0f through sarama",
				c.size, c.perBatch, exchanged, produced)
		}
	}
}

const (
	wireTopic  = "topic"
	wireWindow = 5
	// wireFetch is what a fetch asks for, as Weir's consumer does by default.
	wireFetch = 1 << 20
)

// benchWire sends records to a topic, fetches them, and returns the nanoseconds on a processor that each of them took.
func benchWire(b *testing.B, size, perBatch int) float64 {
	address := startPeer(b)
	to, from := wireConnection(b, address), wireConnection(b, address)
	template := records(perBatch, size)
	list := make([]*sarama.Record, perBatch)
	for i, r := range template.Records {
		list[i] = &sarama.Record{
			Key: r.Key, Value: r.Value, OffsetDelta: int64(i), TimestampDelta: time.Duration(r.Timestamp) * time.Millisecond,
		}
	}
	batches := b.N/perBatch + 1
	b.ReportAllocs()
	b.SetBytes(int64(size) + 8)
	first, done := make(chan struct{}), make(chan struct{})
	b.ResetTimer()
	before := guard.Processor()
	go func() {
		defer close(done)
		produceWire(b, to, list, batches, first)
	}()
	<-first // from now on the peer has what may be fetched
	fetchWire(b, from, batches*perBatch)
	<-done
	cpu := float64(guard.Processor()-before) / float64(batches*perBatch)
	b.ReportMetric(cpu, "cpu-ns/op")
	return cpu
}

// produceWire sends list once for each batch, and closes first at the first acknowledgement. It
// returns when all batches are acknowledged.
func produceWire(b *testing.B, to *sarama.Broker, list []*sarama.Record, batches int, first chan struct{}) {
	window := make(chan struct{}, wireWindow)
	for n := range batches {
		req := &sarama.ProduceRequest{Version: 7, RequiredAcks: sarama.WaitForAll, Timeout: 10_000}
		req.AddBatch(wireTopic, 0, &sarama.RecordBatch{
			Version: 2, FirstTimestamp: time.UnixMilli(1), MaxTimestamp: time.UnixMilli(1),
			LastOffsetDelta: int32(len(list) - 1), Records: list,
		})
		window <- struct{}{}
		err := to.AsyncProduce(req, func(_ *sarama.ProduceResponse, err error) {
			if err != nil {
				b.Error(err)
			}
			if n == 0 {
				close(first)
			}
			<-window
		})
		if err != nil {
			b.Error(err)
			return
		}
	}
	for range wireWindow {
		window <- struct{}{}
	}
}

// fetchWire fetches n records and reads each.
func fetchWire(b *testing.B, from *sarama.Broker, n int) {
	var bytes int
	for offset := int64(0); offset < int64(n); {
		req := &sarama.FetchRequest{Version: 11, MaxBytes: wireFetch, MinBytes: 1, MaxWaitTime: 100}
		req.AddBlock(wireTopic, 0, offset, wireFetch, -1)
		resp, err := from.Fetch(req)
		if err != nil {
			b.Error(err)
			return
		}
		for _, set := range resp.GetBlock(wireTopic, 0).RecordsSet {
			for _, r := range set.RecordBatch.Records {
				bytes += len(r.Key) + len(r.Value)
			}
			offset = set.RecordBatch.FirstOffset + int64(len(set.RecordBatch.Records))
		}
	}
	if bytes == 0 {
		b.Error("nothing was fetched")
	}
}

func wireConnection(b *testing.B, address string) *sarama.Broker {
	b.Helper()
	conf := sarama.NewConfig()
	conf.Version, conf.ApiVersionsRequest, conf.Net.MaxOpenRequests = sarama.V2_8_0_0, false, wireWindow
	c := sarama.NewBroker(address)
	if err := c.Open(conf); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = c.Close() })
	return c
}

// peerVariable makes the test binary be the peer.
const peerVariable = "WEIR_TEST_PEER"

// startPeer starts what stands for the broker, and returns its address.
func startPeer(b *testing.B) string {
	b.Helper()
	cmd := exec.CommandContext(b.Context(), os.Args[0], "-test.run=^TestPeer$")
	cmd.Env, cmd.Stderr = append(os.Environ(), peerVariable+"=1"), os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		b.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = cmd.Wait() }) // it ends when its connections do
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		b.Fatal(err)
	}
	return strings.TrimSpace(line)
}

// TestPeer is the other process of BenchmarkAgainstKafka: it takes batches, and answers every fetch
// with copies of the first one.
func TestPeer(t *testing.T) {
	if os.Getenv(peerVariable) == "" {
		t.Skip("it is the other process of a benchmark")
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	fmt.Println(l.Addr())
	defer l.Close()
	var p peer
	var serving sync.WaitGroup
	for range 2 {
		conn, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		serving.Go(func() {
			if err := p.serve(conn); !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
				t.Error(err)
			}
		})
	}
	serving.Wait()
}

// peer answers a producer and, once that has sent something, a consumer.
type peer struct {
	// answer is the body of a response to a fetch at offset 0. batches has the position of each
	// batch in it, and records is the number of records per batch.
	answer  []byte
	batches []int
	records int64
}

// serve answers requests until the other side closes the connection.
func (p *peer) serve(conn net.Conn) error {
	for in := bufio.NewReaderSize(conn, 1<<20); ; {
		size := make([]byte, 4)
		if _, err := io.ReadFull(in, size); err != nil {
			return err
		}
		req := make([]byte, binary.BigEndian.Uint32(size))
		if _, err := io.ReadFull(in, req); err != nil {
			return err
		}
		resp, err := p.respond(req)
		if err == nil {
			_, err = conn.Write(resp)
		}
		if err != nil {
			return err
		}
	}
}

// respond returns the response to a request, with its length and correlation id.
func (p *peer) respond(req []byte) ([]byte, error) {
	body := req[10+binary.BigEndian.Uint16(req[8:]):] // behind the client's name
	out := append(make([]byte, 4), req[4:8]...)
	if binary.BigEndian.Uint16(req) == uint16(kmsg.Produce) {
		if p.answer == nil {
			if err := p.learn(body); err != nil {
				return nil, err
			}
		}
		out = (&kmsg.ProduceResponse{
			Version: 7, Topics: []kmsg.ProduceResponseTopic{
				{Topic: wireTopic, Partitions: make([]kmsg.ProduceResponseTopicPartition, 1)},
			},
		}).AppendTo(out)
	} else {
		offset, err := fetchedFrom(body)
		if err != nil {
			return nil, err
		}
		begin := len(out)
		out = append(out, p.answer...)
		for i, at := range p.batches {
			binary.BigEndian.PutUint64(out[begin+at:], uint64(offset+int64(i)*p.records))
		}
	}
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	return out, nil
}

// learn makes the answer to fetches out of the first batch.
func (p *peer) learn(body []byte) error {
	var r kmsg.ProduceRequest
	r.Version = 7
	if err := r.ReadFrom(body); err != nil {
		return err
	}
	batch := r.Topics[0].Partitions[0].Records
	p.records = int64(binary.BigEndian.Uint32(batch[57:]))
	var all []byte
	for len(all) == 0 || len(all)+len(batch) <= wireFetch {
		all = append(all, batch...)
	}
	part := kmsg.FetchResponseTopicPartition{
		RecordBatches: all, HighWatermark: 1 << 40, LastStableOffset: 1 << 40, PreferredReadReplica: -1,
	}
	resp := kmsg.FetchResponse{
		Version: 11,
		Topics:  []kmsg.FetchResponseTopic{{Topic: wireTopic, Partitions: []kmsg.FetchResponseTopicPartition{part}}},
	}
	p.answer = resp.AppendTo(nil)
	for at := len(p.answer) - len(all); at < len(p.answer); at += len(batch) {
		p.batches = append(p.batches, at)
	}
	return nil
}

var errNoPartition = errors.New("a fetch names no partition")

func fetchedFrom(body []byte) (int64, error) {
	var r kmsg.FetchRequest
	r.Version = 11
	if err := r.ReadFrom(body); err != nil {
		return 0, err
	}
	if len(r.Topics) == 0 || len(r.Topics[0].Partitions) == 0 {
		return 0, errNoPartition
	}
	return r.Topics[0].Partitions[0].FetchOffset, nil
}
