package kafka

import (
	"context"
	"fmt"

	"github.com/IBM/sarama"
)

// Kafka's protocol does not tell a broker's product or release. This file infers from the APIs that
// a broker advertises whether it verifies transactional writes.

// Verification says whether a broker checks that a transactional write belongs to an open
// transaction (KIP-890, part 1). Without the check, a write that arrives after its transaction has
// ended becomes part of the next transaction, or hangs.
type Verification uint8

// What an ApiVersions response can establish about verification.
const (
	// VerificationUnknown is a Kafka-compatible broker, or Apache Kafka behind a proxy that hides
	// its release.
	VerificationUnknown Verification = iota
	// VerificationAbsent is Apache Kafka before 3.6.
	VerificationAbsent
	// VerificationSupported is a broker with KIP-890. A broker setting can still disable the check.
	VerificationSupported
)

// Fingerprint is what a broker's ApiVersions response reveals about its release.
type Fingerprint struct {
	Verification Verification
	// MetadataLevel is the highest supported level of the feature metadata.version, or 0.
	MetadataLevel int16
}

// Fingerprint sends ApiVersions to a broker. The request needs no ACL.
func (c *Cluster) Fingerprint(ctx context.Context, id int32) (Fingerprint, error) {
	resp, err := onBroker(ctx, c, id, func(b *sarama.Broker) (*sarama.ApiVersionsResponse, error) {
		return b.ApiVersions(&sarama.ApiVersionsRequest{Version: 3, ClientSoftwareName: "weir", ClientSoftwareVersion: "1"})
	})
	if err != nil {
		return Fingerprint{}, fmt.Errorf("request ApiVersions: %w", err)
	}
	if code := sarama.KError(resp.ErrorCode); code != sarama.ErrNoError {
		return Fingerprint{}, &Error{Op: "request ApiVersions", Code: code}
	}
	return fingerprintOf(resp), nil
}

// The API keys that fingerprints use.
const (
	printProduce                = 0
	printFetch                  = 1
	printLeaderAndISR           = 4
	printUpdateMetadata         = 6
	printAddPartitionsToTxn     = 24
	printWriteTxnMarkers        = 27
	printAlterReplicaLogDirs    = 34
	printDescribeQuorum         = 55
	printUnregisterBroker       = 64
	printConsumerGroupHeartbeat = 68
)

const (
	// verifyingAddPartitions is the version of AddPartitionsToTxn that a partition leader uses to
	// verify a write.
	verifyingAddPartitions = 4
	// metadataLevel36 is the first level of metadata.version in Kafka 3.6 (IBP_3_6_IV0).
	metadataLevel36 = 12
)

// advertised holds the version ranges of an ApiVersions response, by API key.
type advertised map[int16]sarama.ApiVersionsResponseKey

func (a advertised) has(keys ...int16) bool {
	for _, key := range keys {
		if _, ok := a[key]; !ok {
			return false
		}
	}
	return true
}

// fingerprintOf interprets an ApiVersions response. Either of two signs shows KIP-890: the
// verifying version of AddPartitionsToTxn, or a metadata.version of Kafka 3.6 or later. Without
// them, verification counts as absent only for a recognized old Apache Kafka, and else as unknown.
func fingerprintOf(resp *sarama.ApiVersionsResponse) Fingerprint {
	var f Fingerprint
	for _, feature := range resp.SupportedFeatures {
		if feature.Name == "metadata.version" {
			f.MetadataLevel = feature.MaxVersion
		}
	}
	apis := advertised{}
	for _, api := range resp.ApiKeys {
		apis[api.ApiKey] = api
	}
	switch {
	case apis[printAddPartitionsToTxn].MaxVersion >= verifyingAddPartitions, f.MetadataLevel >= metadataLevel36:
		f.Verification = VerificationSupported
	case apis.isOldApacheKafka(f.MetadataLevel):
		f.Verification = VerificationAbsent
	}
	return f
}

// isOldApacheKafka reports whether a broker without signs of KIP-890 is positively Apache Kafka
// before 3.6. Low versions alone prove nothing, because compatible brokers and proxies advertise
// them too. Each case therefore requires APIs that Apache Kafka uses inside its own cluster.
func (a advertised) isOldApacheKafka(metadataLevel int16) bool {
	switch {
	// Apache Kafka before 3.6 has WriteTxnMarkers, and lacks ConsumerGroupHeartbeat, which came
	// with 3.7.
	case !a.has(printWriteTxnMarkers), a.has(printConsumerGroupHeartbeat):
		return false
	case a.has(printLeaderAndISR, printUpdateMetadata): // ZooKeeper mode
		return true
	case metadataLevel > 0: // KRaft, 3.3 to 3.5
		return a.has(printDescribeQuorum) || a.has(printUnregisterBroker)
	}
	// KRaft, 2.8 to 3.2, has no metadata.version. It is recognized by its exact version ranges.
	produce, fetch := a[printProduce], a[printFetch]
	return a.has(printAlterReplicaLogDirs) && produce.MinVersion == 0 && produce.MaxVersion == 9 &&
		fetch.MinVersion == 0 && (fetch.MaxVersion == 12 || fetch.MaxVersion == 13)
}
