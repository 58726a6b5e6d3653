package config

import (
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// located returns an error about the key at path. document.locate adds its position in the file.
func located(path, message string) topology.Fault {
	return topology.Fault{Path: path, Message: message}
}

// resourceName matches the characters that Kafka allows in a topic name. Job names obey the same
// rule, because topic names are made from them. isResourceName checks the length separately: with a
// repeat count, the compiled expression would take a quarter of a megabyte.
var resourceName = regexp.MustCompile(`^[A-Za-z0-9._-]+$`)

// isResourceName allows 200 of Kafka's 249 characters, which leaves room for a suffix such as
// -weir-ledger.
func isResourceName(text string) bool { return len(text) <= 200 && resourceName.MatchString(text) }

// validate checks the constraints that parsing a single value does not cover. A key that already
// has an error (l.faulty) gets no second one.
func (c *Config) validate(l *layers) {
	check := func(ok bool, path, message string, args ...any) {
		if !ok && !l.faulty[path] {
			l.fault(path, c.origins[path], fmt.Sprintf(message, args...))
		}
	}
	check(c.Job != "", "job", "is missing, expected the name of the job")
	check(c.Job == "" || isResourceName(c.Job), "job", "%q is not a valid job name, expected letters, digits, dot, "+
		"dash and underscore", c.Job)
	c.Kafka.resolveBrokers(check)
	if c.Checkpoint.Guarantee == "exactly_once" {
		least := c.Checkpoint.leastTimeout()
		check(c.Kafka.TransactionTimeout >= least, "kafka.transaction_timeout",
			"%s is too short for a checkpoint interval of %s: with %d transactional ids "+
				"a transaction stays open for that many intervals; expected at least %s",
			duration.Format(c.Kafka.TransactionTimeout), duration.Format(c.Checkpoint.Interval), c.Checkpoint.TransactionalID,
			duration.Format(least))
		c.validateOutage(check)
	}
	check(c.Restart.Max >= c.Restart.Min, "restart.max_pause", "%s is less than restart.min_pause, expected at least %s",
		duration.Format(c.Restart.Max), duration.Format(c.Restart.Min))
	c.validatePlaces(check)
	// The defaults of the parallelism and the buffers depend on the memory limit, so check the cache
	// and the memory with the values that the job would get.
	fitted := c.Within(c.Memory.Limit)
	fitted.validateCache(check)
	fitted.validateMemory(check)
	c.validateSecurity(check)
	c.SchemaRegistry.validate(check)
	c.validateTopics(check)
	c.validateKafkaClusters(check)
	c.validateStartGroups(check)
	c.validateCluster(l, check)
}

// validateOutage checks that transactions commit in time while a service that an operator calls
// (HasAsync) does not answer. Each barrier then waits for the whole alignment timeout before it
// overtakes the stuck records, so that timeout takes the place of the checkpoint interval. With
// unaligned checkpoints, barriers do not wait, and there is nothing to check.
func (c *Config) validateOutage(check checker) {
	if c.Graph == nil || !c.Graph.HasAsync() || c.Checkpoint.Alignment == Unaligned {
		return
	}
	slow := c.Checkpoint
	slow.Interval = c.Graph.AlignmentTimeout(slow.AlignmentTimeout)
	check(c.Kafka.TransactionTimeout >= slow.leastTimeout(), "kafka.transaction_timeout",
		"%s is too short for barriers that wait %s for a service; "+
			"expected at least %s, or a shorter checkpoint.alignment_timeout",
		duration.Format(c.Kafka.TransactionTimeout), duration.Format(slow.Interval), duration.Format(slow.leastTimeout()))
}

// leastTimeout returns the shortest transaction timeout that covers a commit and a recovery. A
// transaction is opened as soon as its ID is free, so with n IDs it is n intervals old at its
// commit. If a transaction is still open at four fifths of the timeout, the job aborts it and
// restarts, hence the factor 5/4. The fixed seconds are a margin on top of the intervals.
func (c *Checkpoint) leastTimeout() time.Duration {
	turns := time.Duration(c.TransactionalID)*c.Interval + 5*time.Second
	return max(2*c.Interval+8*time.Second, turns*5/4).Round(time.Second)
}

// IsAddress reports whether a text is host:port, as a broker's address has to be.
func IsAddress(text string) bool {
	host, port, err := net.SplitHostPort(text)
	number, bad := strconv.ParseUint(port, 10, 16)
	return err == nil && host != "" && bad == nil && number > 0
}

// checker reports a validation error at the key path unless ok is true. message is a format for
// args.
type checker func(ok bool, path, message string, args ...any)

// validatePlaces checks where the job keeps and sends things other than records in Kafka: its
// checkpoints, savepoints, sink files, traces and state, and its HTTP server.
func (c *Config) validatePlaces(check checker) {
	c.validateStore(check)
	c.validateSavepoints(check)
	c.validateFiles(check)
	c.validateTracing(check)
	check(c.State.Backend == "memory" || c.State.Dir != "", "state.dir", "is empty, expected a directory")
	c.validateHTTP(check)
}

// cacheEach is the least state cache, in bytes, of one keyed operator in one subtask.
const cacheEach = 1 << 20

// validateCache checks that a state.cache that the user has set gives cacheEach to each keyed
// operator in each subtask. A default cache grows as needed; see CacheWithin.
func (c *Config) validateCache(check checker) {
	if c.Graph == nil || c.isDefault("state.cache") {
		return
	}
	check(c.State.Cache >= c.leastCache(), "state.cache", "%d bytes are too few for %d aggregates in "+
		"%d subtasks, expected at least %s", c.State.Cache, c.keyedOperators(), c.Subtasks(), c.leastCache())
}

// validateTopics checks the names of topics, and that no source or sink uses the ledger topic.
func (c *Config) validateTopics(check checker) {
	topic := func(path, name string) {
		if subscription.IsRemote(name) {
			check(false, path,
				"%s is in another Kafka cluster, which a job can only read; expected a topic at kafka.brokers", name)
			return
		}
		check(name == "" || isResourceName(name), path, "%q is not a valid topic name, expected letters, digits, dot, "+
			"dash and underscore", name)
		check(name == "" || c.Job == "" || name != c.LedgerTopic(), path,
			"%s is the job's ledger (commit-log) topic, expected another topic", name)
	}
	for _, s := range c.Spec.Sources {
		// A source may read another Kafka cluster. validateRemoteSource checks that topic.
		if !subscription.IsRemote(s.Topic) {
			topic("sources."+s.Name+".topic", s.Topic)
		}
		topic("sources."+s.Name+".dead_letter", s.DeadLetter)
		topic("sources."+s.Name+".late_topic", s.LateTopic)
	}
	for _, o := range c.Spec.Operators {
		topic("operators."+o.Name+".dead_letter", o.DeadLetter)
	}
	for _, s := range c.Spec.Sinks {
		// These characters suggest that the user has written an expression in place of a name.
		if path := "sinks." + s.Name + ".topic"; strings.ContainsAny(s.Topic, `{(["+`) {
			check(false, path,
				"%q is not a valid topic name; for an expression, use topic_from with topics or topic_pattern", s.Topic)
		} else {
			topic(path, s.Topic)
		}
		for _, listed := range (verb.Arg{Items: s.Routing}).Get("topics").Items {
			topic("sinks."+s.Name+".topics", listed.Text)
		}
	}
	for i := 0; c.Graph != nil && i < len(c.Graph.Sinks); i++ {
		s := &c.Graph.Sinks[i]
		check(!s.HasPattern() || !s.Writes(c.LedgerTopic()), "sinks."+s.Name+".topic_pattern",
			"matches %s, the job's ledger (commit-log) topic; narrow the pattern, or change kafka.ledger", c.LedgerTopic())
	}
	for i := 0; c.Graph != nil && i < len(c.Graph.Sources); i++ {
		s := &c.Graph.Sources[i]
		check(s.TopicPattern == "" || !s.Reads(c.LedgerTopic()), "sources."+s.Name+".topic_pattern",
			"matches %s, the job's ledger (commit-log) topic; narrow the pattern, or change kafka.ledger", c.LedgerTopic())
	}
	check(c.Kafka.Ledger == "" || isResourceName(c.Kafka.Ledger), "kafka.ledger", "%q is not a valid topic name, "+
		"expected letters, digits, dot, dash and underscore", c.Kafka.Ledger)
}

// LedgerTopic returns the name of the ledger, the job's commit-log topic.
func (c *Config) LedgerTopic() string {
	if c.Kafka.Ledger != "" {
		return c.Kafka.Ledger
	}
	return UsualLedger(c.Job)
}

// UsualLedger is the ledger of a job whose configuration names none.
func UsualLedger(job string) string { return job + "-weir-ledger" }

// ConsumerGroup returns the name of the Kafka consumer group in which the job publishes its
// offsets, so that ordinary Kafka tools can show them.
func (c *Config) ConsumerGroup() string {
	if c.Kafka.Group != "" {
		return c.Kafka.Group
	}
	return c.Job
}
