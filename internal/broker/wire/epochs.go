package wire

import (
	"bufio"
	"encoding/binary"
	"time"
)

const (
	epochsKey = 23
	// EpochsVersion is the version of the request that this package sends, which Kafka 2.3
	// introduced. Earlier versions are for brokers only.
	EpochsVersion = 3
)

// EpochsRequest is an OffsetForLeaderEpoch request, which asks for the end offset of a leader
// epoch. If that is below the consumer's position, the log was truncated, even if it has grown
// since (KIP-320).
type EpochsRequest struct{ Partitions []EpochPartition }

// EpochPartition is one partition of an EpochsRequest.
type EpochPartition struct {
	Topic     string
	Partition int32
	// LeaderEpoch is the epoch of the current leader according to the metadata, or -1.
	LeaderEpoch int32
	// Epoch is the leader epoch whose end offset is requested: the epoch of the last record batch
	// that the consumer has read from the partition.
	Epoch int32
}

// Append appends the request to dst, as it is sent.
func (q *EpochsRequest) Append(dst []byte, h Header) []byte {
	start := len(dst)
	dst = h.append(dst, epochsKey, EpochsVersion)
	i32 := func(v int32) { dst = binary.BigEndian.AppendUint32(dst, uint32(v)) }
	i32(-1) // replica_id: the client is a consumer
	topics := byTopic(q.Partitions, func(p *EpochPartition) string { return p.Topic })
	i32(int32(len(topics)))
	for _, parts := range topics {
		dst = appendString(dst, parts[0].Topic)
		i32(int32(len(parts)))
		for _, p := range parts {
			i32(p.Partition)
			i32(p.LeaderEpoch)
			i32(p.Epoch)
		}
	}
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst
}

// EpochEnd is the answer for one partition.
type EpochEnd struct {
	Topic     string
	Partition int32
	// Code is Kafka's error code.
	Code int16
	// End is the offset after the last record of the requested epoch or an earlier one, or -1 if
	// the leader knows none.
	End int64
}

// ReadEpochs reads the response to an EpochsRequest. The caller has already read the response's
// size and correlation id, and size is the number of bytes that remain.
func ReadEpochs(src *bufio.Reader, size int) (ends []EpochEnd, throttle time.Duration, err error) {
	r := newReader(src, size)
	throttle = r.throttle()
	for range r.array(int(r.int32()), 6) {
		topic := r.string()
		for range r.array(int(r.int32()), 18) {
			e := EpochEnd{Topic: topic, Code: r.int16(), Partition: r.int32()}
			r.skip(4) // the epoch that was found
			e.End = r.int64()
			ends = append(ends, e)
		}
	}
	return ends, throttle, r.end()
}
