// Package wire is the part of Kafka's protocol that records travel in: record batches of format 2,
// and the requests Fetch and Produce. All else goes through a client library. Records are the
// exception because they dominate Weir's cost. A record is copied once, into the outgoing batch,
// and is read without an allocation of its own.
//
// # Data flow
//
//	Fetch response ─▶ ReadFetch: memory for each partition ─▶ Next: a Batch ─▶ Records ─▶ record.Record
//	record.Record ─▶ Builder.Add ─▶ Builder.Seal: a record batch ─▶ ProduceRequest.Buffers, which go out as they are
//
// A record is a view into the memory of its partition.
//
// The package also has the request OffsetForLeaderEpoch, and reads two responses of the handshake
// of a connection. Constants such as fetchKey are Kafka's API keys. A request starts with four
// bytes that hold the size of the rest. In a call such as r.array(length, 6), the number is the
// least size of an element in bytes, by which the length is checked.
//
// The format is documented at https://kafka.apache.org/documentation/#messageformat, the requests
// at https://kafka.apache.org/protocol. Whatever a broker sends may be damaged: every length is
// checked against what is there, and a batch against its checksum, before anything is allocated for
// it.
package wire
