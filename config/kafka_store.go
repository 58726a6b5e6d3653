package config

import (
	"slices"
	"strings"
)

// Topic returns the topic of a store in Kafka. ok is false for any other store.
func (c *Checkpoint) Topic() (topic string, ok bool) {
	topic, ok = strings.CutPrefix(c.Store, "kafka://")
	if !ok {
		return "", false
	}
	return topic, true
}

// validateStore checks checkpoint.store. Unlike savepoints.store, it may name a Kafka topic.
func (c *Config) validateStore(check checker) {
	const key = "checkpoint.store"
	topic, inKafka := c.Checkpoint.Topic()
	if !inKafka {
		// validateLocation reports whether the store is a bucket, which needs valid S3 settings.
		if c.Checkpoint.validateLocation(check, key) {
			c.Checkpoint.S3.validate(check)
		}
		return
	}

	if c.HasDefaultStore() && !isResourceName(c.Job) { // the name of the job has its own error
		return
	}
	if topic == "" || !isResourceName(topic) { // the value may hold a password, so it is not repeated
		check(false, key, "names no topic, expected kafka://TOPIC with letters, digits, dot, dash and underscore; "+
			"the brokers and the login are those of the section kafka")
		return
	}
	check(topic != c.LedgerTopic(), key, "%s is the job's ledger (commit-log) topic, expected another topic", topic)
	if c.Graph != nil {
		// Inputs and Outputs match the pipeline's topic patterns against the existing topics.
		existing := []string{topic}
		used := slices.Concat(c.Graph.Inputs(existing), c.Graph.Outputs(existing))
		check(!slices.Contains(used, topic), key, "the pipeline reads or writes topic %s, by its name or by a pattern; "+
			"expected a topic that holds only checkpoints", topic)
	}
}
