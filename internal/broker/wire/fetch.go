package wire

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"time"
)

// Header is what every request begins with.
type Header struct {
	Correlation int32
	ClientID    string
}

// append appends a placeholder for the request size, followed by the header.
func (h Header) append(dst []byte, key, version int16) []byte {
	dst = append(dst, 0, 0, 0, 0)
	dst = binary.BigEndian.AppendUint16(dst, uint16(key))
	dst = binary.BigEndian.AppendUint16(dst, uint16(version))
	dst = binary.BigEndian.AppendUint32(dst, uint32(h.Correlation))
	return appendString(dst, h.ClientID)
}

func appendString(dst []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(s))), s...)
}

const fetchKey = 1

// The versions of Fetch that this package encodes.
const (
	// OldestFetch is the first version with an isolation level (Kafka 0.11).
	OldestFetch = 4
	// NewestFetch is the version of Kafka 2.3. Later versions add nothing that Weir uses.
	NewestFetch = 11
)

// The versions of Fetch that added fields.
const (
	fetchLogStart    = 5
	fetchSessions    = 7
	fetchLeaderEpoch = 9
	fetchRack        = 11
)

// FetchRequest asks for records as a read_committed consumer does: up to the last stable offset.
type FetchRequest struct {
	// MaxWait is how long the broker may wait for data, in milliseconds. MaxBytes limits the size
	// of the response, except that the first batch always comes whole.
	MaxWait, MaxBytes int32
	// Partitions are read in their order until the response is full.
	Partitions []FetchPartition
	// Rack is the client's rack. Versions before 11 do not carry it.
	Rack string
	// Uncommitted selects the isolation level read_uncommitted.
	Uncommitted bool
}

// FetchPartition is one partition to read.
type FetchPartition struct {
	Topic     string
	Partition int32
	// LeaderEpoch is the epoch of the current leader according to the metadata, or -1.
	LeaderEpoch int32
	Offset      int64
	MaxBytes    int32
}

// The isolation levels.
const (
	readUncommitted = 0
	readCommitted   = 1
)

// sessionless is the epoch of a fetch that opens no session on the broker. With 0, each request would
// take a slot of the broker's session cache (KIP-227).
const sessionless = -1

// Append appends the request to dst, in a version from OldestFetch to NewestFetch.
func (q *FetchRequest) Append(dst []byte, version int16, h Header) []byte {
	start := len(dst)
	dst = h.append(dst, fetchKey, version)
	i32 := func(v int32) { dst = binary.BigEndian.AppendUint32(dst, uint32(v)) }
	i32(-1) // replica_id: the client is a consumer
	i32(q.MaxWait)
	i32(1) // min_bytes
	i32(q.MaxBytes)
	if q.Uncommitted {
		dst = append(dst, readUncommitted)
	} else {
		dst = append(dst, readCommitted)
	}
	if version >= fetchSessions {
		i32(0) // session_id
		i32(sessionless)
	}
	topics := neighbours(q.Partitions)
	i32(int32(len(topics)))
	for _, parts := range topics {
		dst = appendString(dst, parts[0].Topic)
		i32(int32(len(parts)))
		for i := range parts {
			dst = parts[i].append(dst, version)
		}
	}
	if version >= fetchSessions {
		i32(0) // no topics to forget
	}
	if version >= fetchRack {
		dst = appendString(dst, q.Rack)
	}
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst
}

func (p *FetchPartition) append(dst []byte, version int16) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(p.Partition))
	if version >= fetchLeaderEpoch {
		dst = binary.BigEndian.AppendUint32(dst, uint32(p.LeaderEpoch))
	}
	dst = binary.BigEndian.AppendUint64(dst, uint64(p.Offset))
	if version >= fetchLogStart {
		dst = binary.BigEndian.AppendUint64(dst, ^uint64(0)) // the log start offset is for followers
	}
	return binary.BigEndian.AppendUint32(dst, uint32(p.MaxBytes))
}

// neighbours groups consecutive partitions of the same topic. It preserves their order, because a
// broker returns an oversized batch only if it is the first in the response.
func neighbours(parts []FetchPartition) (groups [][]FetchPartition) {
	for len(parts) > 0 {
		n := 1
		for n < len(parts) && parts[n].Topic == parts[0].Topic {
			n++
		}
		groups, parts = append(groups, parts[:n]), parts[n:]
	}
	return groups
}

// byTopic groups items by topic, in order of first appearance.
func byTopic[T any](all []T, topic func(*T) string) (groups [][]T) {
	for i := range all {
		at := slices.IndexFunc(groups, func(g []T) bool { return topic(&g[0]) == topic(&all[i]) })
		if at < 0 {
			at = len(groups)
			groups = append(groups, make([]T, 0, len(all)-i))
		}
		groups[at] = append(groups[at], all[i])
	}
	return groups
}

