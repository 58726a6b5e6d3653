// Package kafkatest gives tests a Kafka: the real broker, run by tests/broker/kafka.sh, or kfake within the process.
//
// Both come as an Endpoint, which creates topics, writes plain and transactional records and reads
// what is committed, so that one test body runs against either. It speaks to the broker through
// franz-go, and not through the client that Weir is built on: a fault of that client must not hide
// in the tests of it.
//
//	func TestIt(t *testing.T) {
//		k := kafkatest.Start(t, kafkatest.Nodes(3))     // or kafkatest.Fake(t)
//		in := k.CreateTopic("in", 6)
//		k.Produce(in, kafkatest.Record{Partition: 2, Value: []byte("x")})
//		k.Kill(k.Leader(in, 2))
//		…
//	}
//
// The variable KAFKA_VERSION chooses the release of the real broker; see Release.
//
// # Who ends the brokers
//
// The tests of one package share a cluster for each set of options, because a start takes seconds.
// The cluster stops when the test process exits, even after a crash: a guard process holds the
// other end of a pipe, and wipes the cluster when the pipe closes. To keep clusters running between
// runs, start them with kafka.sh in the subdirectories nodes-1 and nodes-3 of the directory that
// WEIR_TEST_CLUSTERS names. Start uses those, without a guard, if Nodes is the only option.
package kafkatest
