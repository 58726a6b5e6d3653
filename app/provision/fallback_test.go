package provision

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/tests/kafkatest"
)

// refusingCluster refuses each setting that is part of the name of its topic.
func refusingCluster(t *testing.T) *kafka.Cluster {
	fake := kafkatest.Fake(t)
	fake.ControlKey(kmsg.CreateTopics.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		topic := r.(*kmsg.CreateTopicsRequest).Topics[0]
		refusal := r.ResponseKind().(*kmsg.CreateTopicsResponse)
		refusal.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: topic.Topic, ErrorCode: kerr.InvalidConfig.Code}}
		return refusal, nil, slices.ContainsFunc(topic.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool {
			return strings.Contains(topic.Topic, c.Name)
		})
	})
	cluster, err := kafka.Open(t.Context(), kafka.Options{Brokers: fake.Brokers()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return cluster
}

func TestOnlyRefusedDefaultsAreLeftOut(t *testing.T) {
	cluster := refusingCluster(t)
	defaults := map[string]string{"cleanup.policy": "compact", minCompactionLag: "7", deleteRetention: "8"}
	for i, c := range []struct {
		refused []string
		chosen  map[string]string
		want    State
	}{
		{nil, nil, Created},
		{[]string{minCompactionLag}, nil, Created},
		{[]string{deleteRetention}, nil, Created},
		{[]string{minCompactionLag, deleteRetention}, nil, Created},
		{[]string{minCompactionLag}, map[string]string{minCompactionLag: "7"}, Failed},
		{[]string{"cleanup.policy"}, nil, Failed},
	} {
		name := fmt.Sprint(i, strings.Join(c.refused, "-"))
		topics := []Topic{{Name: name, Role: sink, State: Missing, Config: maps.Clone(defaults)}}
		err := Create(t.Context(), cluster, topics, Options{Config: c.chosen})

		want := maps.Clone(defaults)
		maps.DeleteFunc(want, func(name, _ string) bool { return c.want == Created && slices.Contains(c.refused, name) })
		got := topics[0]
		if got.State != c.want || (err == nil) != (c.want == Created) || !maps.Equal(got.Config, want) ||
			len(got.Warnings) != len(defaults)-len(want) {
			t.Errorf("got %+v and %v, want %s with %v", got, err, c.want, want)
		}
	}
}