// FetchResponse is the answer to a FetchRequest.
type FetchResponse struct {
	// Code is Kafka's error code for the request as a whole.
	Code int16
	// Throttle is throttle_time_ms. A broker that throttles a fetch returns no partitions.
	Throttle   time.Duration
	Partitions []Fetched
	// next is the index at which the method Partition starts its search: after its last hit.
	next int
}

// Fetched is what was read of one partition.
type Fetched struct {
	Topic                     string
	Partition                 int32
	Code                      int16 // Kafka's error code
	HighWatermark, LastStable int64
	Aborted                   []Aborted
	// PreferredReplica is the broker to fetch this partition from (KIP-392), or -1.
	PreferredReplica int32
	// Records holds record batches, the last of which may be incomplete. No other partition shares
	// this memory, so the caller may recycle it with reuse.GiveBack.
	Records []byte
}

// Aborted is an aborted transaction. A consumer skips the batches of the producer from FirstOffset
// up to the abort marker.
type Aborted struct{ ProducerID, FirstOffset int64 }

// TooLargeError means that one record batch makes a response exceed the size limit. A broker always
// sends the first batch whole, regardless of the requested size.
type TooLargeError struct {
	Topic     string
	Partition int32
	// Size is the size of the batch in bytes, and Next is the offset after it.
	Size int
	Next int64
}

// Error says how to get past the batch, and how to have no more of them.
func (e *TooLargeError) Error() string {
	return fmt.Sprintf("a batch of %d bytes does not fit into the %d MiB that an answer may have; "+
		"set max.message.bytes of the topic below that, "+
		"remove the records of %s-%d before offset %d with kafka-delete-records.sh, and accept the gap",
		e.Size, maxResponse>>20, e.Topic, e.Partition, e.Next)
}

// tooLarge looks for the cause of an oversized response, without buffering the response. It returns
// a *TooLargeError if the first batch of a partition takes more than half of the size. Otherwise it
// returns nil, or the error of reading.
func tooLarge(src *bufio.Reader, size int, version int16) error {
	r := reader{src: src, left: size}
	r.fetchHead(version)
	for range r.array(int(r.int32()), 6) {
		topic := r.string()
		for range r.array(int(r.int32()), fetchedBytes) {
			partition := r.fetchedHead(topic, version).Partition
			if n := max(int(r.int32()), 0); n <= size/2 {
				r.skip(n)
				continue
			}
			first, length := r.int64(), int(r.int32())
			r.skip(11) // leader epoch, magic, checksum and attributes
			last := first + int64(r.int32())
			if r.err != nil || length <= size/2 {
				return r.err
			}
			return &TooLargeError{Topic: topic, Partition: partition, Size: length, Next: last + 1}
		}
	}
	return r.err
}

// fetchedBytes is the least size of a partition in a fetch response of any version.
const fetchedBytes = 30

// ReadFetch reads the response of size bytes to a fetch, after its size and correlation id.
func ReadFetch(src *bufio.Reader, size int, version int16) (*FetchResponse, error) {
	r := newReader(src, size)
	if r.err != nil { // the response exceeds maxResponse
		return nil, cmp.Or(tooLarge(src, size, version), r.err)
	}
	resp := r.fetchHead(version)
	for range r.array(int(r.int32()), 6) {
		topic := r.string()
		n := r.array(int(r.int32()), fetchedBytes)
		resp.Partitions = slices.Grow(resp.Partitions, n)
		for range n {
			f := r.fetchedHead(topic, version)
			f.Records = r.bytes(max(int(r.int32()), 0))
			resp.Partitions = append(resp.Partitions, f)
		}
	}
	return resp, r.end()
}

// fetchHead reads the fields of a fetch response that precede its topics.
func (r *reader) fetchHead(version int16) *FetchResponse {
	resp := &FetchResponse{Throttle: r.throttle()}
	if version >= fetchSessions {
		resp.Code = r.int16()
		r.skip(4) // no session
	}
	return resp
}

// fetchedHead reads the fields of a partition that precede its records.
func (r *reader) fetchedHead(topic string, version int16) Fetched {
	f := Fetched{
		Topic: topic, Partition: r.int32(), Code: r.int16(), HighWatermark: r.int64(), LastStable: r.int64(),
		PreferredReplica: -1,
	}
	if version >= fetchLogStart {
		r.skip(8) // the log start offset
	}
	for range r.array(int(r.int32()), 16) {
		f.Aborted = append(f.Aborted, Aborted{ProducerID: r.int64(), FirstOffset: r.int64()})
	}
	if version >= fetchRack {
		f.PreferredReplica = r.int32()
	}
	return f
}

// Partition returns the data of a partition, or nil if the response has none, as when it was
// already full. Brokers respond in request order, so lookups in that order take constant time.
func (r *FetchResponse) Partition(topic string, partition int32) *Fetched {
	for i := range r.Partitions {
		at := (r.next + i) % len(r.Partitions)
		if p := &r.Partitions[at]; p.Partition == partition && p.Topic == topic {
			r.next = at + 1
			return p
		}
	}
	return nil
}
