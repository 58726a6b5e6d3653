package provision

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/broker/kafka"
)

// consequences has the default settings that a topic can do without, each with what its absence
// means for the user.
var consequences = map[string]string{
	minCompactionLag: "weir rollback may leave wrong rows in it, which weir rebuild corrects",
	deleteRetention:  "a database that is behind for longer than the brokers keep tombstones can miss deletes",
}

// fallbacks lists the settings to leave out, in the order of the attempts.
var fallbacks = [][]string{{minCompactionLag}, {deleteRetention}, {minCompactionLag, deleteRetention}}

// createWithFallback creates a topic. If the cluster refuses its settings, it leaves out as few
// defaults as it can, and removes those from topic.Settings. The settings in chosen always stay.
func createWithFallback(
	ctx context.Context, cluster *kafka.Cluster, topic kafka.NewTopic, chosen map[string]string,
) (warnings []string, err error) {
	// A setting cannot be left out if the topic does not have it, or if the user has chosen it.
	stays := func(name string) bool { return topic.Settings[name] == "" || chosen[name] != "" }
	var omitted []string
	err = cluster.CreateTopic(ctx, topic)
	for _, names := range fallbacks {
		if !kafka.RefusesSettings(err) || slices.ContainsFunc(names, stays) {
			continue
		}
		omitted = names
		reduced := topic
		reduced.Settings = maps.Clone(topic.Settings)
		maps.DeleteFunc(reduced.Settings, func(name, _ string) bool { return slices.Contains(names, name) })
		err = cluster.CreateTopic(ctx, reduced)
	}
	if err != nil {
		return nil, err
	}

	for _, name := range omitted {
		warnings = append(warnings, fmt.Sprintf("the cluster refuses %s=%s, so topic %s was created without it; %s",
			name, topic.Settings[name], topic.Name, consequences[name]))
		delete(topic.Settings, name)
	}
	return warnings, nil
}
