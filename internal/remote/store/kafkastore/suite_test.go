package kafkastore_test

import (
	"crypto/rand"
	"log/slog"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/checkpoint/checkpointtest"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/remote/store/kafkastore"
	"github.com/weirstream/weir/tests/kafkatest"
)

func runSuite(t *testing.T, brokers []string, newTopic func() string) {
	checkpointtest.Run(t, func(t *testing.T) checkpoint.Store {
		options := &kafkastore.Options{Topic: newTopic(), Connection: kafka.Options{Brokers: brokers}}
		s, err := checkpoint.Open(t.Context(), checkpoint.Location{Kafka: options}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.(*kafkastore.Store).Close)
		return s
	})
}

func TestSuite(t *testing.T) { runSuite(t, kafkatest.Fake(t).Brokers(), rand.Text) }
