// Package kafka is the client side of a Kafka cluster that the source and the sink share: settings,
// connections by broker and purpose, metadata, coordinator look-up, and the classes of error codes.
//
// It uses sarama as a wire layer only. sarama's own client is not used: its look-ups sleep and retry inside, and answer
// from a cache that outlives brokers. Retrying is left to the callers, who know what may wait.
//
// Three encoders are in use. For a Cluster, sarama connects, logs in, and encodes the requests for
// metadata, offsets, transactions and administration. Produce, Fetch and OffsetForLeaderEpoch use
// Weir's own encoding from package wire, on a connection that sarama has opened (stream.go).
// Commands and the rendezvous group use the franz-go client, with the same settings (franz.go).
//
// Terms:
//
//   - To cut a connection is to close its socket at once, which fails its pending requests.
//   - A class says what a caller can do about an error, such as retry or stop (errors.go).
//   - A refusal is a rejected login. A passing refusal is one that is worth a retry (logins.go).
//   - A remote is a further Kafka cluster that a job reads. Its topics have the qualified name
//     CLUSTER:TOPIC. The bare name is TOPIC alone, as that cluster knows it (remote.go).
//   - A need is the lowest version of an API that some feature requires (negotiate.go).
package kafka
