package topiclimits

import (
	"math"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Registry holds the limits of a job's output topics across attempts. The zero value is ready, and
// any goroutine may use it.
type Registry struct {
	mu     sync.Mutex
	topics map[string]*Topic
}

// Topic returns the limits of a topic.
func (r *Registry) Topic(name string) *Topic {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t, known := r.topics[name]; known {
		return t
	}

	if r.topics == nil {
		r.topics = map[string]*Topic{}
	}
	t := &Topic{}
	t.current.Store(&Limits{topic: name})
	r.topics[name] = t
	return t
}

// Topic holds the current limits of one topic. Any goroutine may use it.
type Topic struct {
	// mu serializes the updates of current. Readers do not take it.
	mu      sync.Mutex
	current atomic.Pointer[Limits]
}

// Limits returns the current snapshot.
func (t *Topic) Limits() *Limits { return t.current.Load() }

// config is what DescribeConfigs has told. Zero values mean that there is no such limit.
type config struct {
	maxBytes  int
	compacted bool
	// retention is zero too if the topic does not delete by the timestamps of the records.
	retention time.Duration
	// timestamps has the topic's message.timestamp.* settings as text. It only serves to detect a
	// change of them, after which the learned range is forgotten.
	timestamps string
}

// ConfigNames lists the topic settings that Configure reads.
func ConfigNames() []string {
	return []string{
		"max.message.bytes", "cleanup.policy", "retention.ms", "message.timestamp.type",
		"message.timestamp.before.max.ms", "message.timestamp.after.max.ms", "message.timestamp.difference.max.ms",
	}
}

// Configure takes the settings of the topic. If they have changed, it forgets what was learned.
func (t *Topic) Configure(settings map[string]string) {
	next := parseConfig(settings)
	t.mu.Lock()
	defer t.mu.Unlock()
	if before := t.Limits(); before.config != next {
		t.current.Store(&Limits{topic: before.topic, config: next, requestBytes: before.requestBytes})
	}
}

// FitRequests limits each batch to the bytes for which a produce request has room.
func (t *Topic) FitRequests(bytes int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := *t.Limits()
	next.requestBytes = bytes
	t.current.Store(&next)
}

// parseConfig extracts the limits from the settings of a topic. A missing setting means no limit.
func parseConfig(settings map[string]string) (c config) {
	c.maxBytes, _ = strconv.Atoi(settings["max.message.bytes"]) // 0 if the broker does not tell
	policy := settings["cleanup.policy"]
	c.compacted = strings.Contains(policy, "compact")
	millis, _ := strconv.ParseInt(settings["retention.ms"], 10, 64)
	byRecordTime := strings.Contains(policy, "delete") && settings["message.timestamp.type"] != "LogAppendTime"
	// A retention of -1 is unlimited, and so is one that is too long for a time.Duration.
	if byRecordTime && millis > 0 && millis < math.MaxInt64/int64(time.Millisecond) {
		c.retention = time.Duration(millis) * time.Millisecond
	}
	for _, name := range ConfigNames() {
		if strings.HasPrefix(name, "message.timestamp.") {
			c.timestamps += settings[name] + ","
		}
	}
	return c
}
