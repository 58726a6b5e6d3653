package kafkastore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
)

// This file creates the store's topic, reads its properties, and judges whether they are safe for
// checkpoints.

// The names of the topic's settings.
const (
	cleanupPolicy    = "cleanup.policy"
	timestampType    = "message.timestamp.type"
	uncleanElection  = "unclean.leader.election.enable"
	deleteRetention  = "delete.retention.ms"
	maxMessageBytes  = "max.message.bytes"
	maxCompactionLag = "max.compaction.lag.ms"
	minInSync        = "min.insync.replicas"
)

const (
	// leastMessageBytes is the smallest max.message.bytes that leaves room for a chunk.
	leastMessageBytes = 300 << 10
	// leastRetention is the smallest delete.retention.ms. It leaves a process the time to read an
	// entry partition before tombstones disappear.
	leastRetention = time.Minute
)

// TopicSettings returns the settings of a new topic.
func TopicSettings() kafka.Settings {
	all := optionalSettings()
	all[cleanupPolicy] = "compact"
	all[timestampType] = "LogAppendTime"
	return all
}

// optionalSettings returns the settings that are left out if the brokers refuse them. segment.ms
// bounds what a new process reads, because Kafka does not compact the active segment.
//
// max.compaction.lag.ms makes Kafka free the chunks of removed files within an hour. Otherwise it
// compacts a partition only once half of its bytes were written since the last compaction. Removing
// a large savepoint would not trigger that, because its tombstones are only a few bytes.
func optionalSettings() kafka.Settings {
	return kafka.Settings{
		uncleanElection: "false", deleteRetention: "3600000", "segment.bytes": "67108864", "segment.ms": "600000",
		maxCompactionLag: "3600000",
	}
}

// CreateTopic creates the topic of a store, and removes from t.Settings the optional settings that
// the brokers refuse.
func CreateTopic(ctx context.Context, cluster *kafka.Cluster, t kafka.NewTopic) error {
	err := cluster.CreateTopic(ctx, t)
	if !kafka.RefusesSettings(err) {
		return err
	}

	wanted := maps.Clone(t.Settings)
	optional := slices.Sorted(maps.Keys(optionalSettings()))
	for _, name := range optional {
		delete(t.Settings, name)
	}

	// A dry run for each optional setting finds out which ones the brokers accept.
	trial := t
	trial.ValidateOnly = true
	for _, name := range optional {
		t.Settings[name] = wanted[name]
		err := cluster.CreateTopic(ctx, trial)
		if kafka.RefusesSettings(err) {
			delete(t.Settings, name)
		} else if err != nil {
			return err
		}
	}
	return cluster.CreateTopic(ctx, t)
}

// ensureTopic creates the topic if it is missing.
func (l *brokerLog) ensureTopic(ctx context.Context) error {
	exists, err := l.cluster().Exists(ctx, l.topic)
	if err != nil {
		return l.lookupFailed(err)
	}
	if exists {
		return nil
	}

	topic := kafka.NewTopic{Name: l.topic, Partitions: Partitions, Settings: TopicSettings()}
	var refusal error
	if l.beforeCreate != nil {
		refusal = l.beforeCreate(ctx, l.cluster())
	}

	// beforeCreate may forbid the creation, but that matters only if the topic is really missing.
	// Only the controller knows that for certain, so the request is still sent to it, as a dry run.
	topic.ValidateOnly = refusal != nil
	err = CreateTopic(ctx, l.cluster(), topic)
	// The topic is missing, or this user may not create it. If it exists after all, the refusal of
	// beforeCreate does not apply.
	if refusal != nil && (err == nil || errors.Is(err, kafka.ErrTopicDenied)) {
		return refusal
	}
	if err == nil || errors.Is(err, kafka.ErrTopicExists) {
		err = l.cluster().AwaitTopic(ctx, l.topic)
	} else {
		err = fmt.Errorf("%w; create the topic with weir topics create, or %s", err, otherStore)
	}
	if err != nil {
		return l.classify(err)
	}
	return nil
}

// otherStore is the way on for a job that cannot have its topic.
const otherStore = "set checkpoint.store to a bucket or a directory"

// lookupFailed classifies the error of a metadata request. It reports a failed connection to a
// broker as a kafka.ConnectError.
func (l *brokerLog) lookupFailed(err error) error {
	if kafka.OfBroker(err) {
		err = &kafka.ConnectError{Cause: err}
	}
	return l.classify(err)
}

