// Package ledgertopic creates the ledger, the topic with the commit records of a job.
package ledgertopic

import (
	"context"
	"maps"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
)

// Settings returns the topic settings that keep the ledger small. Only the last commit record
// of each job matters, so segments are rolled and compacted early. Retention is unlimited, in case
// somebody adds delete to cleanup.policy.
func Settings() kafka.Settings {
	return kafka.Settings{
		"cleanup.policy":            "compact",
		"compression.type":          "producer",
		"retention.ms":              "-1",
		"retention.bytes":           "-1",
		"segment.ms":                strconv.FormatInt(time.Hour.Milliseconds(), 10),
		"segment.bytes":             strconv.Itoa(16 << 20),
		"min.cleanable.dirty.ratio": "0.1",
	}
}

// Create creates the ledger. Managed services may refuse some topic settings. Create then tries
// again with only cleanup.policy and a given min.insync.replicas. It removes the other settings from
// t.Settings.
//
// refusal is the cluster's first response if the settings were refused, and nil otherwise. err is
// the outcome of the last try.
func Create(ctx context.Context, cluster *kafka.Cluster, t kafka.NewTopic) (refusal, err error) {
	refusal = cluster.CreateTopic(ctx, t)
	if !kafka.RefusesSettings(refusal) {
		return nil, refusal
	}

	const minInSync = "min.insync.replicas"
	maps.DeleteFunc(t.Settings, func(name, _ string) bool { return name != "cleanup.policy" && name != minInSync })
	return refusal, cluster.CreateTopic(ctx, t)
}
