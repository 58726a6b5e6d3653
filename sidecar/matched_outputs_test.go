package sidecar_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// acceptTopicFrom creates and deletes matching topics, between crashes.
func acceptTopicFrom(t *testing.T, e *kafkatest.Endpoint) {
	b := newBench(t, e, statestore.Pebble)
	dead, early, late := b.counts, b.copies+".m", b.copies+".a"
	c, err := config.Parse("p.yaml", fmt.Appendf(nil, `{version: 1, job: %s,
  sources: {s: {topic: %s, format: string, on_error: dead_letter, dead_letter: %s}},
  sinks: {o: {from: s, topic_from: key, key: value, topics: [%s], topic_pattern: '%[4]s\..*'}}}`,
		b.settings.Job, b.in, dead, b.copies), nil)
	if err != nil {
		t.Fatal(err)
	}
	b.settings.Graph, b.settings.Discovery = c.Graph, 50*time.Millisecond
	want, sent := map[string]string{}, 0
	send := func(named, reached, padding string) {
		records := make([]kafkatest.Record, 20)
		for i := range records {
			sent++
			records[i] = kafkatest.Record{Key: []byte(named), Value: fmt.Append(nil, sent, padding)}
			want[reached] += " " + string(records[i].Value)
		}
		e.Produce(b.in, records...)
	}
	await := func() {
		for topic, values := range want {
			awaitValues(e, topic, values)
		}
	}
	awaitOutput := func(topic string, written bool) {
		b.awaitManifest("other outputs", func(m *checkpoint.Manifest) bool {
			return slices.ContainsFunc(m.Outputs, func(o checkpoint.Topic) bool { return o.Topic == topic }) == written
		})
	}
	e.CreateExactTopic(early, 2, "max.message.bytes=2000")
	b.start()
	send(early, dead, strings.Repeat("x", 2000))
	send(late, dead, "")
	await()
	e.CreateExactTopic(late, 5)
	awaitOutput(late, true)
	for i := range 3 {
		b.running()
		send("other", dead, "")
		for _, topic := range []string{b.copies, early, late} {
			send(topic, topic, "")
		}
		b.crash()
		b.settings.Subtasks = 1 + i
		b.start()
	}
	await()
	e.DeleteTopic(early)
	delete(want, early)
	awaitOutput(early, false)
	send(early, dead, "")
	send(late, late, "")
	await()
	b.stop()
}

func TestTopicFromOnFake(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		acceptTopicFrom(t, kafkatest.Fake(t).Endpoint)
	})
}
