// Package kafkastore keeps the files of checkpoints in one compacted Kafka topic.
//
// Once Create has returned, every process reads exactly those bytes until Remove is called. Of
// competing creates of a shared name, one wins. The numbered rules that comments refer to are in
// docs/internals/decisions/025-checkpoints-in-kafka.md.
//
//	partition 0       entries of names that several processes may create
//	partition 1       entries of names with one author
//	partitions 2 to 7 chunks; all chunks of a file are in one partition
//
// A Store has a view of each entry partition in memory, and reaches the brokers through a topicLog.
// Its only lasting goroutine checks the topic once a minute, from Prepare until Close.
package kafkastore
