package wire

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
)

// Header is what every request begins with.
type Header struct {
	Correlation int32
	ClientID    string
}

// append writes the header behind room for the size of the request.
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

const (
	fetchKey = 1
	// fetchVersion is that of Kafka 2.3. Later ones add nothing that is of use here, but for topic ids in place of names.
	fetchVersion = 11
)

// FetchRequest asks for records as a read_committed consumer does: up to the last stable offset.
type FetchRequest struct {
	// MaxWait is how long the broker may wait for data, in milliseconds; MaxBytes bounds the response, but for one batch.
	MaxWait, MaxBytes int32
	// Partitions are read in their order until the response is full.
	Partitions []FetchPartition
}

// FetchPartition is one partition to read.
type FetchPartition struct {
	Topic     string
	Partition int32
	// LeaderEpoch is that of the metadata, -1 where it is not known.
	LeaderEpoch int32
	Offset      int64
	MaxBytes    int32
}

// readCommitted is the isolation level, and sessionless the epoch of a fetch that opens no session on the broker: with 0 each
// request would take a slot of its session cache (KIP-227).
const (
	readCommitted = 1
	sessionless   = -1
)

// Append appends the request to dst, as it is sent.
func (q *FetchRequest) Append(dst []byte, h Header) []byte {
	start := len(dst)
	dst = h.append(dst, fetchKey, fetchVersion)
	i32 := func(v int32) { dst = binary.BigEndian.AppendUint32(dst, uint32(v)) }
	i32(-1) // no replica
	i32(q.MaxWait)
	i32(1) // least bytes
	i32(q.MaxBytes)
	dst = append(dst, readCommitted)
	i32(0)
	i32(sessionless)
	topics := neighbours(q.Partitions)
	i32(int32(len(topics)))
	for _, parts := range topics {
		dst = appendString(dst, parts[0].Topic)
		i32(int32(len(parts)))
		for _, p := range parts {
			i32(p.Partition)
			i32(p.LeaderEpoch)
			dst = binary.BigEndian.AppendUint64(dst, uint64(p.Offset))
			dst = binary.BigEndian.AppendUint64(dst, ^uint64(0)) // the log start offset is for followers
			i32(p.MaxBytes)
		}
	}
	i32(0)                      // no topics to forget
	dst = appendString(dst, "") // no rack
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst
}

// neighbours puts together what comes one after the other of one topic. Others stay where they are: a batch that is larger than what is asked for comes only
// where nothing is before it.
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

// byTopic puts together what belongs to one topic, in the order in which topics and partitions first come.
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
	Code       int16
	Partitions []Fetched
	// next is where Partition begins to look.
	next int
}

// Fetched is what was read of one partition.
type Fetched struct {
	Topic                     string
	Partition                 int32
	Code                      int16
	HighWatermark, LastStable int64
	Aborted                   []Aborted
	// Records are record batches, the last of which may be cut. The memory is of this partition alone, and may go to reuse.GiveBack.
	Records []byte
}

// Aborted is a transaction that was aborted: batches of its producer from one offset on, up to the marker, do not count.
type Aborted struct{ ProducerID, FirstOffset int64 }

// TooLargeError says that a record batch makes a response larger than any that is taken. A broker sends the first one whole, however little was asked for.
type TooLargeError struct {
	Topic     string
	Partition int32
	// Size is that of the batch in bytes, Next the offset behind it.
	Size int
	Next int64
}

// Error says how to get past the batch, and how to have no more of them.
func (e *TooLargeError) Error() string {
	return fmt.Sprintf("a batch of %d bytes does not fit into the %d MiB that an answer may have; set max.message.bytes of the topic below that, "+
		"remove the records of %s-%d before offset %d with kafka-delete-records.sh, and accept the gap", e.Size, maxResponse>>20, e.Topic, e.Partition, e.Next)
}

// tooLarge finds the batch that is most of a response, without keeping any of it; nil where there is none.
func tooLarge(src *bufio.Reader, size int) error {
	r := reader{src: src, left: size}
	r.skip(10) // throttle, code and session
	for range r.array(int(r.int32()), 6) {
		topic := string(r.bytes(int(r.int16())))
		for range r.array(int(r.int32()), 42) {
			partition := r.int32()
			r.skip(26)                                 // the code and three offsets
			r.skip(16*r.array(int(r.int32()), 16) + 4) // what was aborted, and the preferred replica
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

// ReadFetch reads the response of size bytes to a fetch, behind its size and correlation id.
func ReadFetch(src *bufio.Reader, size int) (*FetchResponse, error) {
	r := newReader(src, size)
	if r.err != nil {
		return nil, cmp.Or(tooLarge(src, size), r.err)
	}
	r.skip(4) // a broker that throttles does so by itself
	resp := &FetchResponse{Code: r.int16()}
	r.skip(4) // no session
	for range r.array(int(r.int32()), 6) {
		topic := string(r.bytes(int(r.int16())))
		n := r.array(int(r.int32()), 42)
		resp.Partitions = slices.Grow(resp.Partitions, n)
		for range n {
			resp.Partitions = append(resp.Partitions, r.fetched(topic))
		}
	}
	return resp, r.end()
}

func (r *reader) fetched(topic string) Fetched {
	f := Fetched{Topic: topic, Partition: r.int32(), Code: r.int16(), HighWatermark: r.int64(), LastStable: r.int64()}
	r.skip(8) // the log start offset
	for range r.array(int(r.int32()), 16) {
		f.Aborted = append(f.Aborted, Aborted{ProducerID: r.int64(), FirstOffset: r.int64()})
	}
	r.skip(4) // the preferred replica, of which there is none without a rack
	f.Records = r.bytes(max(int(r.int32()), 0))
	return f
}

// Partition returns what was read of a partition, nil where the response was full before its turn came. Asked in the order of the
// request, which is that of brokers, it finds each at once.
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