// describe implements topicLog. The number of replicas is that of the partition with the fewest.
func (l *brokerLog) describe(ctx context.Context) (*topicInfo, error) {
	if err := l.cluster().Look(ctx, l.topic); err != nil {
		return nil, l.lookupFailed(err)
	}
	topic, err := l.cluster().Topic(ctx, l.topic)
	if err != nil {
		return nil, l.lookupFailed(err)
	}
	settings, err := l.cluster().TopicSettings(ctx, []string{l.topic},
		cleanupPolicy, timestampType, uncleanElection, deleteRetention, maxMessageBytes, minInSync)
	if err != nil {
		return nil, l.classify(err)
	}

	info := &topicInfo{
		name: l.topic, id: topic.ID, partitions: len(topic.Partitions), replicas: len(topic.Partitions[0].Replicas),
		settings: settings[l.topic], brokers: l.cluster().Brokers(),
	}
	for _, p := range topic.Partitions {
		info.replicas = min(info.replicas, len(p.Replicas))
	}
	return info, nil
}

// topicInfo holds the properties of the topic. A setting that the brokers do not report is absent.
type topicInfo struct {
	name                 string
	id                   id
	partitions, replicas int
	settings             kafka.Settings
	brokers              []string
}

// differsFrom reports whether other is the ID of another topic. Some services report no IDs.
func (t *topicInfo) differsFrom(other id) bool { return t.id != other && t.id != id{} && other != id{} }

// number returns the value of a numeric setting. If the brokers report none, it returns the
// parameter absent.
func (t *topicInfo) number(setting string, absent int64) int64 {
	n, err := strconv.ParseInt(t.settings[setting], 10, 64)
	if err != nil {
		return absent
	}
	return n
}

// retention returns a time for which the brokers keep a tombstone at least. It is a lower bound,
// and at most an hour. A view that has not been read to its end for half that time starts again,
// because it might miss a removal.
func (t *topicInfo) retention() time.Duration {
	hour := time.Hour.Milliseconds()
	millis := t.number(deleteRetention, hour)
	if millis < 0 { // forever, on Redpanda
		millis = hour
	}
	return time.Duration(min(millis, hour)) * time.Millisecond
}

// refusal returns why no file may be written to the topic, or nil.
func (t *topicInfo) refusal() error {
	if t.partitions < Partitions {
		return refusedf("topic %s has %d partitions, and a checkpoint store needs %d; name a topic that does not "+
			"exist, and Weir creates it", t.name, t.partitions, Partitions)
	}

	var problems, fixes []string
	require := func(ok bool, setting, value, effect string) {
		if !ok {
			problems = append(problems, fmt.Sprintf("%s=%s %s", setting, t.settings[setting], effect))
			fixes = append(fixes, setting+"="+value)
		}
	}
	require(t.settings[cleanupPolicy] == "compact", cleanupPolicy, "compact", "lets Kafka delete files that are in use")
	require(t.settings[timestampType] != "CreateTime", timestampType, "LogAppendTime",
		"lets a wrong clock delete a running upload")
	require(t.settings[uncleanElection] != "true", uncleanElection, "false", "lets Kafka lose acknowledged files")
	require(t.number(maxMessageBytes, leastMessageBytes) >= leastMessageBytes, maxMessageBytes, "1048588",
		"is less than the 300 KiB that a chunk needs")
	require(t.retention() >= leastRetention, deleteRetention, "3600000", "lets a reader miss removals")
	if len(problems) == 0 {
		return nil
	}

	return refusedf("topic %s cannot hold checkpoints: %s; if no other application uses the topic, "+
		"run: kafka-configs.sh --bootstrap-server %s --alter --entity-type topics --entity-name %s --add-config %s",
		t.name, strings.Join(problems, ", and "), strings.Join(t.brokers, ","), t.name, strings.Join(fixes, ","))
}

// warnings returns the risks of the topic's replication.
func (t *topicInfo) warnings() []string {
	if t.replicas == 1 && kafka.IsDevelopment(t.brokers) {
		return nil
	}

	cause := "has one replica"
	if t.replicas > 1 {
		if t.settings[minInSync] != "1" {
			return nil
		}
		cause = "has min.insync.replicas=1"
	}
	return []string{fmt.Sprintf("the checkpoint topic %s %s, so a power cut of one broker can lose a committed "+
		"checkpoint; in production, use three replicas and min.insync.replicas=2", t.name, cause)}
}
