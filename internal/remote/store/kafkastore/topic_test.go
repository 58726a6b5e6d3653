package kafkastore

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/tests/kafkatest"
)

func connect(t *testing.T, topic string, connection kafka.Options, mode Mode) *Store {
	s, err := New(Options{Topic: topic, Connection: connection}, mode)
	must(t, err)
	t.Cleanup(s.Close)
	return s
}

func prepare(t *testing.T, s *Store) error {
	ctx, cancel := context.WithTimeout(t.Context(), kafkatest.Patience)
	defer cancel()
	return s.Prepare(ctx, slog.New(slog.DiscardHandler))
}

func prepared(t *testing.T, topic string, brokers []string) *Store {
	s := connect(t, topic, kafka.Options{Brokers: brokers}, Deciding)
	must(t, prepare(t, s))
	return s
}

func TestRefusedSettingsAreLeftOut(t *testing.T) {
	k := kafkatest.Fake(t)
	k.ControlKey(int16(kmsg.CreateTopics), func(r kmsg.Request) (kmsg.Response, error, bool) {
		k.KeepControl()
		topic := r.(*kmsg.CreateTopicsRequest).Topics[0]
		for _, setting := range topic.Configs {
			if strings.HasPrefix(setting.Name, "segment.") {
				response := r.ResponseKind().(*kmsg.CreateTopicsResponse)
				response.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: topic.Topic, ErrorCode: kerr.PolicyViolation.Code}}
				return response, nil, true
			}
		}
		return nil, nil, false
	})

	s := prepared(t, "store", k.Brokers())
	if got := s.topic.Load().settings; got[deleteRetention] != "3600000" || got[timestampType] != "LogAppendTime" {
		t.Errorf("the topic has the settings %v", got)
	}
}

func TestReadersFollowLeadersAndCreateNoTopic(t *testing.T) {
	k := kafkatest.Fake(t)
	reader := connect(t, "store", kafka.Options{Brokers: k.Brokers()}, Inspecting)
	if _, err := reader.List(t.Context(), "job"); err == nil || !strings.Contains(err.Error(), "there is no topic store") {
		t.Fatalf("got %v, want the missing topic", err)
	}

	writer := prepared(t, "store", k.Brokers())
	expectNames(t, reader)
	k.ShufflePartitionLeaders()
	put(t, writer, stateFile, noise(5*chunkSize+1))
	expect(t, reader, stateFile, noise(5*chunkSize+1))

	writer.Close()
	expect(t, writer, stateFile, noise(5*chunkSize+1))
}

func TestADeletedTopicPointsToABackup(t *testing.T) {
	k := kafkatest.Fake(t)
	s := prepared(t, "store", k.Brokers())
	k.Endpoint.DeleteTopic("store")

	_, fetchErr := s.log.fetch(t.Context(), 0, 0, oneBatch)
	for _, err := range []error{fetchErr, s.check(t.Context())} {
		if !isTemporary(err) || !strings.Contains(err.Error(), "restore a backup") ||
			strings.Contains(err.Error(), "topics create") {
			t.Errorf("got %v, want a temporary error that points to a backup", err)
		}
	}
}
