package wire

import (
	"bufio"
	"encoding/binary"
	"net"
	"time"
)

const (
	produceKey = 0
	// OldestProduce is the first version with record batches and transactions (Kafka 0.11).
	OldestProduce = 3
	// NewestProduce is the highest version that this package supports. In that version, a broker
	// that is not the leader of a partition names the current leader in its response (KIP-951).
	NewestProduce = 10
)

// The versions of Produce that added fields or changed the encoding.
const (
	produceLogStart     = 5
	produceRecordErrors = 8
	produceFlexible     = 9
)

// ProduceRequest writes record batches, acknowledged by all replicas in sync.
type ProduceRequest struct {
	// TransactionalID applies to all batches. It is "" if they belong to no transaction.
	TransactionalID string
	// Timeout is how long the leader may wait for its replicas, in milliseconds.
	Timeout int32
	Batches []PartitionBatch
}

// PartitionBatch is a sealed record batch for one partition.
type PartitionBatch struct {
	Topic     string
	Partition int32
	Data      []byte
}

// smallBatch is the size below which a batch is copied into the request, which is cheaper than a
// separate buffer.
const smallBatch = 4 << 10

// frame is a request as a list of buffers: encoded fields, and references to record batches.
type frame struct {
	// pieces are the finished buffers, and size is the sum of their lengths. text has the bytes
	// that were encoded since the last piece.
	pieces net.Buffers
	text   []byte
	size   int
	// flexible is true if lengths are varints and structures end with tagged fields (KIP-482).
	flexible bool
}

// length writes the length of an array or of a byte string.
func (f *frame) length(n int) {
	if f.flexible {
		f.text = binary.AppendUvarint(f.text, uint64(n+1))
	} else {
		f.text = binary.BigEndian.AppendUint32(f.text, uint32(n))
	}
}

// string writes s, or null if s is empty.
func (f *frame) string(s string) {
	n := len(s)
	if n == 0 {
		n = -1
	}
	if f.flexible {
		f.length(n)
	} else {
		f.text = binary.BigEndian.AppendUint16(f.text, uint16(n))
	}
	f.text = append(f.text, s...)
}

// noTags ends a structure with an empty list of tagged fields, if the version has those.
func (f *frame) noTags() {
	if f.flexible {
		f.text = append(f.text, 0)
	}
}

// batch writes a record batch with its length. A large batch is not copied, and becomes a piece of
// its own.
func (f *frame) batch(data []byte) {
	f.length(len(data))
	if len(data) < smallBatch {
		f.text = append(f.text, data...)
		return
	}
	f.cut()
	f.pieces = append(f.pieces, data)
	f.size += len(data)
}

// cut finishes f.text as a piece. Later fields continue in the rest of the same buffer.
func (f *frame) cut() {
	f.pieces = append(f.pieces, f.text)
	f.size += len(f.text)
	f.text = f.text[len(f.text):]
}

// Buffers returns the encoded request. It overwrites scratch with the request's fields, and
// allocates if scratch is too small. Only small batches are copied.
func (q *ProduceRequest) Buffers(scratch []byte, version int16, h Header) net.Buffers {
	f := frame{text: h.append(scratch[:0], produceKey, version), flexible: version >= produceFlexible}
	f.noTags()
	f.string(q.TransactionalID)
	f.text = append(f.text, 0xff, 0xff) // acks=all
	f.text = binary.BigEndian.AppendUint32(f.text, uint32(q.Timeout))
	topics := byTopic(q.Batches, func(b *PartitionBatch) string { return b.Topic })
	f.length(len(topics))
	for _, batches := range topics {
		f.string(batches[0].Topic)
		f.length(len(batches))
		for _, b := range batches {
			f.text = binary.BigEndian.AppendUint32(f.text, uint32(b.Partition))
			f.batch(b.Data)
			f.noTags()
		}
		f.noTags()
	}
	f.noTags()
	f.cut()
	binary.BigEndian.PutUint32(f.pieces[0], uint32(f.size-4))
	return f.pieces
}

// ProduceResponse is the answer to a ProduceRequest.
type ProduceResponse struct {
	Partitions []Produced
	// Throttle is throttle_time_ms: the broker reads no request on this connection for that long.
	Throttle time.Duration
	// Brokers are the addresses of leaders named in Partitions, by broker id.
	Brokers map[int32]Address
	// next is the index at which the method Partition starts its search, just after the previous
	// match. A caller that asks in the order of the response thus finds each partition at once.
	next int
}

// Produced is the answer for one partition.
type Produced struct {
	Topic     string
	Partition int32
	Code      int16 // Kafka's error code
	// Offset is that of the batch's first record.
	Offset int64
	// Leader and LeaderEpoch are the leader hint of a NOT_LEADER_OR_FOLLOWER response, or -1.
	Leader, LeaderEpoch int32
	// RecordErrors are the broker's messages about the records that it refused, by index in the batch.
	RecordErrors map[int]string
}

// Address is where a broker listens.
type Address struct {
	Host string
	Port int32
}

// ReadProduce reads the response to a ProduceRequest. The caller has already read the response's
// size and correlation id, and size is the number of bytes that remain.
func ReadProduce(src *bufio.Reader, size int, version int16) (*ProduceResponse, error) {
	r := newReader(src, size)
	r.flexible = version >= produceFlexible
	r.tags(nil)
	resp := &ProduceResponse{}
	for range r.array(r.length(), 3) {
		topic := r.string()
		for range r.array(r.length(), 22) {
			resp.Partitions = append(resp.Partitions, r.produced(topic, version))
		}
		r.tags(nil)
	}
	resp.Throttle = r.throttle()
	r.tags(func(tag int) {
		if tag == 0 { // node_endpoints
			resp.Brokers = r.addresses()
		}
	})
	return resp, r.end()
}

// produced reads the response for one partition of topic.
func (r *reader) produced(topic string, version int16) Produced {
	p := Produced{Topic: topic, Partition: r.int32(), Code: r.int16(), Offset: r.int64(), Leader: -1, LeaderEpoch: -1}
	r.skip(8) // the log append time
	if version >= produceLogStart {
		r.skip(8) // the log start offset
	}
	if version < produceRecordErrors {
		return p
	}
	for range r.array(r.length(), 6) { // which records were refused
		if p.RecordErrors == nil {
			p.RecordErrors = map[int]string{}
		}
		index := int(r.int32())
		p.RecordErrors[index] = r.string()
		r.tags(nil)
	}
	_ = r.string() // error_message
	r.tags(func(tag int) {
		if tag == 0 { // current_leader
			p.Leader, p.LeaderEpoch = r.int32(), r.int32()
		}
	})
	return p
}

// addresses reads the brokers of the tagged field node_endpoints.
func (r *reader) addresses() map[int32]Address {
	all := map[int32]Address{}
	for range r.array(r.length(), 11) {
		id := r.int32()
		all[id] = Address{Host: r.string(), Port: r.int32()}
		_ = r.string() // the rack
		r.tags(nil)
	}
	return all
}

// Partition returns the answer for a partition, nil where there is none.
func (r *ProduceResponse) Partition(topic string, partition int32) *Produced {
	for i := range r.Partitions {
		at := (r.next + i) % len(r.Partitions)
		if p := &r.Partitions[at]; p.Partition == partition && p.Topic == topic {
			r.next = at + 1
			return p
		}
	}
	return nil
}
