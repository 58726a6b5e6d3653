package kafka

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// creating stands in for the controller. It answers each request with the result of decide, and
// returns the replicas and the min.insync.replicas that were asked for.
func creating(fake *kfake.Cluster, decide func(replicas int16, inSync string) *kerr.Error) (asked chan string) {
	asked = make(chan string, 100)
	fake.ControlKey(kmsg.CreateTopics.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		topic, inSync := r.(*kmsg.CreateTopicsRequest).Topics[0], ""
		for _, c := range topic.Configs {
			if c.Name == "min.insync.replicas" {
				inSync = *c.Value
			}
		}
		asked <- fmt.Sprintf("%d/%s", topic.ReplicationFactor, inSync)

		resp := r.ResponseKind().(*kmsg.CreateTopicsResponse)
		resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: topic.Topic}}
		if refusal := decide(topic.ReplicationFactor, inSync); refusal != nil {
			resp.Topics[0].ErrorCode = refusal.Code
		}
		return resp, nil, true
	})
	return asked
}

func TestTheReplicationOfANewTopic(t *testing.T) {
	refuse := func(code *kerr.Error, is func(int16, string) bool) func(int16, string) *kerr.Error {
		return func(replicas int16, inSync string) *kerr.Error {
			if is(replicas, inSync) {
				return code
			}
			return nil
		}
	}
	stated := func(n int16, _ string) bool { return n > 0 }
	noFactor, policy := refuse(kerr.InvalidReplicationFactor, stated), refuse(kerr.PolicyViolation, stated)
	for name, c := range map[string]struct {
		brokers          int
		defaults, inSync string
		given            NewTopic
		decide           func(int16, string) *kerr.Error
		want             string
	}{
		"Kafka's defaults":   {brokers: 3, defaults: "1", want: "3/2"},
		"a higher default":   {brokers: 5, defaults: "5", inSync: "3", want: "-1/"},
		"a default of three": {brokers: 3, defaults: "3", want: "-1/2"},
		"a given factor":     {brokers: 3, defaults: "1", given: NewTopic{Replicas: 2}, want: "2/"},
		"a given minimum": {
			brokers: 3, defaults: "1", given: NewTopic{Settings: Settings{minInSync: "1"}}, want: "3/1",
		},
		"one broker":           {brokers: 1, defaults: "1", decide: noFactor, want: "-1/"},
		"no factor is allowed": {brokers: 3, defaults: "1", decide: noFactor, want: "-1/"},
		"a policy on factors":  {brokers: 3, defaults: "1", decide: policy, want: "-1/"},
		"a policy on the minimum": {
			brokers: 3, defaults: "1", want: "3/",
			decide: refuse(kerr.PolicyViolation, func(_ int16, inSync string) bool { return inSync != "" }),
		},
		"a default beyond the brokers": {
			brokers: 2, defaults: "3", want: "2/",
			decide: refuse(kerr.InvalidReplicationFactor, func(n int16, _ string) bool { return n != 2 }),
		},
	} {
		t.Run(name, func(t *testing.T) {
			settings := map[string]string{"default.replication.factor": c.defaults, minInSync: "1"}
			if c.inSync != "" {
				settings[minInSync] = c.inSync
			}
			fake, err := kfake.NewCluster(kfake.NumBrokers(c.brokers), kfake.BrokerConfigs(settings))
			if err != nil {
				t.Fatal(err)
			}
			defer fake.Close()
			cluster, err := Open(t.Context(), Options{Brokers: fake.ListenAddrs()})
			if err != nil {
				t.Fatal(err)
			}
			defer cluster.Close()
			if c.decide == nil {
				c.decide = func(int16, string) *kerr.Error { return nil }
			}
			asked := creating(fake, c.decide)

			c.given.Name = "new"
			err = cluster.CreateTopic(t.Context(), c.given)
			var last string
			for len(asked) > 0 {
				last = <-asked
			}
			if err != nil || last != c.want {
				t.Errorf("the topic has %s, want %s: %v", last, c.want, err)
			}
		})
	}
}

// With ZooKeeper, a cluster of three refuses three replicas while one of its brokers is down.
func TestANewTopicWaitsForABrokerThatIsDown(t *testing.T) {
	fake, cluster := openFake(t, Options{}, kfake.BrokerConfigs(map[string]string{defaultReplicas: "1"}))
	fake.ControlKey(kmsg.Metadata.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		if len(r.(*kmsg.MetadataRequest).Topics) > 0 {
			return nil, nil, false
		}
		resp := r.ResponseKind().(*kmsg.MetadataResponse)
		resp.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 0}, {NodeID: 1}}
		resp.Topics = []kmsg.MetadataResponseTopic{{
			Topic: new("old"), Partitions: []kmsg.MetadataResponseTopicPartition{{Replicas: []int32{2}}},
		}}
		return resp, nil, true
	})

	asked := creating(fake, func(int16, string) *kerr.Error { return kerr.InvalidReplicationFactor })
	err := cluster.CreateTopic(t.Context(), NewTopic{Name: "new"})
	if !errors.Is(err, errBrokersDown) || !MayPass(err) || len(asked) != 1 || <-asked != "3/2" {
		t.Errorf("got %v, want a temporary error after one request for three replicas", err)
	}
}
