// Package kafkastore keeps the files of checkpoints in one compacted Kafka topic.
//
// Once Create has returned, every process reads exactly those bytes until Remove is called. Of
// competing creates of a shared name, one wins. The numbered rules that comments refer to are in
// docs/internals/decisions/025-checkpoints-in-kafka.md.
//
// A file consists of chunks, which are records with its content, and an entry, which is a record
// with its name and the offsets of its chunks. The file exists if its entry counts. In partition 0,
// an entry counts only if it has landed at the offset that its writer expected, which decides a race
// for a name. A sync record is a write whose offset proves where a partition ends.
//
// The partitions hold:
//
//	partition 0       entries of names that several processes may create
//	partition 1       entries of names with one author
//	partitions 2 to 7 chunks; all chunks of a file are in one partition
//
// A Store has a view of each entry partition in memory, which is an index of the entries that it
// has read. It reaches the brokers through a topicLog.
//
// The only lasting goroutine checks the topic once a minute, from Prepare until Close.
package kafkastore
