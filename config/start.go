package config

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// startProperty describes the key start of a source: where it begins to read without a checkpoint.
func startProperty() property {
	return property{
		Name: "start", Form: verb.StringOrMap,
		Doc: "Start position of a source that has no offsets in a checkpoint: earliest (the default), latest, " +
			"a time such as 2026-01-31T08:00:00Z or 2026-01-31 (UTC), a duration before the first start such as -1h, " +
			"or {group: NAME}. Partitions that are added later are read from their beginning.",
		Keys: []property{
			{
				Name: "group", Required: true, Doc: "Consumer group whose committed offsets are the start. " +
					"The job waits until the group has no members.",
			},
			{
				Name: "otherwise", Enum: fallbackStarts(), Doc: "Start of a partition in which the group has " +
					"no offset: earliest or latest. Without this key, such a partition is an error.",
			},
			{
				Name: "optional", Enum: []string{"true", "false"}, Doc: "With true, otherwise also applies if the " +
					"group has no offset at all for the source. By default that is an error, because the name may be wrong.",
			},
		},
	}
}

func fallbackStarts() []string { return []string{"earliest", "latest"} }

// start reads the key start of a source, which is at path. Its value is a text such as earliest, or
// a section that names a consumer group.
func (d *document) start(path string, a verb.Arg) topology.Start {
	if a.Items == nil {
		start, err := topology.ParseStart(a.Text)
		if err != nil {
			d.fault(d.nodes[path], path, "%v, or {group: NAME}", err)
		}
		return start
	}
	start := topology.Start{Group: a.Get("group").Text, Otherwise: a.Get("otherwise").Text}
	if strings.TrimSpace(start.Group) == "" {
		d.fault(d.nodes[path], path+".group", "is missing, expected the consumer group whose offsets are the start")
	}
	if at := path + ".otherwise"; start.Otherwise != "" && !slices.Contains(fallbackStarts(), start.Otherwise) {
		d.fault(d.nodes[at], at, "%q is not a start for partitions without an offset, expected earliest or latest",
			start.Otherwise)
	}

	optional := a.Get("optional").Text
	start.Optional = optional == "true" && start.Otherwise != ""
	// This catches a value that is not a boolean, and true without otherwise, which has no start to
	// use.
	if at := path + ".optional"; optional != "" && optional != "false" && !start.Optional {
		d.fault(d.nodes[at], at, "expected false, or true beside the key otherwise")
	}
	return start
}

// validateStartGroups refuses a source whose start.group is also the group in which the job
// publishes its offsets. A start group holds the offsets of another application, and Weir does not
// overwrite those. The job would thus publish no offsets, and its lag could not be monitored.
func (c *Config) validateStartGroups(check checker) {
	for _, s := range c.Spec.Sources {
		// The start group of a source in another Kafka cluster is in that cluster too, so it may
		// have the same name as the job's group.
		remote := subscription.IsRemote(s.Topic + s.TopicPattern)
		check(remote || s.Start.Group == "" || s.Start.Group != c.ConsumerGroup(), "sources."+s.Name+".start.group",
			"%s is also the group in which this job publishes its offsets; set kafka.group to a new name, "+
				"such as %[1]s-weir", s.Start.Group)
	}
}
