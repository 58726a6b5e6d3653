package kafka

import (
	"fmt"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/wire"
)

// This file lists the request types of Kafka's protocol that a Cluster sends, with the versions
// that it needs. negotiate.go and session.go compare them with what a broker supports.

// API is the key of a request type in Kafka's protocol.
type API int16

// The APIs that Weir uses.
const (
	APIProduce              API = 0
	APIFetch                API = 1
	APIListOffsets          API = 2
	APIMetadata             API = 3
	APIOffsetCommit         API = 8
	APIOffsetFetch          API = 9
	APIFindCoordinator      API = 10
	APIDescribeGroups       API = 15
	APIListGroups           API = 16
	APISaslHandshake        API = 17
	APIVersions             API = 18
	APICreateTopics         API = 19
	APIInitProducerID       API = 22
	APIOffsetForLeaderEpoch API = 23
	APIAddPartitionsToTxn   API = 24
	APIAddOffsetsToTxn      API = 25
	APIEndTxn               API = 26
	APITxnOffsetCommit      API = 28
	APIDescribeConfigs      API = 32
	APISaslAuthenticate     API = 36
	APIDescribeCluster      API = 60
	APIDescribeProducers    API = 61
	APIDescribeTransactions API = 65
	APIListTransactions     API = 66

	noAPI API = -1
)

// The versions of Metadata that added fields.
const (
	metadataLeaderEpochs = 7
	metadataTopicIDs     = 10
)

// never is a version that no API reaches.
const never = 1<<15 - 1

// apiInfo describes an API.
type apiInfo struct {
	name string
	// oldest is the lowest version that Weir sends. release is the Kafka release that added it.
	oldest  int16
	release string
	// flexible is the first version whose response header has tagged fields.
	flexible int16
	// throttle is the first version whose response starts with throttle_time_ms.
	throttle int16
}

// apis describes each API, in the order of apiInfo's fields: name, oldest, release, flexible and
// throttle. If the oldest version is not simply the first usable one, a comment says what it adds.
var apis = map[API]apiInfo{ //nolint:gochecknoglobals // a constant that the language cannot write
	APIProduce:              {"Produce", wire.OldestProduce, "0.11", 9, never},
	APIFetch:                {"Fetch", wire.OldestFetch, "0.11", 12, 1},
	APIListOffsets:          {"ListOffsets", 2, "0.11", 6, 2}, // has an isolation level
	APIMetadata:             {"Metadata", 4, "0.11", 9, 3},    // does not create missing topics
	APIOffsetCommit:         {"OffsetCommit", 2, "0.9", 8, 3},
	APIOffsetFetch:          {"OffsetFetch", 1, "0.8.2", 6, 3},
	APIFindCoordinator:      {"FindCoordinator", 1, "0.11", 3, 1}, // finds transaction coordinators
	APIDescribeGroups:       {"DescribeGroups", 0, "0.9", 5, 1},
	APIListGroups:           {"ListGroups", 0, "0.9", 3, 1},
	APISaslHandshake:        {"SaslHandshake", 1, "1.0", never, never},
	APIVersions:             {"ApiVersions", 0, "0.10", never, never},
	APICreateTopics:         {"CreateTopics", 0, "0.10.1", 5, 2},
	APIInitProducerID:       {"InitProducerId", 0, "0.11", 2, 0},
	APIOffsetForLeaderEpoch: {"OffsetForLeaderEpoch", wire.EpochsVersion, "2.3", 4, 2},
	APIAddPartitionsToTxn:   {"AddPartitionsToTxn", 0, "0.11", 3, 0},
	APIAddOffsetsToTxn:      {"AddOffsetsToTxn", 0, "0.11", 3, 0},
	APIEndTxn:               {"EndTxn", 0, "0.11", 3, 0},
	APITxnOffsetCommit:      {"TxnOffsetCommit", 3, "2.5", 3, 0}, // is refused by a group with members
	APIDescribeConfigs:      {"DescribeConfigs", 0, "0.11", 4, 0},
	APISaslAuthenticate:     {"SaslAuthenticate", 0, "1.0", 2, never},
	APIDescribeCluster:      {"DescribeCluster", 0, "2.8", 0, 0},
	APIDescribeProducers:    {"DescribeProducers", 0, "2.8", 0, 0},
	APIDescribeTransactions: {"DescribeTransactions", 0, "3.0", 0, 0},
	APIListTransactions:     {"ListTransactions", 0, "3.0", 0, 0},
}

// String returns Kafka's name of the API.
func (a API) String() string {
	if info, known := apis[a]; known {
		return info.name
	}
	return fmt.Sprintf("API %d", int16(a))
}

// Need returns the oldest version of the API that Weir can use.
func (a API) Need() Need { return Need{API: a, Version: apis[a].oldest, Release: apis[a].release} }

// newest returns the highest version of an API that package wire encodes.
func (a API) newest() int16 {
	switch a {
	case APIProduce:
		return wire.NewestProduce
	case APIFetch:
		return wire.NewestFetch
	default:
		return apis[a].oldest
	}
}

// apiOf returns the API that has responses of the type of resp, or noAPI.
func apiOf(resp any) API {
	switch resp.(type) {
	case *sarama.OffsetResponse:
		return APIListOffsets
	case *sarama.MetadataResponse:
		return APIMetadata
	case *sarama.FindCoordinatorResponse:
		return APIFindCoordinator
	case *sarama.CreateTopicsResponse:
		return APICreateTopics
	case *sarama.InitProducerIDResponse:
		return APIInitProducerID
	case *sarama.DescribeConfigsResponse:
		return APIDescribeConfigs
	case *sarama.DescribeClusterResponse:
		return APIDescribeCluster
	case *sarama.DescribeProducersResponse:
		return APIDescribeProducers
	case *sarama.ListTransactionsResponse:
		return APIListTransactions
	}
	return noAPI
}
